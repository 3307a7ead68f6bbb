/** Returns what has been typed after an `@` that starts the word before the caret. */
export function mentionAt(text: string, caret: number): string | undefined {
  return /(?:^|[\s(])@([^\s@]{0,60})$/.exec(text.slice(0, caret))?.[1];
}

/** Splits a text so that the mentions of these names are the parts at odd positions. */
export function splitAtMentions(text: string, names: string[]): string[] {
  const patterns = names
    .filter((name) => name !== '')
    .sort((one, other) => other.length - one.length)
    .map((name) => name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  if (patterns.length === 0) return [text];
  return text.split(new RegExp(`(@(?:${patterns.join('|')}))(?![\\p{L}\\p{N}@])`, 'iu'));
}

/** Returns the forms of a name in a text. An address is suggested without its domain. */
export function mentionForms({ display_name: name }: { display_name: string }): string[] {
  return [...new Set([name, name.replace(/^([^\s@]+)@[^\s@]+$/, '$1')])];
}
