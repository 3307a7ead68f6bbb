import fc from 'fast-check';
import { expect, test } from 'vitest';

import { splitSystemFiles } from './systemFiles';

const pick = (paths: string[]) => paths.map((path) => ({ path, file: new File([], path) }));

test.each([
  [['a/.DS_Store', 'a/~$plan.docx', 'a/thumbs.DB', 'a/.~lock.b.odt#', 'a/b.odt'], ['a/b.odt']],
  [['.DS_Store', '~$plan.docx', 'plan.docx'], ['plan.docx']],
  [['~$plan.docx'], ['~$plan.docx']],
  [
    ['a/.env', 'a/notes~', 'a/Thumbs.db.txt'],
    ['a/.env', 'a/notes~', 'a/Thumbs.db.txt'],
  ],
  [['a/Icon\r', 'a/.apdisk', 'a/Icon'], ['a/Icon']],
  [['a/.DS_Store', 'a/b/._c', 'a/.Trashes/1/x'], ['a/b']],
])('of %j, %j are kept', (paths, expected) => {
  expect(splitSystemFiles(pick(paths)).kept.map(({ path }) => path)).toEqual(expected);
});

test('every file is either kept or skipped', () => {
  const name = fc.constantFrom('a', 'b', '.DS_Store', '~$c', '.Trashes');
  const path = fc.array(name, { minLength: 1, maxLength: 4 }).map((names) => names.join('/'));
  const property = fc.property(fc.uniqueArray(path), (paths) => {
    const { kept, skipped } = splitSystemFiles(pick(paths));
    const files = [...kept.filter(({ file }) => file), ...skipped].map((entry) => entry.path);
    expect(files.sort()).toEqual(paths.sort());
  });
  fc.assert(property, { seed: 1 });
});
