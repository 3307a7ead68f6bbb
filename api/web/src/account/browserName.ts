/** In each list, a later entry's token also appears in the user agents of earlier ones. */
const BROWSERS = {
  Edg: 'Edge',
  OPR: 'Opera',
  Firefox: 'Firefox',
  Chrome: 'Chrome',
  Safari: 'Safari',
};
const SYSTEMS = {
  Android: 'Android',
  iPhone: 'iPhone',
  iPad: 'iPad',
  CrOS: 'ChromeOS',
  Windows: 'Windows',
  Macintosh: 'macOS',
  Linux: 'Linux',
};

/** Shortens a browser's user agent to "Firefox (Linux)". Any other name is returned unchanged. */
export function browserName(name: string): string {
  if (!name.startsWith('Mozilla/')) return name;
  const find = (names: Record<string, string>): string | undefined =>
    Object.entries(names).find(([token]) => name.includes(token))?.[1];
  const [browser, system] = [find(BROWSERS), find(SYSTEMS)];
  return browser && system ? `${browser} (${system})` : name;
}
