// A bucket's replication rules. Elements that the form does not show are written back unchanged.
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { check, field, input, select } from '../lib/forms.js';
import { S3 } from '../lib/s3.js';
import { all, element, text } from '../lib/xml.js';
import { pretty } from '../panels/editor.js';
import { badge, entries, line } from '../panels/panels.js';
import { read, ruleSaver, wholeDocument } from './place.js';

const SHOWN = [
  'ID',
  'Priority',
  'Prefix',
  'Filter',
  'Status',
  'Destination',
  'DeleteMarkerReplication',
  'ExistingObjectReplication',
  'SourceSelectionCriteria',
];
const child = (node, name) => [...node.children].find(c => c.tagName === name);
const others = (node, names) => [...node.children].filter(c => !names.includes(c.tagName)).map(c => pretty(c));
const isEnabled = node => text(node, 'Status')?.trim() === 'Enabled';
const status = isOn => element('Status', isOn ? 'Enabled' : 'Disabled');

function placeOf(arn) {
  const fields = arn.split(':'),
    [bucket, target = ''] = fields[1] === 'aws' ? fields[5].split('/').reverse() : [fields[5], fields[4]];
  return { target, bucket };
}

// A rule without a Filter has the first schema, which has no priorities and always replicates delete markers.
function ruleOf(node, index) {
  const isLegacy = !child(node, 'Filter'),
    destination = child(node, 'Destination'),
    arn = text(destination, 'Bucket'),
    criteria = child(node, 'SourceSelectionCriteria');
  return {
    node,
    id: text(node, 'ID'),
    priority: isLegacy ? index + 1 : +(text(node, 'Priority') ?? 0),
    isOn: child(node, 'Status').textContent.trim() === 'Enabled',
    prefix:
      all(node, 'Prefix')
        .map(p => p.textContent)
        .find(Boolean) ?? '',
    tags: all(node, 'Tag')
      .filter(tag => tag.children.length)
      .map(tag => [text(tag, 'Key'), text(tag, 'Value') ?? '']),
    markers: isLegacy || isEnabled(child(node, 'DeleteMarkerReplication')),
    existing: isEnabled(child(node, 'ExistingObjectReplication')),
    deletes: isEnabled(child(node, 'DeleteReplication')),
    kms: !!criteria && isEnabled(child(criteria, 'SseKmsEncryptedObjects')),
    criteriaRest: criteria ? others(criteria, ['SseKmsEncryptedObjects']) : [],
    key: text(destination, 'ReplicaKmsKeyID'),
    arn,
    ...placeOf(arn),
    rest: others(node, SHOWN),
    destinationRest: others(destination, ['Bucket', 'EncryptionConfiguration']),
  };
}

function written(rule) {
  const tests = [
    rule.prefix && element('Prefix', rule.prefix),
    ...rule.tags.map(([k, v]) => element('Tag', [element('Key', k), element('Value', v)])),
  ].filter(Boolean);
  const criteria = [
    ...(rule.kms || rule.key ? [element('SseKmsEncryptedObjects', [status(rule.kms)])] : []),
    ...rule.criteriaRest,
  ];
  const encryption = element('EncryptionConfiguration', rule.key ? [element('ReplicaKmsKeyID', rule.key)] : undefined);
  return element('Rule', [
    element('ID', rule.id),
    element('Priority', rule.priority),
    element('Filter', tests.length > 1 ? [element('And', tests)] : tests),
    status(rule.isOn),
    element('DeleteMarkerReplication', [status(rule.markers)]),
    element('ExistingObjectReplication', rule.existing ? [status(true)] : undefined),
    element('SourceSelectionCriteria', criteria.length ? criteria : undefined),
    element('Destination', [element('Bucket', rule.arn), encryption, ...rule.destinationRest]),
    ...rule.rest,
  ]);
}

const sentences = rule => [
  `Copies ${rule.existing ? 'all' : 'new'} files${rule.prefix && ` in ${rule.prefix}`}${rule.tags.map(([k, v]) => ` with the tag “${k}: ${v}”`).join('')}` +
    ` to ${rule.bucket} on ${rule.target || 'this server'}.`,
  !rule.kms && !child(rule.node, 'DeleteReplication') && 'Files that are encrypted with SSE-KMS are left out.',
  rule.deletes
    ? 'Permanent deletions are replicated.'
    : rule.markers
      ? 'Deleting a file also marks its copy as deleted.'
      : 'Deleting a file keeps its copy.',
];

const rulesOf = xml => all(xml, 'Rule').map(ruleOf);
const documentOf = (list, xml) =>
  list.length
    ? element('ReplicationConfiguration', [element('Role', text(xml, 'Role') ?? ''), ...list.map(written)])
    : undefined;

