export interface Span {
  text: string;
  isMatch: boolean;
}

const ENTITIES: Record<string, string> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
  '#39': "'",
  '#x27': "'",
};

/** Splits the server's excerpt, escaped text with `<mark>` elements, without parsing it as HTML. */
export function parseHighlight(html: string): Span[] {
  return html.split(/<\/?mark>/).map((part, at) => ({
    text: part.replace(
      /&(amp|lt|gt|quot|apos|#39|#x27);/g,
      (_, name: string) => ENTITIES[name] ?? '',
    ),
    isMatch: at % 2 === 1,
  }));
}

/** Marks the words of a query where they start a word of `text`. */
export function markWords(text: string, query: string): Span[] {
  const words = query
    .replace(/(^|\s)((-|NOT\s+)("[^"]*"|\S+)|(AND|OR)(?=\s))/g, '')
    .match(/[\p{L}\p{N}]+/gu);
  if (!words) return [{ text, isMatch: false }];
  const pattern = new RegExp(
    `(?<![\\p{L}\\p{N}])(${words.sort((a, b) => b.length - a.length).join('|')})`,
    'iu',
  );
  return text.split(pattern).map((part, at) => ({ text: part, isMatch: at % 2 === 1 }));
}

/** Shortens the text before the first match, so that the match fits on one line. */
export function startNearMatch(spans: Span[], lengthMax: number): Span[] {
  const [first, ...rest] = spans;
  const characters = [...(first?.text ?? '')];
  if (first?.isMatch || rest.length === 0 || characters.length <= lengthMax) return spans;
  const words = characters
    .slice(-lengthMax)
    .join('')
    .replace(/^\S*\s+/, '');
  return [{ text: `…${words}`, isMatch: false }, ...rest];
}
