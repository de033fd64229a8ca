// Bucket versioning, encryption and Object Lock settings.
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { field, input, select } from '../lib/forms.js';
import { count } from '../lib/format.js';
import { all, element, text } from '../lib/xml.js';
import { pretty } from '../panels/editor.js';
import { choices, keptHint } from '../panels/fields.js';
import { badge, line } from '../panels/panels.js';
import { read, replace, update } from './place.js';

const on = () => badge('On', 'good');
const statusOf = found => text(found?.xml, 'Status') ?? '';

/** Sets the versioning status to 'Enabled' or 'Suspended'. `seen` is the configuration that the page shows, if there is one. */
export const setVersions = (place, status, seen) =>
  update(place, 'versioning', () => element('VersioningConfiguration', [element('Status', status)]), {
    seen,
    textOf: statusOf,
    wanted: status,
  });

export const versions = place =>
  line('Versioning', place.signal, async () => {
    const seen = await read(place, 'versioning'),
      status = statusOf(seen),
      may = place.may('PutBucketVersioning'),
      hasLock = !!(await read(place, 'object-lock').catch(() => undefined));
    const start = ['Turn on', () => setVersions(place, 'Enabled', seen)];
    if (status === 'Enabled') {
      return {
        badge: on(),
        text: `Overwritten and deleted files can be restored.${hasLock ? ' Object Lock requires versioning to stay on.' : ''}`,
        actions: [
          may &&
            !hasLock && [
              'Suspend',
              () =>
                confirm({
                  title: 'Suspend versioning?',
                  look: 'main',
                  text: 'Existing versions are kept, but new uploads will not be versioned. Replacing or deleting such a file, also by a lifecycle rule, cannot be undone.',
                  action: 'Suspend',
                  send: () => setVersions(place, 'Suspended', seen),
                }),
            ],
        ],
      };
    }
    return {
      badge: badge(status ? 'Suspended' : 'Off'),
      actions: [may && start],
      text: status
        ? 'Existing versions are kept, but new uploads are not versioned.'
        : 'Turn on versioning to keep overwritten and deleted files.',
    };
  });

export const encryption = place =>
  line('Encryption', place.signal, async () => {
    const seen = await read(place, 'encryption'),
      xml = seen?.xml,
      kind = text(xml, 'SSEAlgorithm') ?? '',
      key = text(xml, 'KMSMasterKeyID');

    // Preserve the elements that the form does not edit.
    const others = ['BucketKeyEnabled', 'BlockedEncryptionTypes'].flatMap(name => all(xml, name)),
      kept = others.map(node => pretty(node)),
      unblocks =
        text(xml, 'EncryptionType') === 'SSE-C'
          ? ' This also ends the bucket’s block of customer-provided keys (SSE-C).'
          : '';
    const change = () => {
      const name = input({ value: key, placeholder: 'Default key' }),
        named = field('KMS key ID', name, 'A key from encryption.kms.keys in the server’s configuration.'),
        note = h('div', { hidden: !kind }, keptHint(others.map(node => node.tagName)));
      const how = choices(
        'Encryption',
        [
          ['', 'Server default', `Clients can still request encryption for each upload.${unblocks}`],
          ['AES256', 'Server-managed key (SSE-S3)', 'No setup is required.'],
          ['aws:kms', 'Named key (SSE-KMS)', 'Keys are defined in the server’s configuration.'],
        ],
        kind,
        value => {
          named.hidden = value !== 'aws:kms';
          note.hidden = !value;
        },
      );
      named.hidden = kind !== 'aws:kms';
      return ask(
        {
          title: 'Default encryption',
          action: 'Save',
          send: () => {
            const algorithm = how.read(),
              byDefault = element('ApplyServerSideEncryptionByDefault', [
                element('SSEAlgorithm', algorithm),
                element('KMSMasterKeyID', (algorithm === 'aws:kms' && name.value.trim()) || undefined),
              ]);
            return replace(
              place,
              'encryption',
              seen,
              algorithm
                ? element('ServerSideEncryptionConfiguration', [element('Rule', [byDefault, ...kept])])
                : undefined,
            );
          },
        },
        how.element,
        named,
        others.length > 0 && note,
      );
    };
    return {
      badge: kind ? on() : badge('Off'),
      actions: [place.may('PutBucketEncryption') && ['Change', change]],
      text:
        kind === 'AES256'
          ? 'New files are encrypted with a server-managed key.'
          : kind
            ? `New files are encrypted with ${key ? `the KMS key ${key}` : 'the default KMS key'}.`
            : 'New files are encrypted only if the client requests it.',
    };
  });

