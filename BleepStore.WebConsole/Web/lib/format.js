// Formats sizes, dates and counts for the user's locale.
const languages = globalThis.navigator?.languages;
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const dates = new Intl.DateTimeFormat(languages, {
  year: 'numeric',
  month: 'short',
  day: 'numeric',
  hour: 'numeric',
  minute: '2-digit',
  timeZoneName: 'short',
});
const moments = new Intl.DateTimeFormat(languages, { dateStyle: 'medium', timeStyle: 'long' });
const utcDays = new Intl.DateTimeFormat(languages, { dateStyle: 'medium', timeZone: 'UTC' });
const days = new Intl.DateTimeFormat(languages, {
  year: 'numeric',
  month: 'short',
  day: 'numeric',
  timeZoneName: 'short',
});
const numbers = new Intl.NumberFormat(languages);
const wholes = new Intl.NumberFormat(languages, { maximumFractionDigits: 0 });
const tenths = new Intl.NumberFormat(languages, { maximumFractionDigits: 1 });

export const number = n => numbers.format(n);

/** Formats a byte count in powers of 1024. */
export function bytes(n) {
  let unit = 0;
  for (; n >= 1023.5 && unit < units.length - 1; unit++) n /= 1024;
  return `${(unit && n < 100 ? tenths : wholes).format(n)}\u00a0${units[unit]}`;
}

/** Formats a time with its time zone. */
export const date = value => (value ? dates.format(new Date(value)) : '');

/** Formats a day with its time zone. */
export const day = value => (value ? days.format(new Date(value)) : '');

/** Formats a date that S3 defines as midnight UTC, such as that of a lifecycle rule. */
export const utcDay = value => `${utcDays.format(new Date(value))} (UTC)`;

/** Formats a time with its seconds and time zone. */
export const moment = value => moments.format(value);

export function duration(seconds) {
  const [value, unit] =
    seconds < 60
      ? [seconds, 'second']
      : seconds < 3600
        ? [seconds / 60, 'minute']
        : seconds < 172800
          ? [seconds / 3600, 'hour']
          : [seconds / 86400, 'day'];
  return new Intl.NumberFormat(languages, { style: 'unit', unit, unitDisplay: 'long' }).format(
    Math.max(1, Math.ceil(value)),
  );
}

/** "1 file", "2,000 files". */
export const count = (n, one, many = one + 's') => `${number(n)} ${n === 1 ? one : many}`;

/** Formats a count that may be too low. */
export const atLeast = (n, one) => (n > 0 ? `At least ${count(n, one)}` : 'Not counted yet');

const INVISIBLE = /[\p{Cc}\p{Noncharacter_Code_Point}\u200b\u2028-\u202e\u2066-\u2069\ufeff]/gu;
const escapeOf = c =>
  ({ '\t': '\\t', '\n': '\\n', '\r': '\\r' })[c] ?? `\\u${c.codePointAt(0).toString(16).padStart(4, '0')}`;

/** Spells out a name's invisible characters and outer spaces, so that different names look different. */
export const visible = name =>
  name.replace(INVISIBLE, escapeOf).replace(/^ +| +$/g, spaces => '␣'.repeat(spaces.length));
