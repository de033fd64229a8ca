// Lifecycle rules. Each rule is parsed and written back in full, and the form shows every part of it.
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { field, input } from '../lib/forms.js';
import { all, element, parse, text } from '../lib/xml.js';
import { numeral, ticked } from '../panels/fields.js';
import { badge, entries, line } from '../panels/panels.js';
import { confirmDeletions } from './expiry.js';
import { deletes, sentences } from './lifecycle-text.js';
import { read, ruleSaver, wholeDocument } from './place.js';
import { transitionFields, transitionsOf, writeTransition } from './transitions.js';

const number = value => (value === undefined ? undefined : +value),
  MEBIBYTE = 1024 * 1024;

const ruleOf = node => ({
  node,
  id: text(node, 'ID'),
  isOn: text(node, 'Status')?.trim() === 'Enabled',
  prefix: text(node, 'Prefix') ?? '',
  tags: all(node, 'Tag').map(t => [text(t, 'Key') ?? '', text(t, 'Value') ?? '']),
  larger: number(text(node, 'ObjectSizeGreaterThan')),
  smaller: number(text(node, 'ObjectSizeLessThan')),
  days: number(text(all(node, 'Expiration')[0], 'Days')),
  date: text(all(node, 'Expiration')[0], 'Date'),
  markers: text(node, 'ExpiredObjectDeleteMarker')?.trim() === 'true',
  oldDays: number(text(all(node, 'NoncurrentVersionExpiration')[0], 'NoncurrentDays')),
  keep: number(text(all(node, 'NoncurrentVersionExpiration')[0], 'NewerNoncurrentVersions')),
  uploadDays: number(text(node, 'DaysAfterInitiation')),
  transitions: transitionsOf(node),
  // MinIO's extensions, which the form shows only for a rule that has them.
  allVersions: text(node, 'ExpiredObjectAllVersions')?.trim() === 'true',
  markerDays: number(text(all(node, 'DelMarkerExpiration')[0], 'Days')),
});

function written(rule) {
  const tests = [
    rule.prefix && element('Prefix', rule.prefix),
    ...rule.tags.map(([k, v]) => element('Tag', [element('Key', k), element('Value', v)])),
    rule.larger !== undefined && element('ObjectSizeGreaterThan', rule.larger),
    rule.smaller !== undefined && element('ObjectSizeLessThan', rule.smaller),
  ].filter(Boolean);
  const expiration = rule.days
    ? element('Days', rule.days)
    : rule.date
      ? element('Date', rule.date)
      : rule.markers
        ? element('ExpiredObjectDeleteMarker', 'true')
        : undefined;
  return element('Rule', [
    element('ID', rule.id || undefined),
    element('Filter', tests.length > 1 ? [element('And', tests)] : tests),
    element('Status', rule.isOn ? 'Enabled' : 'Disabled'),
    ...rule.transitions.map(writeTransition),
    element(
      'Expiration',
      expiration && [
        expiration,
        element('ExpiredObjectAllVersions', rule.days && rule.allVersions ? 'true' : undefined),
      ],
    ),
    element('DelMarkerExpiration', rule.markerDays ? [element('Days', rule.markerDays)] : undefined),
    element(
      'NoncurrentVersionExpiration',
      rule.oldDays || rule.keep
        ? [element('NoncurrentDays', rule.oldDays || undefined), element('NewerNoncurrentVersions', rule.keep)]
        : undefined,
    ),
    element(
      'AbortIncompleteMultipartUpload',
      rule.uploadDays ? [element('DaysAfterInitiation', rule.uploadDays)] : undefined,
    ),
  ]);
}

/** Returns an unused default rule name. */
function freeName(list) {
  for (let n = list.length + 1; ; n++) if (!list.some(r => r.id === `Rule ${n}`)) return `Rule ${n}`;
}

/** A size that is not a whole number of MiB is shown in bytes. */
function sizeField(label, stored) {
  const [unit, factor] = stored % MEBIBYTE ? ['bytes', 1] : ['MiB', MEBIBYTE];
  const control = numeral(`${label}, in ${unit}`, stored && stored / factor, { required: false, min: 0, step: 'any' });
  return {
    element: field(`${label} (${unit})`, control),
    read: () => (control.value === '' ? undefined : Math.round(control.value * factor)),
  };
}