const modes = {
  GOVERNANCE: 'deleting them earlier requires the bypass permission',
  COMPLIANCE: 'even administrators cannot delete them earlier',
};

export const lock = (place, changed) =>
  line('Object Lock', place.signal, async () => {
    const seen = await read(place, 'object-lock'),
      xml = seen?.xml,
      may = place.may('PutBucketObjectLockConfiguration') || place.may('PutObjectLockConfiguration');
    if (!xml) {
      const enable = async () => {
        const isDone = await confirm({
          title: 'Enable Object Lock?',
          look: 'main',
          action: 'Enable Object Lock',
          text: 'Object Lock protects versions from deletion for a retention period. This also enables versioning. Neither can be disabled later.',
          send: async () => {
            const versioning = await read(place, 'versioning');
            if (statusOf(versioning) !== 'Enabled' && !(await setVersions(place, 'Enabled', versioning))) return false;
            return replace(
              place,
              'object-lock',
              seen,
              element('ObjectLockConfiguration', [element('ObjectLockEnabled', 'Enabled')]),
            );
          },
        });
        if (isDone) changed();
        return isDone;
      };
      return {
        badge: badge('Off'),
        text: 'Object Lock protects versions from deletion for a retention period.',
        actions: [may && ['Turn on', enable]],
      };
    }

    const mode = text(xml, 'Mode'),
      days = text(xml, 'Days'),
      years = text(xml, 'Years'),
      time = mode && (days ? count(+days, 'day') : count(+years, 'year'));
    const change = () => {
      const length = input({ type: 'number', min: 1, step: 1, required: true, value: days ?? years ?? 30 }),
        unit = select(
          [
            ['Days', 'days'],
            ['Years', 'years'],
          ],
          years ? 'Years' : 'Days',
        );
      const until = h('div', { class: 'pair' }, field('Retention period', length), field('Unit', unit));
      const how = choices(
        'Default retention',
        [
          ['', 'None', 'You can still set retention on individual files.'],
          ['GOVERNANCE', 'Governance', 'Users with the bypass permission can delete files early.'],
          ['COMPLIANCE', 'Compliance', 'Files cannot be deleted early, even by an administrator.'],
        ],
        mode ?? '',
        value => {
          until.hidden = length.disabled = !value;
        },
      );
      until.hidden = length.disabled = !mode;
      return ask(
        {
          title: 'Default retention',
          action: 'Save',
          send: async () => {
            const period = count(+length.value, unit.value === 'Days' ? 'day' : 'year');
            const question = {
              title: 'Apply compliance retention?',
              text: `Nobody, not even an administrator, can delete a new file or this bucket for ${period} after its upload. For those files, this cannot be undone.`,
              action: 'Apply',
            };
            if (how.read() === 'COMPLIANCE' && !(await confirm(question))) return false;
            const retention =
              how.read() &&
              element('Rule', [
                element('DefaultRetention', [element('Mode', how.read()), element(unit.value, length.value)]),
              ]);
            return replace(
              place,
              'object-lock',
              seen,
              element('ObjectLockConfiguration', [element('ObjectLockEnabled', 'Enabled'), retention || '']),
            );
          },
        },
        how.element,
        until,
      );
    };
    return {
      badge: on(),
      actions: [may && ['Change', change]],
      text: mode
        ? `New files are protected for ${time}; ${modes[mode]}.`
        : 'No default retention. You can set retention on individual files.',
    };
  });
