// Formats sizes, dates and counts for the user's locale.
const languages = navigator.languages;
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const dates = new Intl.DateTimeFormat(languages, { dateStyle: 'medium', timeStyle: 'short' });
const moments = new Intl.DateTimeFormat(languages, { dateStyle: 'medium', timeStyle: 'long' });
const days = new Intl.DateTimeFormat(languages, { dateStyle: 'medium' });
const numbers = new Intl.NumberFormat(languages);

export const number = n => numbers.format(n);

/** Formats a byte count in powers of 1024. */
export function bytes(n) {
  let unit = 0;
  for (; n >= 1023.5 && unit < units.length - 1; unit++) n /= 1024;
  return `${new Intl.NumberFormat(languages, { maximumFractionDigits: unit && n < 100 ? 1 : 0 }).format(n)}\u00a0${units[unit]}`;
}

export const date = value => value ? dates.format(new Date(value)) : '';
export const day = value => value ? days.format(new Date(value)) : '';

/** Formats a time with its seconds and time zone. */
export const moment = value => moments.format(value);

export function duration(seconds) {
  const [value, unit] = seconds < 60 ? [seconds, 'second'] : seconds < 3600 ? [seconds / 60, 'minute'] : seconds < 172800 ? [seconds / 3600, 'hour'] : [seconds / 86400, 'day'];
  return new Intl.NumberFormat(languages, { style: 'unit', unit, unitDisplay: 'long' }).format(Math.max(1, Math.ceil(value)));
}

/** "1 file", "2,000 files". */
export const count = (n, one, many = one + 's') => `${number(n)} ${n === 1 ? one : many}`;