function filterFields(old) {
  const prefix = input({ value: old.prefix, placeholder: 'All files' }),
    tags = (old.tags.length ? old.tags : [['', '']]).map(pair => pair.map(value => input({ value }))),
    larger = sizeField('Larger than', old.larger),
    smaller = sizeField('Smaller than', old.smaller);
  const details = h(
    'details',
    { open: old.tags.length > 0 || old.larger !== undefined || old.smaller !== undefined },
    h('summary', {}, 'Filter by tag or size'),
    h(
      'div',
      { class: 'stack' },
      tags.map(([key, value]) => h('div', { class: 'pair' }, field('Tag key', key), field('Tag value', value))),
      h('div', { class: 'pair' }, larger.element, smaller.element),
    ),
  );

  // The browser cannot point at an invalid field while it is folded away.
  details.addEventListener('invalid', () => details.toggleAttribute('open', true), { capture: true });
  const readFilter = () => {
    const filled = tags.map(pair => pair.map(control => control.value)).filter(([key, value]) => key || value);
    if (filled.some(([key]) => !key)) throw new Error('Enter a tag key, or clear the tag value.');
    return { prefix: prefix.value, tags: filled, larger: larger.read(), smaller: smaller.read() };
  };
  return {
    elements: [field('Key prefix', prefix, 'For example, logs/ to match a folder.'), details],
    read: readFilter,
  };
}

/** The actions that only other clients create have a row only in a rule that has them. */
function actionFields(old) {
  const days = numeral('Days until files are deleted', old.days),
    date = input({
      type: 'date',
      required: true,
      value: old.date?.slice(0, 10),
      'aria-label': 'First day of deletions',
    }),
    oldDays = numeral('Days until noncurrent versions are removed', old.oldDays),
    keep = numeral('Versions to keep', old.oldDays && old.keep, { required: false, max: 100, placeholder: '0' }),
    newest = numeral('Newest versions to keep', old.keep),
    markerDays = numeral('Days until deleted files are purged', old.markerDays),
    uploadDays = numeral('Days until uploads are aborted', old.uploadDays ?? 7);
  const rows = {
    expires: ticked(!!old.days, 'Delete files', days, 'days after upload'),
    allVersions: old.allVersions && ticked(true, 'Also delete all of their versions'),
    dated: old.date && ticked(true, 'Delete files from a date', date, '(UTC)'),
    removes: ticked(!!old.oldDays, 'Remove noncurrent versions', 'after', oldDays, 'days, but keep the newest', keep),
    trims:
      old.keep && !old.oldDays && ticked(true, 'Remove noncurrent versions at once', 'but keep the newest', newest),
    purges: old.markerDays && ticked(true, 'Remove all versions of deleted files', 'after', markerDays, 'days'),
    aborts: ticked(!!old.uploadDays, 'Abort incomplete uploads', 'after', uploadDays, 'days'),
    clears: ticked(!!old.markers, 'Remove expired delete markers'),
  };
  const readActions = () => {
    const valueOf = (row, control) => (row?.isOn && +control.value) || undefined;
    if (rows.removes.isOn && rows.trims?.isOn) throw new Error('Select only one way to remove noncurrent versions.');
    return {
      days: valueOf(rows.expires, days),
      allVersions: !!rows.allVersions?.isOn,
      date: rows.dated?.isOn ? `${date.value}T00:00:00.000Z` : undefined,
      oldDays: valueOf(rows.removes, oldDays),
      keep: valueOf(rows.removes, keep) ?? valueOf(rows.trims, newest),
      markerDays: valueOf(rows.purges, markerDays),
      uploadDays: valueOf(rows.aborts, uploadDays),
      markers: rows.clears.isOn,
    };
  };
  return { elements: Object.values(rows).map(row => row?.element), read: readActions };
}

