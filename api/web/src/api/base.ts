/**
 * The path of the server's public URL: empty, or such as `/drive`. The router adds it to the app's
 * own links. Every other URL starts with it.
 */
export const BASE = /^(.*)\/assets\/[^/]*$/.exec(new URL(import.meta.url).pathname)?.[1] ?? '';
