import { expect, test } from 'vitest';

import { compare } from './compare';
import * as english from './en';
import { LANGUAGES } from './languages';
import { loadTranslation, overlay } from './translation';

const sources = import.meta.glob<string>('./*/*.ts', {
  query: '?raw',
  import: 'default',
  eager: true,
});

// Compiling a catalogue on a busy machine can exceed the default timeout.
test.each(Object.keys(LANGUAGES).filter((tag) => tag !== 'en'))(
  '%s has the English keys and placeholders',
  async (tag) => {
    const translation = {
      ...(await loadTranslation(tag)),
      ...(await loadTranslation(tag, 'console')),
    };
    expect(compare(english, translation, tag)).toEqual([]);
  },
  300_000,
);

test('only the console and the account pages use the messages that load with them', async () => {
  const names = new RegExp(Object.keys(await loadTranslation('de', 'console')).join('|'));
  const others = import.meta.glob<string>(
    ['../*/**/*.{ts,tsx}', '!../{account,admin,messages}/**'],
    {
      query: '?raw',
      import: 'default',
      eager: true,
    },
  );
  expect(Object.keys(others).filter((path) => names.test(others[path] ?? ''))).toEqual([]);
}, 300_000);

test('translations are marked, and import only their plural rule', () => {
  const files = Object.entries(sources).filter(([path]) => !/^\.\/en\/|plural/.test(path));
  expect(files).not.toEqual([]);
  for (const [path, source] of files) {
    expect(source, path).toMatch(/^\/\/ Model-translated/);
    expect(source, path).not.toMatch(/from '(?!\.\/plural')/);
  }
});

test('the comparison finds each kind of difference', () => {
  const subject = (count: number, name: string) => (count === 1 ? `“${name}”` : `${count} items`);
  const ours = { steps: ['a', 'b'], same: subject, singular: subject, plural: subject, text: 'a' };
  const theirs = {
    steps: ['a'],
    same: (count: number, name: string) => (count > 1 ? count.toLocaleString('de') : `„${name}“`),
    singular: (count: number, name: string) => (name ? `${count} Elemente` : ''),
    plural: (count: number, name: string) => (count === 1 ? `„${name}“` : 'Elemente'),
    text: subject,
    extra: 'a',
  };
  expect(compare(ours, theirs, 'de')).toEqual([
    'missing: de.steps.1',
    'placeholders: de.singular',
    'placeholders: de.plural',
    'placeholders: de.text',
    'surplus: de.extra',
  ]);
});

test('a missing message falls back to English', () => {
  const ours = { yes: 'Yes', group: { no: 'No', steps: ['One', 'Two'] } };
  expect(overlay(ours, { yes: 'Ja', extra: 'Mehr', group: { steps: ['Eins'] } })).toEqual({
    yes: 'Ja',
    group: { no: 'No', steps: ['Eins', 'Two'] },
  });
});
