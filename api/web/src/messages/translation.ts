// Loads a translation, and lays it over the English messages.

export type Messages = Record<string, unknown>;

const folders = import.meta.glob<Record<string, Messages>>(['./*/index.ts', '!./en/index.ts'], {
  import: 'default',
});

const consoles = import.meta.glob<Record<string, Messages>>('./*/console.ts', {
  import: 'default',
});

/** Returns the exports of one part of a language, which the build joins into one chunk. */
export async function loadTranslation(
  language: string,
  part: 'index' | 'console' = 'index',
): Promise<Messages> {
  const files = (await { ...folders, ...consoles }[`./${language}/${part}.ts`]?.()) ?? {};
  return Object.assign({}, ...Object.values(files)) as Messages;
}

/** Returns a copy of `english` with every message that `translated` has too. */
export function overlay(english: unknown, translated: unknown): unknown {
  if (translated == null || typeof translated !== typeof english) return english;
  if (typeof english !== 'object' || english === null) return translated;
  return mapMessages(english, (message, key) => overlay(message, (translated as Messages)[key]));
}

function mapMessages(group: object, map: (message: unknown, key: string) => unknown): object {
  const entries = Object.entries(group).map(([key, message]) => [key, map(message, key)] as const);
  return Array.isArray(group) ? entries.map(([, message]) => message) : Object.fromEntries(entries);
}

/** Accents and doubles vowels, except in the `kept` texts. */
function accent(text: string, [kept, ...others]: string[]): string {
  if (kept) {
    const pieces = text.split(kept);
    return pieces.map((piece) => accent(piece, others)).join(kept);
  }
  return text.replace(/[aeiouy]/gi, (vowel) => `${vowel}\u0301`.normalize().repeat(2));
}

/** Returns the pseudo-translation. Parameters stay as they are, so English in them shows. */
export function pseudo(english: unknown): unknown {
  if (typeof english === 'string') return english && `[${accent(english, [])}]`;
  if (typeof english === 'function') {
    return (...values: unknown[]) => {
      const kept = values.flat().filter((value) => typeof value === 'string');
      const text = (english as (...values: unknown[]) => string)(...values);
      return `[${accent(text, kept.filter(Boolean))}]`;
    };
  }
  if (typeof english !== 'object' || english === null) return english;
  return mapMessages(english, (message, key) => (key === 'byteUnits' ? message : pseudo(message)));
}
