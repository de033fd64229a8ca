// The details page for a user, group or role.
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { saveEdit } from '../lib/edits.js';
import { field, input, select } from '../lib/forms.js';
import { date } from '../lib/format.js';
import { say } from '../lib/notices.js';
import { href } from '../lib/router.js';
import { text } from '../lib/xml.js';
import { findDeleted } from '../panels/deleted-principals.js';
import { edit } from '../panels/editor.js';
import { badge, entries, group, line, panels } from '../panels/panels.js';
import { explainPolicy, identityExamples, policySummary, policyText, summaryLimits } from '../panels/policies.js';
import { showSecret } from '../panels/secret.js';
import { askToDelete } from './deletion.js';
import { granting } from './grant.js';
import { discardPolicy } from './granted-policies.js';
import { allowedActions, documentIn, kinds, listed, rejectPlaceholder, saveInlinePolicy } from './iam.js';
import { policyCheck } from './policy-check.js';
import { isExpired, isInDirectory, readIdentity, stateBadge, status } from './state.js';

const done = request => request.then(() => true);

/** Creates an access key and shows its secret. `user` defaults to the signed-in user. */
export const newKey = async (iam, user) => showKey(await createKey(iam, user), user);

const createKey = (iam, user, options) =>
  iam('CreateAccessKey', { ...(user !== undefined && { UserName: user }), ...options }).catch(e => {
    throw e.code === 'LimitExceeded' ? new Error('The limit of access keys is reached. Delete a key first.') : e;
  });

/** Returns the fields for a key's label and expiry, and `read`, which returns them as IAM parameters. */
export function keyOptions(daysHint) {
  const label = input({ maxlength: 128 }),
    days = input({ type: 'number', min: 1, max: 3650 });
  return {
    fields: [field('Label', label, 'Optional. What the key is for.'), field('Days until it expires', days, daysHint)],
    read: () => ({
      ...(label.value.trim() && { Label: label.value.trim() }),
      ...(days.value && { DurationSeconds: days.value * 86400 }),
    }),
  };
}

async function askNewKey(iam, user) {
  const { fields, read } = keyOptions('Leave this empty for a key that does not expire.'),
    xml = await ask(
      { title: 'New access key', action: 'Create key', send: () => createKey(iam, user, read()) },
      ...fields,
    );
  return xml && showKey(xml, user);
}

/** Returns a sentence about a key's last use, or undefined if that is unknown. */
export function describeUse(xml) {
  const [last, since] = ['LastUsedDate', 'UnusedSince'].map(name => text(xml, name));
  return last ? `Last used ${date(last)}` : since && `Not used since ${date(since)}`;
}

const lastUseOf = (iam, key) =>
  iam('GetAccessKeyLastUsed', { AccessKeyId: text(key, 'AccessKeyId') }).then(describeUse, () => undefined);

function showKey(xml, user) {
  return showSecret(
    user === undefined ? 'Your new access key' : `New access key for ${user}`,
    text(xml, 'AccessKeyId'),
    text(xml, 'SecretAccessKey'),
  );
}

export const keyBadge = key =>
  isExpired(key) ? badge('Expired', 'bad') : text(key, 'Status') !== 'Active' && badge('Off', 'bad');

export function describeKey(key) {
  const [label, role, expiry] = ['Label', 'RoleName', 'Expiration'].map(name => text(key, name));
  return [
    label,
    `Created ${date(text(key, 'CreateDate'))}${expiry ? `, ${isExpired(key) ? 'expired' : 'expires'} ${date(expiry)}` : ''}`,
    role && `Acts as the role ${role}`,
  ];
}

