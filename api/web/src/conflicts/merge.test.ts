import fc from 'fast-check';
import { expect, test } from 'vitest';

import { type Choice, joinRegions, mergeLines, type Region, type Side } from './merge';

/** Each letter is a line. */
function merge(base: string, current: string, other: string, choice?: Choice) {
  const text = (letters: string) => Array.from(letters).join('\n');
  const regions = mergeLines(text(base), text(current), text(other));
  const choices = Object.fromEntries(regions.map((_, at) => [at, choice]));
  return joinRegions(regions, choices)?.replaceAll('\n', '');
}

test.each([
  ['abc', 'Abc', 'abC', undefined, 'AbC'],
  ['abc', 'Abc', 'aBc', undefined, 'ABc'],
  ['abc', 'bc', 'abxc', undefined, 'bxc'],
  ['abc', 'aBc', 'aBc', undefined, 'aBc'],
  ['abc', 'aXc', 'aYc', undefined, undefined],
  ['abc', 'ac', 'aYc', undefined, undefined],
  ['abc', 'abcX', 'abcY', undefined, undefined],
  ['abc', 'axbc', 'axBc', undefined, undefined],
  ['abcd', 'AbXd', 'abYd', 'current', 'AbXd'],
  ['abcd', 'AbXd', 'abYd', 'other', 'AbYd'],
  ['abc', 'abcX', 'abcY', 'both', 'abcXY'],
] as const)('%s edited to %s and %s, choosing %s, gives %s', (base, one, two, choice, merged) => {
  expect(merge(base, one, two, choice)).toBe(merged);
});

test('edits to different lines are all applied without a question', () => {
  const edit = fc.record({
    side: fc.constantFrom('current', 'other', 'neither'),
    replacements: fc.nat(2),
  });
  const property = fc.property(fc.array(edit), (edits) => {
    const textWith = (...sides: Side[]) =>
      edits
        .flatMap(({ side, replacements: length }, at) =>
          sides.some((edited) => edited === side)
            ? Array.from({ length }, (_, number) => `${side} ${at}.${number}`)
            : [`line ${at}`],
        )
        .concat('end')
        .join('\n');
    const regions = mergeLines(textWith(), textWith('current'), textWith('other'));
    expect(joinRegions(regions, {})).toBe(textWith('current', 'other'));
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

const text = fc.array(fc.constantFrom('a', 'b', 'c', 'd', '')).map((lines) => lines.join('\n'));

test('a side that changed nothing, or the same, leaves the other as it is', () => {
  const property = fc.property(text, text, (base, edited) => {
    expect(joinRegions(mergeLines(base, base, edited), {})).toBe(edited);
    expect(joinRegions(mergeLines(base, edited, base), {})).toBe(edited);
    expect(joinRegions(mergeLines(base, edited, edited), {})).toBe(edited);
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

test('the regions hold all of the current text, and nothing else as current', () => {
  const currentLines = (region: Region) =>
    region.kind === 'overlap'
      ? region.current
      : region.kind === 'other'
        ? region.removed
        : region.lines;
  const property = fc.property(text, text, text, (base, current, other) => {
    expect(mergeLines(base, current, other).flatMap(currentLines).join('\n')).toBe(current);
  });
  fc.assert(property, { seed: 1, numRuns: 1000 });
});
