// Options in camel case, and the request fields that they stand for.

type CamelCase<Name> = Name extends `${infer Head}_${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Name;

/** The fields of a request in camel case. A time may be a `Date`, and `null` clears a field. */
export type Fields<Body> = {
  [Name in keyof Body as CamelCase<Name>]: Name extends `${string}_at`
    ? Body[Name] | Date
    : Body[Name];
};

export function snakeCase(options: object = {}): Record<string, unknown> {
  const rename = (name: string) => name.replace(/[A-Z]/g, (first) => `_${first.toLowerCase()}`);
  return Object.fromEntries(Object.entries(options).map(([name, it]) => [rename(name), it]));
}

/** Refuses options that are left over, where ignoring a misspelled one would lift a limit. */
export function refuseUnknown(rest: object): void {
  const names = Object.keys(rest);
  if (names.length > 0) throw new TypeError(`unknown option: ${names.join(', ')}`);
}

/** Refuses other options than `signal` and the named ones, which would be ignored. */
export function acceptOnly<Options extends object>(
  options: Options,
  ...names: (keyof Options)[]
): void {
  const isUnknown = ([name]: [string, unknown]) =>
    name !== 'signal' && !names.includes(name as keyof Options);
  refuseUnknown(Object.fromEntries(Object.entries(options).filter(isUnknown)));
}

/** Refuses an empty list, which the server would take for no limit. */
export function requireEntries(name: string, list: readonly string[] | undefined): void {
  if (list === undefined || (Array.isArray(list) && list.some((it: string) => it?.trim()))) return;
  throw new TypeError(`\`${name}\` must be a list that is not empty`);
}
