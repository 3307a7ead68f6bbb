import fc from 'fast-check';
import { expect, test } from 'vitest';

import { formatBytes } from '../format';
import {
  changedFields,
  endOfDay,
  formBytes,
  formDeadline,
  formList,
  splitBytes,
  toDateField,
} from './values';

function form(fields: Record<string, string>): FormData {
  const data = new FormData();
  for (const [name, value] of Object.entries(fields)) data.set(name, value);
  return data;
}

test('a size survives being shown and saved', () => {
  const round = fc.tuple(fc.nat(4096), fc.nat(38)).map(([count, shift]) => count * 2 ** shift);
  const sizes = fc.option(fc.oneof(fc.maxSafeNat(), round));
  const survives = fc.property(sizes, (bytes) => {
    const { amount, unit } = splitBytes(bytes);
    const fields = { size: amount, 'size.unit': String(unit), 'size.exact': String(bytes ?? '') };
    expect(formBytes(form(fields), 'size')).toBe(bytes);
  });
  fc.assert(survives, { seed: 1, numRuns: 5000 });
  expect(splitBytes(1.5e9)).toEqual({ amount: '1.5', unit: 3 });
  expect(splitBytes(5 * 2 ** 30)).toEqual({ amount: '5.4', unit: 3 });
  const edited = { size: '6', 'size.unit': '3', 'size.exact': String(5 * 2 ** 30) };
  expect(formBytes(form(edited), 'size')).toBe(6e9);
});

test.each([
  ['999', 0, '999 B'],
  ['1', 1, '1 kB'],
  ['1.1', 2, '1.1 MB'],
  ['4.1', 3, '4.1 GB'],
  ['500', 3, '500 GB'],
  ['2', 4, '2 TB'],
])('a size of %s in unit %i is shown as it was entered', (amount, unit, shown) => {
  const bytes = formBytes(form({ size: amount, 'size.unit': String(unit) }), 'size') ?? 0;
  expect(formatBytes(bytes)).toBe(shown);
  expect(splitBytes(bytes)).toEqual({ amount, unit });
});

test('a deadline is the end of the chosen day, unless the day is unchanged', () => {
  const previous = '2031-03-04T10:11:12.000Z';
  expect(formDeadline(form({ day: toDateField(previous) }), 'day', previous)).toBe(previous);
  expect(formDeadline(form({ day: '' }), 'day', previous)).toBeNull();
  expect(formDeadline(form({ day: '2031-05-06' }), 'day', previous)).toBe(endOfDay('2031-05-06'));
  expect(toDateField(endOfDay('2031-05-06'))).toBe('2031-05-06');
  expect(toDateField(Date.parse(endOfDay('2031-05-06')) + 1)).toBe('2031-05-07');
});

test('a list accepts the usual separators', () => {
  expect(formList(form({ list: ' a, b;c\n\nd ,' }), 'list')).toEqual(['a', 'b', 'c', 'd']);
  expect(formList(form({ list: '/a b\r\n/c,d' }), 'list', /\n/)).toEqual(['/a b', '/c,d']);
});

test('a patch holds only what changed', () => {
  const next = { same: ['a'], cleared: null, absent: null, set: 2 };
  expect(changedFields({ same: ['a'], cleared: 1 }, next)).toEqual({ cleared: null, set: 2 });
});
