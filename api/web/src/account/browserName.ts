/** In each list, a later entry's token also appears in the user agents of earlier ones. */
const PROGRAMS = {
  mirall: 'Nextcloud',
  Nextcloud: 'Nextcloud',
  Edg: 'Edge',
  OPR: 'Opera',
  Firefox: 'Firefox',
  FxiOS: 'Firefox',
  CriOS: 'Chrome',
  Chrome: 'Chrome',
  Safari: 'Safari',
};
const SYSTEMS = {
  Android: 'Android',
  iPhone: 'iPhone',
  iPad: 'iPad',
  iOS: 'iOS',
  CrOS: 'ChromeOS',
  Windows: 'Windows',
  Macintosh: 'macOS',
  Linux: 'Linux',
};

/** A user agent's product and the start of its version, such as "rclone/v1.68". */
const PRODUCT = /([\w.-]+)\/v?(\d+(?:\.\d+)+)/;

/** Shortens a user agent to "Firefox (Linux)" or "curl 8.5.0". Any other name stays as it is. */
export function browserName(name: string): string {
  if (PRODUCT.exec(name)?.index !== 0) return name;
  const find = (names: Record<string, string>): string | undefined =>
    Object.entries(names).find(([token]) => name.includes(token))?.[1];
  const product = PRODUCT.exec(name.replace(/^Mozilla\/\S+/, ''))?.slice(1);
  const program = find(PROGRAMS) ?? product?.join(' ').replace(/^scaidrive/, 'ScaiDrive');
  const system = find(SYSTEMS);
  return program && system ? `${program} (${system})` : (program ?? system ?? name);
}
