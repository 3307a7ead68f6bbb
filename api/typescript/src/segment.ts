// Values in the path of a request. This is apart from `places.ts`, so that a page which only calls
// `api` does not load that.

/** Escapes an id, so that one from an untrusted source cannot select another route. */
export function segment(id: string): string {
  if (/^\.*$/.test(id)) throw new TypeError(`"${id}" is not an id`);
  return encodeURIComponent(id);
}