function describeKept({ tags, rest, criteriaRest, destinationRest }) {
  const names = [...rest, ...criteriaRest, ...destinationRest].map(xml => /<(\w+)/.exec(xml)[1]);
  const parts = [...tags.map(([k, v]) => `the tag filter “${k}: ${v}”`), ...names];
  return (
    parts.length > 0 && `These parts of the rule stay unchanged: ${parts.join(', ')}. To change them, use Edit XML.`
  );
}

async function askRule({ admin }, rule, save) {
  const { targets } = await admin('GET', '/admin/replication/targets');
  const old = rule ?? {
    isOn: true,
    prefix: '',
    tags: [],
    markers: false,
    existing: true,
    target: '',
    kms: true,
    rest: [],
    criteriaRest: [],
    destinationRest: [],
  };
  const names = new Set(['', old.target, ...targets.map(target => target.name)]);
  const server = select(
    [...names].map(name => [name, name || 'This server']),
    old.target,
  );
  const bucket = input({ value: old.bucket, required: true, autofocus: true }),
    prefix = input({ value: old.prefix, placeholder: 'All files' });
  const [existing, markers, isOn] = [old.existing, old.markers, old.isOn].map(checked => h('input', { checked }));
  const key = input({ value: old.key }),
    named = field('KMS key for the copies', key, 'If empty, each copy keeps its key ID.'),
    kept = describeKept(old);
  const kms = h('input', { checked: old.kms, onchange: () => named.toggleAttribute('hidden', !kms.checked) });
  named.hidden = !old.kms;
  const make = list => {
    const priority = old.priority ?? Math.max(0, ...list.map(r => r.priority)) + 1;

    // All rules must spell a destination's ARN the same way.
    const [target, name] = [server.value, bucket.value.trim()];
    const arn =
      list.find(r => r.target === target && r.bucket === name)?.arn ?? `arn:aws:s3:::${target && `${target}/`}${name}`;
    return {
      ...old,
      priority,
      id: old.id ?? `${name}-${priority}`,
      arn,
      prefix: prefix.value,
      existing: existing.checked,
      markers: markers.checked,
      kms: kms.checked,
      key: (kms.checked && key.value.trim()) || undefined,
      isOn: isOn.checked,
    };
  };
  return ask(
    { title: rule ? 'Edit replication rule' : 'New replication rule', action: 'Save', send: () => save(rule, make) },
    field('Destination server', server, 'Add other servers with "bleepstore replication target add".'),
    field(
      'Destination bucket',
      bucket,
      rule
        ? 'Changes that have not reached the current destination are not sent if you change it.'
        : 'Both buckets need versioning.',
    ),
    field('Key prefix', prefix),
    check('Copy existing files', existing),
    check(
      'Replicate delete markers',
      markers,
      'At a destination without versioning, this permanently deletes the copy.',
    ),
    check('Copy files that are encrypted with SSE-KMS', kms),
    named,
    check('Enable this rule', isOn),
    kept && h('p', { class: 'hint' }, kept),
  );
}

export const rules = (context, bucket) =>
  line('Rules', context.signal, async () => {
    // Temporary credentials cannot store rules, because replication acts as their author.
    const s3 = new S3(
      { keys: () => context.session.signingKey('Re-enter your secret key to change replication rules.') },
      context.settings,
    );
    const place = { s3, bucket, signal: context.signal },
      seen = await read(place, 'replication'),
      list = rulesOf(seen?.xml);
    const save = async (old, make) => {
      const isSaved = await ruleSaver(place, 'replication', { rulesOf, documentOf }, seen)(old, make);
      if (isSaved) context.refresh();
      return isSaved;
    };
    const remove = rule =>
      confirm({
        title: 'Remove this rule?',
        action: 'Remove',
        send: () => save(rule),
        text: 'Existing copies are kept. If no other rule has this destination, changes that have not reached it are never sent.',
      });
    const empty = '<ReplicationConfiguration>\n  <Role></Role>\n</ReplicationConfiguration>';
    const [label, picture, editXml] = wholeDocument(place, 'replication', seen, empty, 'Replication rules');
    return {
      text: 'A rule copies this bucket’s files to another bucket or site in the background.',
      actions: [['Add a rule', () => askRule(context, undefined, save)]],
      others: [[label, picture, async () => (await editXml()) && context.refresh()]],
      more:
        list.length > 0 &&
        entries(
          list.map(rule => ({
            title: rule.id,
            badge: rule.isOn ? undefined : badge('Off'),
            text: sentences(rule),
            actions: [
              ['Change', 'edit', () => askRule(context, rule, save)],
              ['Remove', 'trash', () => remove(rule)],
            ],
          })),
          () => {},
        ),
    };
  });
