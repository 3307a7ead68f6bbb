// Conversions between form fields and API values. An empty field is null.

export const BYTES_PER_UNIT = [1, 1e3, 1e6, 1e9, 1e12];
const GB = 3;

function trimmed(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === 'string' ? value.trim() : '';
}

export function formOptional(form: FormData, name: string): string | null {
  return trimmed(form, name) || null;
}

export function formNumber(form: FormData, name: string): number | null {
  const text = trimmed(form, name);
  return text ? Number(text) : null;
}

/** Reads a `BytesField`. If it is unchanged, it keeps the exact size that it shows rounded. */
export function formBytes(form: FormData, name: string): number | null {
  const amount = formNumber(form, name);
  if (amount === null) return null;
  const unit = formNumber(form, `${name}.unit`) ?? 0;
  const exact = formNumber(form, `${name}.exact`);
  const shown = splitBytes(exact);
  if (exact !== null && Number(shown.amount) === amount && shown.unit === unit) return exact;
  return Math.round(amount * (BYTES_PER_UNIT[unit] ?? 1));
}

/** Picks the largest unit. An amount with more than three decimals is rounded to one. */
export function splitBytes(bytes: number | null | undefined): { amount: string; unit: number } {
  if (!bytes) return { amount: bytes === 0 ? '0' : '', unit: GB };
  const unit = BYTES_PER_UNIT.findLastIndex((size) => bytes >= size);
  const size = BYTES_PER_UNIT[unit] ?? 1;
  const isShort = size === 1 || bytes % (size / 1000) === 0;
  return { amount: String(Number((bytes / size).toFixed(isShort ? 3 : 1))), unit };
}

/** Splits a field at commas, semicolons and white space, or at `separator`. */
export function formList(form: FormData, name: string, separator = /[\s,;]+/): string[] {
  const entries = trimmed(form, name).split(separator);
  return entries.map((entry) => entry.trim()).filter(Boolean);
}

/** Returns the local date of a time, as a date field holds it. */
export function toDateField(time: string | number | null | undefined): string {
  if (time == null) return '';
  const date = new Date(time);
  const parts = [date.getFullYear(), date.getMonth() + 1, date.getDate()];
  return parts.map((part) => String(part).padStart(2, '0')).join('-');
}

export const startOfDay = (date: string): string => new Date(`${date}T00:00:00`).toISOString();
export const endOfDay = (date: string): string => new Date(`${date}T23:59:59.999`).toISOString();

/** Reads a date field as the end of that day. An unchanged field keeps the exact `previous` time. */
export function formDeadline(form: FormData, name: string, previous?: string | null) {
  const date = trimmed(form, name);
  if (date === toDateField(previous)) return previous ?? null;
  return date ? endOfDay(date) : null;
}

/** Returns the fields of `next` that differ from `current`, for a PATCH request. */
export function changedFields<T extends object>(current: object, next: T): Partial<T> {
  const before = new Map(Object.entries(current));
  const differs = ([key, value]: [string, unknown]) =>
    JSON.stringify(value) !== JSON.stringify(before.get(key) ?? null);
  return Object.fromEntries(Object.entries(next).filter(differs)) as Partial<T>;
}

/** Returns the body of a PUT request: the user's edits of `shown`, and otherwise `latest`. */
export function withEdits<T extends object>(shown: object, next: T, latest: object): T {
  const kept = Object.entries(latest).filter(([key]) => key in next);
  return { ...next, ...Object.fromEntries(kept), ...changedFields(shown, next) };
}
