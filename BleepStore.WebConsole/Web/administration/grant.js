// A form that grants common permissions without requiring a policy document.
import keyActions from '../generated/key-actions.js';
import { h } from '../lib/dom.js';
import { field, select } from '../lib/forms.js';
import { policyText } from '../panels/policies.js';
import { savePolicy } from './granted-policies.js';
import { saveInlinePolicy } from './iam.js';

const ALL = '*',
  ADMINISTRATOR = 'arn:aws:iam::aws:policy/AdministratorAccess';
const SERVER_ROLES = {
  view: ['BleepStoreViewer', 'Server viewer: see its status and activity'],
  operate: ['BleepStoreAdministrator', 'Server administrator: also operate disks, nodes and backups'],
};
const deeds = {
  read: [...keyActions.read.listing, ...keyActions.read.files, ...keyActions.read.bucket],
  change: [...keyActions.write.listing, ...keyActions.write.files, ...keyActions.write.bucket],
};

/** Returns the form fields and a function that applies them to a user, group or role. `none` labels the option for no access. */
export async function granting({ s3, session }, none) {
  const buckets = await s3.listBuckets().catch(() => []);
  const deed = select([
    ...(none ? [['', none]] : []),
    ['read', 'Read files'],
    ['change', 'Read, write and delete files'],
    ['admin', 'Full access, including users and settings'],
    ...Object.entries(SERVER_ROLES)
      .filter(([feature]) => session.has(feature))
      .map(([feature, [, label]]) => [feature, label]),
  ]);
  const place = select(
      [[ALL, 'All buckets'], ...buckets.map(b => [b.name, b.name])],
      buckets.length === 1 ? buckets[0].name : ALL,
    ),
    where = field('Bucket', place),
    note = h('p', { class: 'hint' });
  const draw = () => {
    where.hidden = !deeds[deed.value];
    note.hidden = where.hidden || place.value !== ALL;
    note.textContent = `Includes buckets that are created later${deed.value === 'change' ? ', and the permission to create buckets' : ''}.`;
    if (!SERVER_ROLES[deed.value]) return;
    note.hidden = false;
    note.textContent = 'Shows the object names of every account, but gives no access to files, users or secrets.';
  };
  deed.addEventListener('change', draw);
  place.addEventListener('change', draw);
  draw();
  return {
    element: h('div', { class: 'stack' }, field('Access level', deed), where, note),
    async give(iam, kind, name, { isNew = false } = {}) {
      const who = { [kind.name]: name },
        bucket = place.value,
        actions = deeds[deed.value];
      if (deed.value === 'admin') await iam(`Attach${kind.word}Policy`, { ...who, PolicyArn: ADMINISTRATOR });
      if (SERVER_ROLES[deed.value])
        await iam(`Attach${kind.word}Policy`, {
          ...who,
          PolicyArn: `arn:aws:iam::aws:policy/${SERVER_ROLES[deed.value][0]}`,
        });
      if (!actions) return true;
      const document = policyText([
        bucket === ALL
          ? { Effect: 'Allow', Action: ['s3:ListAllMyBuckets', ...actions], Resource: '*' }
          : { Effect: 'Allow', Action: actions, Resource: [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`] },
      ]);
      const policy = `${deed.value}-${bucket === ALL ? 'all' : bucket}`;

      if (isNew) return iam(`Put${kind.word}Policy`, { ...who, PolicyName: policy, PolicyDocument: document });
      try {
        // An earlier grant of the same name may have been edited since.
        return await saveInlinePolicy(iam, kind, name, policy, undefined, document);
      } catch (e) {
        if (e.code !== 'LimitExceeded') throw e;
        // IAM's quota for a user's inline policies holds only two write grants.
        return iam(`Attach${kind.word}Policy`, {
          ...who,
          PolicyArn: await savePolicy(iam, `${name}-${policy}`, document),
        });
      }
    },
  };
}