/** Lists a user's access keys. `user` defaults to the signed-in user. */
export const keys = ({ iam, session, signal }, user, may) =>
  line('Access keys', signal, async changed => {
    const who = user === undefined ? {} : { UserName: user },
      found = await listed(iam, 'ListAccessKeys', 'AccessKeyMetadata', who),
      uses = await Promise.all(found.map(key => lastUseOf(iam, key)));
    return {
      text: found.length ? 'Access keys are used to sign in and to sign API requests.' : 'No access keys.',
      actions: [may && ['New key', () => askNewKey(iam, user), { icon: 'plus' }]],
      more:
        found.length > 0 &&
        entries(
          found.map((key, i) => {
            const id = text(key, 'AccessKeyId'),
              isOn = text(key, 'Status') === 'Active',
              isOwn = id === session.accessKey,
              about = { ...who, AccessKeyId: id };
            return {
              title: h('code', {}, id),
              badge: keyBadge(key) || (isOwn && badge('Current session')),
              text: [...describeKey(key), uses[i]],
              actions:
                may && !isOwn
                  ? [
                      [
                        isOn ? 'Turn off' : 'Turn on',
                        isOn ? 'lock' : 'check',
                        () => done(iam('UpdateAccessKey', { ...about, Status: isOn ? 'Inactive' : 'Active' })),
                      ],
                      [
                        'Delete',
                        'trash',
                        () =>
                          confirm({
                            title: 'Delete this key?',
                            text: `Requests signed with ${id} will be rejected.`,
                            action: 'Delete',
                            send: () => done(iam('DeleteAccessKey', about)),
                          }),
                      ],
                    ]
                  : [],
            };
          }),
          changed,
        ),
    };
  });

const groupsOf = ({ iam, signal }, user, may) =>
  line('Groups', signal, async changed => {
    const joined = await listed(iam, 'ListGroupsForUser', 'Groups', { UserName: user }),
      mine = joined.map(g => text(g, 'GroupName'));
    const join = async () => {
      const others = (await listed(iam, 'ListGroups', 'Groups'))
        .filter(g => !isInDirectory(g))
        .map(g => text(g, 'GroupName'))
        .filter(n => !mine.includes(n));
      if (!others.length) throw new Error('No groups are available. Create one on the Groups tab.');
      const choice = select(
        others.map(n => [n, n]),
        others[0],
      );
      return ask(
        {
          title: `Add ${user} to a group`,
          action: 'Add',
          send: () => done(iam('AddUserToGroup', { UserName: user, GroupName: choice.value })),
        },
        field('Group', choice),
      );
    };
    return {
      text: mine.length ? undefined : 'None. Members inherit a group’s policies.',
      actions: [may && ['Add', join]],
      more:
        mine.length > 0 &&
        entries(
          mine.map((name, i) => ({
            badge: stateBadge(joined[i]),
            text: isInDirectory(joined[i]) && 'The directory controls this membership.',
            title: h('a', { href: href('users/*part', { part: `groups/${name}` }) }, name),
            actions:
              may && !isInDirectory(joined[i])
                ? [['Leave', 'close', () => done(iam('RemoveUserFromGroup', { UserName: user, GroupName: name }))]]
                : [],
          })),
          changed,
        ),
    };
  });

const members = ({ iam, signal }, name, may) =>
  line('Members', signal, async changed => {
    const found = (await listed(iam, 'GetGroup', 'Users', { GroupName: name })).map(u => text(u, 'UserName'));
    const add = async () => {
      const others = (await listed(iam, 'ListUsers', 'Users'))
        .map(u => text(u, 'UserName'))
        .filter(n => !found.includes(n));
      if (!others.length) throw new Error('No users are available. Create one on the Users tab.');
      const choice = select(
        others.map(n => [n, n]),
        others[0],
      );
      return ask(
        {
          title: `Add a user to ${name}`,
          action: 'Add',
          send: () => done(iam('AddUserToGroup', { UserName: choice.value, GroupName: name })),
        },
        field('User', choice),
      );
    };
    return {
      text: found.length ? undefined : 'No members.',
      actions: [may && ['Add', add]],
      more:
        found.length > 0 &&
        entries(
          found.map(user => ({
            title: h('a', { href: href('users/*part', { part: `users/${user}` }) }, user),
            actions: may
              ? [['Remove', 'close', () => done(iam('RemoveUserFromGroup', { UserName: user, GroupName: name }))]]
              : [],
          })),
          changed,
        ),
    };
  });