function validate(rule) {
  const isFiltered = rule.tags.length > 0 || rule.larger !== undefined || rule.smaller !== undefined;
  if (rule.allVersions && !rule.days) throw new Error('To delete all versions of files, also select Delete files.');
  if (!sentences(rule).length) throw new Error('Select at least one action.');
  if (rule.days && rule.date) throw new Error('Delete files either after some days or from a date, not both.');
  if ((rule.days || rule.date) && rule.markers)
    throw new Error(
      'A rule that deletes files cannot also remove expired delete markers. Select only one of these actions.',
    );
  if (isFiltered && (rule.uploadDays || rule.markers))
    throw new Error(
      'Tag and size filters do not apply to incomplete uploads or delete markers. Create a separate rule for those actions.',
    );
  return rule;
}

function askRule(rule, classes, save) {
  const old = rule ?? { isOn: true, prefix: '', tags: [], transitions: [] },
    name = input({ value: old.id, placeholder: 'Old logs', maxlength: 255 }),
    filter = filterFields(old),
    moves = transitionFields(old.transitions, classes),
    actions = actionFields(old),
    isOn = h('input', { type: 'checkbox', id: 'rule-on', checked: old.isOn });
  const send = () =>
    save(
      validate({ id: name.value, isOn: isOn.checked, ...filter.read(), ...actions.read(), transitions: moves.read() }),
    );
  return ask(
    { title: rule ? 'Edit rule' : 'New rule', action: 'Save', send },
    field('Name', name),
    filter.elements,
    h(
      'fieldset',
      {},
      h('legend', {}, 'Actions'),
      moves.elements,
      actions.elements,
      moves.elements.length > 0 &&
        h('p', { class: 'hint' }, 'By default, files under 128 KiB are moved only if the rule has a size filter.'),
    ),
    h('div', { class: 'check' }, isOn, h('label', { for: 'rule-on' }, 'Enable this rule')),
  );
}

const rulesOf = xml => all(xml, 'Rule').map(ruleOf);
const documentOf = list => (list.length ? element('LifecycleConfiguration', list.map(written)) : undefined);

/** Asks about each deleting rule that is not in effect now. `change` makes the new rules of the current ones. */
async function accepts(place, change) {
  const current = rulesOf((await read(place, 'lifecycle'))?.xml),
    known = new Set(current.map(r => `${written(r)}`)),
    list = change(current);
  return confirmDeletions(
    place,
    list.filter(r => deletes(r) && !known.has(`${written(r)}`)),
    list,
  );
}

export const rules = place =>
  line('Rules', place.signal, async changed => {
    const seen = await read(place, 'lifecycle'),
      list = rulesOf(seen?.xml),
      may = place.may('PutBucketLifecycleConfiguration'),
      save = ruleSaver(place, 'lifecycle', { rulesOf, documentOf }, seen);
    const change = old =>
      askRule(
        old,
        place.tier_classes,
        async made =>
          (await accepts(place, current => [...current.filter(r => !old || r.id !== old.id), made])) &&
          save(old, current => ({ ...made, id: made.id || freeName(current) })),
      );
    const remove = rule =>
      confirm({
        title: `Remove ${rule.id}?`,
        text: `The rule cannot be recovered. ${sentences(rule).join(' ')}`,
        action: 'Remove',
        send: () => save(rule),
      });
    return {
      text: list.length
        ? 'Rules are applied automatically in the background.'
        : 'No rules. Add one to delete old files, remove noncurrent versions or abort incomplete uploads.',
      more:
        list.length > 0 &&
        entries(
          list.map(r => ({
            title: r.id,
            badge: r.isOn ? undefined : badge('Off'),
            text: sentences(r),
            actions: may
              ? [
                  ['Change', 'edit', () => change(r)],
                  ['Remove', 'trash', () => remove(r)],
                ]
              : [],
          })),
          changed,
        ),
      actions: [may && ['Add a rule', () => change()]],
      others: may
        ? [
            wholeDocument(
              place,
              'lifecycle',
              seen,
              `<LifecycleConfiguration>\n  ${written({ id: 'Old logs', isOn: false, prefix: 'logs/', tags: [], transitions: [], days: 30 })}\n</LifecycleConfiguration>`,
              'Lifecycle rules',
              document => accepts(place, () => rulesOf(parse(document))),
            ),
          ]
        : [],
    };
  });
