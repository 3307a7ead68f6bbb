import fc from 'fast-check';
import { expect, test } from 'vitest';

import { markWords, parseHighlight, startNearMatch } from './highlight';

const markup = fc.string({
  unit: fc.constantFrom('<mark>', '</mark>', '&amp;', '&', '<', '"', 'a'),
});
const escape = (text: string) =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

test('markup in a document stays text in its excerpt', () => {
  const property = fc.property(markup, markup, (before, match) => {
    expect(parseHighlight(`${escape(before)}<mark>${escape(match)}</mark>`)).toEqual([
      { text: before, isMatch: false },
      { text: match, isMatch: true },
      { text: '', isMatch: false },
    ]);
  });
  fc.assert(property, { seed: 1 });
});

test('marking keeps the text, whatever the query', () => {
  const property = fc.property(fc.string(), fc.string(), (text, query) => {
    expect(
      markWords(text, query)
        .map((span) => span.text)
        .join(''),
    ).toBe(text);
  });
  fc.assert(property, { seed: 1 });
  const marked = markWords('Budget draft, nobudget', 'budg -draft').filter((span) => span.isMatch);
  expect(marked).toEqual([{ text: 'Budg', isMatch: true }]);
  expect(markWords('not a draft and', 'x AND y NOT "a draft"')).toHaveLength(1);
});

test.each([
  ['one two three four <mark>x</mark> y', '…four x y'],
  ['one <mark>x</mark> y', 'one x y'],
  ['one two three four', 'one two three four'],
  ['一二三四五六七八九十<mark>x</mark>', '…三四五六七八九十x'],
])('the excerpt %s starts near its match', (html, expected) => {
  const spans = startNearMatch(parseHighlight(html), 8);
  expect(spans.map(({ text }) => text).join('')).toBe(expected);
});
