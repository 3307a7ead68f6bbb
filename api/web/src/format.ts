import { commonText, locale } from './messages';
import { PSEUDO } from './messages/languages';

/** The pseudo-locale has Greek dates and numbers, so that English ones stand out. */
const language = locale === PSEUDO ? 'el' : locale;

/** The browser's regional variant of the catalogue's language, for dates and numbers. */
export const region =
  globalThis.navigator?.languages.find((tag) => tag.split('-')[0] === language) ?? language;

export function formatNumber(value: number, maximumFractionDigits = 0): string {
  return value.toLocaleString(region, { maximumFractionDigits });
}

/** Formats a size in decimal units: 1 kB is 1,000 bytes. */
export function formatBytes(bytes: number): string {
  const units = commonText.byteUnits;
  let unit = 0;
  let value = bytes;
  while (Math.round(value) >= 1000 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  return `${formatNumber(value, unit > 0 && value < 100 ? 1 : 0)} ${units[unit]}`;
}

const dateTime = new Intl.DateTimeFormat(region, { dateStyle: 'medium', timeStyle: 'short' });
const date = new Intl.DateTimeFormat(region, { dateStyle: 'medium' });
const relative = new Intl.RelativeTimeFormat(region, { numeric: 'auto' });

export const formatDateTime = (time: string): string => dateTime.format(new Date(time));
export const formatDate = (time: string): string => date.format(new Date(time));

/** Returns "5 minutes ago" or "in 3 days", and the date if it is more than a week away. */
export function formatRelative(time: string, now = Date.now()): string {
  const minutes = (Date.parse(time) - now) / 60_000;
  const distance = Math.abs(minutes);
  if (distance < 1) return commonText.justNow;
  if (distance < 59.5) return relative.format(Math.round(minutes), 'minute');
  if (distance < 23.5 * 60) return relative.format(Math.round(minutes / 60), 'hour');
  if (distance < 7.5 * 1440) return relative.format(Math.round(minutes / 1440), 'day');
  return formatDate(time);
}

const TIME_UNITS = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

/** Formats a duration that is already rounded, in the largest unit that fits it: "90 minutes". */
export function formatWholeDuration(seconds: number): string {
  const [unit, size] = TIME_UNITS.find(([, size]) => seconds % size === 0) ?? ['second', 1];
  return (seconds / size).toLocaleString(region, { style: 'unit', unit, unitDisplay: 'long' });
}

/** Formats a duration in its largest unit: "40 seconds", "3 hours". */
export function formatDuration(seconds: number): string {
  const [unit, size] = TIME_UNITS.find(([, size]) => seconds >= size * 1.5) ?? ['second', 1];
  const value = Math.max(1, Math.round(seconds / size));
  return value.toLocaleString(region, { style: 'unit', unit, unitDisplay: 'long' });
}