/** Lists the attached managed policies and inline policies. */
const policies = ({ iam, s3, session, signal }, kind, name, may) =>
  line('Permissions', signal, async changed => {
    const { word } = kind,
      who = { [kind.name]: name };
    const [attached, own] = await Promise.all([
      listed(iam, `ListAttached${word}Policies`, 'AttachedPolicies', who),
      listed(iam, `List${word}Policies`, 'PolicyNames', who),
    ]);
    const documents = await Promise.all(
      own.map(async n =>
        documentIn(await iam(`Get${word}Policy`, { ...who, PolicyName: n.textContent }), 'PolicyDocument'),
      ),
    );
    const write = (old, document) => {
      const title = field(
        'Name',
        h('input', { value: old ?? 'files', required: true, readonly: !!old, autocomplete: 'off' }),
      );
      return edit({
        title: old ? `Policy ${old} for ${name}` : `New policy for ${name}`,
        label: 'Policy',
        text: document ?? identityExamples()[0][1],
        examples: identityExamples(),
        check: explainPolicy,
        above: title,
        send: value => {
          rejectPlaceholder(value);
          return saveInlinePolicy(iam, kind, name, title.querySelector('input').value, document, value);
        },
      });
    };
    const grant = async () => {
      const rights = await granting({ s3, session });
      return ask(
        { title: `Grant permissions to ${name}`, action: 'Grant', send: () => rights.give(iam, kind, name) },
        rights.element,
      );
    };
    const detach = async arn => {
      await iam(`Detach${word}Policy`, { ...who, PolicyArn: arn });
      await discardPolicy(iam, arn);
      return true;
    };
    const attach = async () => {
      const arns = attached.map(p => text(p, 'PolicyArn')),
        all = (await listed(iam, 'ListPolicies', 'Policies'))
          .map(p => [text(p, 'Arn'), text(p, 'PolicyName')])
          .filter(([arn]) => !arns.includes(arn));
      const choice = select([['', 'Choose a policy'], ...all], '', { required: true });
      return ask(
        {
          title: `Attach a policy to ${name}`,
          action: 'Attach',
          send: () => done(iam(`Attach${word}Policy`, { ...who, PolicyArn: choice.value })),
        },
        field('Policy', choice, 'Create managed policies on the Policies tab.'),
      );
    };
    return {
      text:
        attached.length + own.length
          ? own.length > 0 && summaryLimits()
          : kind.word === 'User'
            ? 'No policies are attached directly.'
            : 'None yet.',
      actions: [may && ['Grant permissions', grant]],
      others: may
        ? [
            ['Attach policy', 'shield', attach],
            ['Create inline policy', 'edit', () => write()],
          ]
        : [],
      more:
        attached.length + own.length > 0 &&
        entries(
          [
            ...attached.map(p => ({
              title: h(
                'a',
                { href: href('users/*part', { part: `policies/${text(p, 'PolicyArn')}` }) },
                text(p, 'PolicyName'),
              ),
              text: 'Managed policy',
              actions: may
                ? [
                    [
                      'Detach',
                      'close',
                      () =>
                        confirm({
                          title: `Detach ${text(p, 'PolicyName')} from ${name}?`,
                          text: 'What the policy allows or denies stops applying, also to you if you depend on it.',
                          action: 'Detach',
                          send: () => detach(text(p, 'PolicyArn')),
                        }),
                    ],
                  ]
                : [],
            })),
            ...own.map((p, i) => ({
              title: p.textContent,
              text: policySummary(documents[i]),
              actions: may
                ? [
                    ['Change', 'edit', () => write(p.textContent, documents[i])],
                    [
                      'Remove',
                      'trash',
                      () =>
                        confirm({
                          title: `Delete the policy ${p.textContent}?`,
                          text: 'Its text is not kept.',
                          action: 'Delete',
                          send: () => saveInlinePolicy(iam, kind, name, p.textContent, documents[i]),
                        }),
                    ],
                  ]
                : [],
            })),
          ],
          changed,
        ),
    };
  });

