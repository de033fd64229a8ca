// A bucket's quota. Users who can list the bucket see it, and only the server's administrator can change it.
import { ask } from '../lib/dialogs.js';
import { pairsText, saveEdit } from '../lib/edits.js';
import { field, input, select } from '../lib/forms.js';
import { bytes, count, number } from '../lib/format.js';
import { badge, line } from '../panels/panels.js';

// Powers of 1024, labeled as everywhere else in the console.
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
const GIB = 3;

/** Returns the index of the largest unit that divides the size evenly, so that saving the form unchanged keeps the limit. */
const unitOf = size => (size ? UNITS.findLastIndex((_, power) => size % 1024 ** power === 0) : GIB);

const textOf = limits =>
  pairsText([
    ['Maximum bytes', limits.max_bytes ?? undefined],
    ['Maximum number of files', limits.max_objects ?? undefined],
  ]);

function change({ admin }, bucket, seen, read) {
  const { max_bytes: maxBytes, max_objects: maxObjects } = seen,
    power = unitOf(maxBytes),
    size = input({
      type: 'number',
      min: 0,
      step: 'any',
      value: maxBytes === undefined ? '' : `${maxBytes / 1024 ** power}`,
    }),
    unit = select(
      UNITS.map((name, index) => [`${index}`, name]),
      `${power}`,
    ),
    objects = input({ type: 'number', min: 0, step: 1, value: `${maxObjects ?? ''}` });
  const limit = (control, scale) => {
    if (control.value === '') return null;
    const value = Math.round(control.valueAsNumber * scale);
    if (!Number.isSafeInteger(value)) throw new Error('That limit is too large. Leave the field empty for no limit.');
    return value;
  };
  const send = () => {
    const body = { max_bytes: limit(size, 1024 ** Number(unit.value)), max_objects: limit(objects, 1) };
    const write = () => admin('PUT', `/admin/buckets/${bucket}/quota`, { body });
    return saveEdit({ seen, read, textOf, write, wanted: textOf(body) });
  };
  return ask(
    {
      title: 'Quota',
      text: 'Uploads that would exceed a limit are rejected. Leave a field empty for no limit.',
      action: 'Save',
      send,
    },
    field('Maximum size', size),
    field('Unit', unit),
    field('Maximum number of files', objects),
  );
}

export const quota = (context, { bucket, signal }) =>
  line('Quota', signal, async () => {
    const read = async () => (await context.session.permissions(signal, bucket)).quota,
      now = await read(),
      limits = [
        now.max_bytes !== undefined && `${bytes(now.used_bytes)} of ${bytes(now.max_bytes)}`,
        now.max_objects !== undefined && `${number(now.used_objects)} of ${count(now.max_objects, 'file')}`,
      ].filter(Boolean);
    return {
      badge: (now.used_bytes >= now.max_bytes || now.used_objects >= now.max_objects) && badge('Full', 'bad'),
      text: limits.length
        ? `Using ${limits.join(' and ')}, including previous versions and incomplete uploads.`
        : 'This bucket has no quota.',
      actions: [context.session.has('server') && ['Change', () => change(context, bucket, now, read)]],
    };
  });
