// When two names are the same.

/** Returns a key that is equal for all names or paths that a share or a disk may treat as one. */
export function broadKey(path: string): string {
  return path.normalize('NFD').toLowerCase().toUpperCase().normalize('NFD');
}

/** Unicode's simple case folding maps one character to one, and leaves the dotless i alone. */
function foldCharacter(character: string): string {
  if (character === 'ı') return character;
  const forms = [character.toUpperCase().toLowerCase(), character.toLowerCase()];
  return forms.find((form) => [...form].length === 1) ?? character;
}

/** Returns the key by which a share with the name policy `portable` compares names. */
export function portableKey(name: string): string {
  if (/^[ -~]*$/.test(name)) return name.toLowerCase();
  return Array.from(name.normalize('NFC'), foldCharacter).join('').normalize('NFC');
}

/** Returns the groups of two or more items that have the same key. */
export function clashes<T>(items: Iterable<T>, keyOf: (item: T) => string): T[][] {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.get(key)?.push(item)) groups.set(key, [item]);
  }
  return [...groups.values()].filter((group) => group.length > 1);
}
