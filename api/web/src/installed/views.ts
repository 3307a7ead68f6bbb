/** The first segments of the app's routes. Sign-in, links and editors are pages of the server. */
const VIEWS = `account admin conflicts connect favorites files links notifications offline open
  receive recent search shared shares signed-in signed-out start trash`.split(/\s+/);

/** Returns whether the app itself shows `path`, which is relative to the public URL. */
export function isView(path: string): boolean {
  return path === '/' || VIEWS.includes(path.split('/')[1] ?? '');
}
