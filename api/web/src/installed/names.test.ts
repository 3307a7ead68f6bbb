import { expect, test } from 'vitest';

import { noteOf, photoName, safeName } from './names';

const TIME = new Date(2027, 0, 4, 9, 5, 7);

test.each([
  ['image.jpg', 'image/jpeg', 'Photo 2027-01-04 09.05.07.jpg'],
  ['17990512345678.HEIC', 'image/heic', 'Photo 2027-01-04 09.05.07.heic'],
  ['capture', 'image/jpeg', 'Photo 2027-01-04 09.05.07.jpg'],
])('the photo %s is named after the local time', (name, type, expected) => {
  expect(photoName(new File([], name, { type }), TIME)).toBe(expected);
});

test.each([
  ['Report 1.pdf', 'Report 1.pdf'],
  ['.profile', '.profile'],
  ['../../Team/plan.txt', 'Team plan.txt'],
  ['a\u202efdp.exe', 'a fdp.exe'],
  ['..', 'Untitled'],
  ['', 'Untitled'],
])('the shared name %j becomes %j', (name, expected) => {
  expect(safeName(name)).toBe(expected);
});

test.each([
  [['Title', '', ''], undefined],
  [['', 'Milk', ''], 'Note 2027-01-04 09.05.07.md: Milk\n'],
  [['A/B', 'Read', 'https://a.example'], 'A B.md: # A/B\n\nRead\n\nhttps://a.example\n'],
  [['A', 'See https://a.example', 'https://a.example'], 'A.md: # A\n\nSee https://a.example\n'],
])('the shared fields %j become a note', async ([title = '', text = '', url = ''], expected) => {
  const note = noteOf({ title, text, url }, TIME);
  expect(note && `${note.name}: ${await note.text()}`).toBe(expected);
});
