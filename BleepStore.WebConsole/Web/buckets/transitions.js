// The transitions of a lifecycle rule, which move files and noncurrent versions to a storage tier.
import { utcDay } from '../lib/format.js';
import { select } from '../lib/forms.js';
import { all, element, text } from '../lib/xml.js';
import { numeral, ticked } from '../panels/fields.js';

const number = value => (value === undefined ? undefined : +value);

/** Reads a rule's transitions. Each is { isOld, days, date, keep, to }, where `isOld` selects noncurrent versions. */
export const transitionsOf = rule => [
  ...all(rule, 'Transition').map(t => ({
    days: number(text(t, 'Days')),
    date: text(t, 'Date'),
    to: text(t, 'StorageClass'),
  })),
  ...all(rule, 'NoncurrentVersionTransition').map(t => ({
    isOld: true,
    days: number(text(t, 'NoncurrentDays')),
    keep: number(text(t, 'NewerNoncurrentVersions')),
    to: text(t, 'StorageClass'),
  })),
];

export const writeTransition = ({ isOld, days, date, keep, to }) =>
  isOld
    ? element('NoncurrentVersionTransition', [
        element('NoncurrentDays', days),
        element('NewerNoncurrentVersions', keep),
        element('StorageClass', to),
      ])
    : element('Transition', [element('Days', days), element('Date', date), element('StorageClass', to)]);

/** Creates a form row for each transition, and an empty one of each kind while a class is unused. A date and a count of versions are not editable. */
export function transitionFields(given, classes) {
  const rows = [false, true].flatMap(isOld => {
    const own = given.filter(t => !!t.isOld === isOld),
      free = classes.find(name => !own.some(t => t.to === name));
    return [...own, ...(free ? [{ isOld, to: free }] : [])].map((t, i) => {
      const what = `${isOld ? 'noncurrent versions' : 'files'}${i ? ` (step ${i + 1})` : ''}`;
      const days = numeral(`Days until ${what} are moved`, t.days ?? 30, { min: 0 });
      const to = select(
        [...new Set([...classes, t.to])].map(name => [name, name]),
        t.to,
        { 'aria-label': `Storage class for ${what}` },
      );
      const row = ticked(
        i < own.length,
        `Move ${what}`,
        'to',
        to,
        ...(t.date
          ? [`starting ${utcDay(t.date)}`]
          : ['after', days, t.keep ? `days, except the newest ${t.keep}` : 'days']),
      );
      return {
        element: row.element,
        read: () => row.isOn && { ...t, days: t.date ? undefined : +days.value, to: to.value },
      };
    });
  });
  return { elements: rows.map(row => row.element), read: () => rows.map(row => row.read()).filter(Boolean) };
}
