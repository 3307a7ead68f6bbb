// Finds the name in a path that the server has refused. Only the server refuses names.

const BAD_CHARACTERS = /[\p{Cc}\\:*?"<>|]|[ .]+$/gu;
const DEVICE_NAME = /^(con|prn|aux|nul|com\d|lpt\d)(?=\.|$)/i;
const NAME_BYTES_MAX = 255;

/** Returns a similar name that every platform accepts. */
export function suggestName(name: string): string {
  const plain = name.replace(BAD_CHARACTERS, '_').replace(DEVICE_NAME, '$&_');
  if (new TextEncoder().encode(plain).length <= NAME_BYTES_MAX) return plain;
  return Array.from(plain).slice(0, 50).join('') + (/\.\w{1,10}$/.exec(plain)?.[0] ?? '');
}

/** Returns the outermost name that breaks a rule, or else the last, and the path up to it. */
export function findRefusedName({ path, isFolder }: { path: string; isFolder: boolean }) {
  const names = path.split('/');
  const count = names.findIndex((name) => suggestName(name) !== name) + 1 || names.length;
  return {
    name: names[count - 1] ?? '',
    path: names.slice(0, count).join('/'),
    isFolder: isFolder || count < names.length,
  };
}