// A trust policy cannot be empty.
const TRUST_NOBODY = policyText([{ Effect: 'Deny', Principal: { AWS: '*' }, Action: 'sts:AssumeRole' }]);

const trust = ({ iam, signal }, name, may) =>
  line('Trust policy', signal, async () => {
    const read = async () => documentIn(await iam('GetRole', { RoleName: name }), 'AssumeRolePolicyDocument'),
      document = await read(),
      deleted = findDeleted(document);
    const change = draft =>
      edit({
        title: `Trust policy for ${name}`,
        label: 'Policy',
        text: draft,
        check: value => explainPolicy(value, { trust: true }),
        send: value =>
          saveEdit({
            seen: document,
            read,
            write: () => iam('UpdateAssumeRolePolicy', { RoleName: name, PolicyDocument: value }),
          }),
      });
    return {
      more: [
        policySummary(document, { trust: true, warnings: deleted ? [deleted.warning] : [] }),
        summaryLimits('A caller may also need permission in its own policies.'),
      ],
      actions: [
        may && ['Change', () => change(document)],
        may && deleted && ['Remove deleted principals', () => change(deleted.rest ?? TRUST_NOBODY)],
      ],
    };
  });

export async function identityPage(page, place, name) {
  const { admin, session, signal } = page,
    kind = kinds[place],
    isSelf = place === 'users' && session.arn.endsWith(`user/${name}`),
    check = place === 'users' && session.has('server') && policyCheck(page, name);
  // Any change can outdate the result of the check.
  const changing =
    (call, isChange) =>
    (first, ...rest) => {
      if (check && isChange(first)) check.draw();
      return call(first, ...rest);
    };
  const context = {
    ...page,
    iam: changing(page.iam, action => !/^(Get|List)/.test(action)),
    admin: changing(admin, method => method !== 'GET'),
  };
  const identity = await readIdentity(page.iam, kind, name),
    actions = await allowedActions(page, { kind: kind.one, name }),
    may = pattern => actions.some(action => pattern.test(action)),
    mayJoin = place === 'users' && (await allowedActions(page)).includes('AddUserToGroup');
  const gone = () => {
    say(`${name} deleted`);
    location.hash = href('users/*part', { part: place === 'users' ? '' : place });
    return false;
  };
  return panels(
    group('Summary', status(context, kind, name)),
    place === 'users' && group('Credentials', keys(context, name, may(/^(Create|Update|Delete)AccessKey$/))),
    group(
      'Access',
      policies(context, kind, name, may(/^(Put|Attach|Detach|Delete).+Policy$/)),
      place === 'users' && groupsOf(context, name, mayJoin),
      check,
      place === 'groups' &&
        members(context, name, !isInDirectory(identity) && may(/^(AddUserTo|RemoveUserFrom)Group$/)),
      place === 'roles' && trust(context, name, may(/^UpdateAssumeRolePolicy$/)),
    ),
    may(/^Delete(User|Group|Role)$/) &&
      !isSelf &&
      group(
        'Danger zone',
        line(`Delete this ${kind.one}`, signal, () => ({
          text:
            place === 'users'
              ? 'The user’s access keys are deleted too. Files are not affected.'
              : place === 'groups'
                ? 'Members lose the group’s permissions but are not deleted.'
                : 'The role’s sessions end immediately.',
          actions: [
            [
              'Delete',
              async () =>
                (await askToDelete(context, {
                  kind: kind.one,
                  name,
                  title: `Delete ${name}?`,
                  text: 'This cannot be undone.',
                })) && gone(),
              { look: 'danger' },
            ],
          ],
        })),
      ),
  );
}
