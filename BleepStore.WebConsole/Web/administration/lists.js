// The lists of users, groups, roles and policies.
import { ask } from '../lib/dialogs.js';
import { button, h, icon } from '../lib/dom.js';
import { pairsText, saveEdit } from '../lib/edits.js';
import { check, field, input } from '../lib/forms.js';
import { day } from '../lib/format.js';
import { Grid } from '../lib/grid.js';
import { attempt, say } from '../lib/notices.js';
import { href } from '../lib/router.js';
import { text } from '../lib/xml.js';
import { edit } from '../panels/editor.js';
import { entries, facts, group, line, panels } from '../panels/panels.js';
import { explainPolicy, identityExamples, policySummary, policyText, summaryLimits } from '../panels/policies.js';
import { askToDelete } from './deletion.js';
import { granting } from './grant.js';
import { keys, newKey } from './identity.js';
import { allowedActions, documentIn, kinds, listed, NAME, pageOf, rejectPlaceholder } from './iam.js';
import { stateBadge } from './state.js';
import * as userSummary from './user-summary.js';

const to = part => href('users/*part', { part });

const about = {
  users: {
    action: 'ListUsers',
    list: 'Users',
    picture: 'user',
    none: 'No users yet',
    hint: 'Create a user for each person or application.',
    button: 'New user',
  },
  groups: {
    action: 'ListGroups',
    list: 'Groups',
    picture: 'users',
    none: 'No groups yet',
    hint: 'Members inherit a group’s policies.',
    button: 'New group',
  },
  roles: {
    action: 'ListRoles',
    list: 'Roles',
    picture: 'key',
    none: 'No roles yet',
    hint: 'Users and applications assume a role to get temporary permissions.',
    button: 'New role',
  },
  policies: {
    action: 'ListPolicies',
    list: 'Policies',
    picture: 'shield',
    none: 'No policies yet',
    hint: 'Define permissions once and attach them to users, groups or roles.',
    button: 'New policy',
  },
};

const OWN_KEYS = policyText([
  {
    Effect: 'Allow',
    Action: [
      'iam:CreateAccessKey',
      'iam:ListAccessKeys',
      'iam:UpdateAccessKey',
      'iam:DeleteAccessKey',
      'iam:GetAccessKeyLastUsed',
    ],
    Resource: 'arn:aws:iam::*:user/${aws:username}',
  },
]);

/** Creates a user with permissions and an access key. */
async function createUser({ iam, s3, session }) {
  const name = input({ ...NAME, autofocus: true }),
    ownKeys = h('input', {}),
    rights = await granting({ s3, session }, 'No access');
  const made = await ask(
    { title: 'New user', action: 'Create user', send: () => iam('CreateUser', { UserName: name.value }) },
    field('Name', name, 'For example, ann.'),
    rights.element,
    check('Can manage their own keys', ownKeys, 'For a person. An application does not need this.'),
  );
  if (!made) return;
  try {
    await rights.give(iam, kinds.users, name.value, { isNew: true });
    if (ownKeys.checked)
      await iam('PutUserPolicy', { UserName: name.value, PolicyName: 'own-keys', PolicyDocument: OWN_KEYS });
    await newKey(iam, name.value);
  } finally {
    location.hash = to(`users/${name.value}`);
  }
}

function create({ iam, session }, place, grid) {
  if (place === 'policies') {
    const name = input({ ...NAME, maxlength: 128 });
    return edit({
      title: 'New policy',
      label: 'Policy',
      text: identityExamples()[0][1],
      examples: identityExamples(),
      check: explainPolicy,
      above: field('Name', name),
      send: async value => {
        rejectPlaceholder(value);
        await iam('CreatePolicy', { PolicyName: name.value, PolicyDocument: value });
        say(`${name.value} created`);
        grid.reload();
      },
    });
  }
  const kind = kinds[place],
    name = input({ ...NAME, autofocus: true });
  const trust =
    place === 'roles' &&
    policyText([
      { Effect: 'Allow', Principal: { AWS: `arn:aws:iam::${session.account}:root` }, Action: 'sts:AssumeRole' },
    ]);
  return ask(
    {
      title: about[place].button,
      action: `Create ${kind.one}`,
      text: place === 'roles' ? 'Users in this account can assume the role if their policies allow it.' : undefined,
      send: async () => {
        await iam(`Create${kind.word}`, { [kind.name]: name.value, ...(trust && { AssumeRolePolicyDocument: trust }) });
        location.hash = to(`${place}/${name.value}`);
        return true;
      },
    },
    field('Name', name),
  );
}

/** Returns the list and its create button. */
export async function list(context, place) {
  const { iam, signal } = context,
    may = (await allowedActions(context)).includes(`Create${kinds[place]?.word ?? 'Policy'}`),
    { action, list: members, picture, none, hint, button: label } = about[place],
    isPolicy = place === 'policies',
    summary = place === 'users' ? userSummary : undefined;
  const make = attempt(() => (place === 'users' ? createUser(context) : create(context, place, grid))),
    add = may && button(label, make, { look: 'main', icon: 'plus' }),
    part = row => `${place}/${isPolicy ? row.arn : row.name}`;
  const search = h('input', { type: 'search', placeholder: `Find ${place}`, 'aria-label': `Find ${place}` });
  const grid = new Grid(
    {
      label: members,
      selects: false,
      look: summary ? 'users' : 'people',
      details: summary?.details(iam),
      columns: [
        { title: 'Name', look: 'name' },
        ...(summary?.columns ?? []),
        { title: isPolicy ? 'Used by' : 'Created', look: summary ? 'wide widest soft' : 'wide soft' },
      ],
      load: async marker => {
        const wanted = search.value.trim().toLowerCase(),
          page = wanted
            ? { members: await listed(iam, action, members) }
            : await pageOf(iam, action, members, {}, marker),
          isWanted = m =>
            text(m, isPolicy ? 'PolicyName' : kinds[place].name)
              .toLowerCase()
              .includes(wanted);
        return {
          next: page.next,
          rows: page.members.filter(isWanted).map(m => ({
            member: m,
            name: text(m, isPolicy ? 'PolicyName' : kinds[place].name),
            arn: text(m, 'Arn'),
            created: text(m, 'CreateDate'),
            uses: text(m, 'AttachmentCount'),
          })),
        };
      },
      name: row => row.name,
      open: row => {
        location.hash = to(part(row));
      },
      row: row => ({
        cells: [
          h('a', { href: to(part(row)) }, icon(picture), h('span', {}, row.name), stateBadge(row.member)),
          ...(summary?.cells(row) ?? []),
          isPolicy ? row.uses : day(row.created),
        ],
      }),
      empty: () =>
        search.value.trim()
          ? [icon('search'), h('h2', {}, 'Nothing found')]
          : [
              icon(picture),
              h('h2', {}, none),
              h('p', {}, hint),
              may && h('div', { class: 'buttons' }, button(label, make, { look: 'main', icon: 'plus' })),
            ],
    },
    signal,
  );
  search.addEventListener('input', () => grid.reload());
  const toolbar = h('div', { class: 'toolbar' }, h('div', { class: 'search' }, icon('search'), search));
  return { add, toolbar, element: grid.element };
}

const MAX_POLICY_VERSIONS = 5;

/** Lists the IDs of a policy's versions other than the default, newest first. */
const otherVersions = async (iam, arn) =>
  (await listed(iam, 'ListPolicyVersions', 'Versions', { PolicyArn: arn }))
    .filter(v => text(v, 'IsDefaultVersion') !== 'true')
    .map(v => text(v, 'VersionId'));

/** Shows a managed policy's default version. Saving a change creates a new default version. */
const permissions = ({ iam, signal }, arn, may) =>
  line('Permissions', signal, async () => {
    const read = async () => {
      const xml = await iam('GetPolicy', { PolicyArn: arn }),
        version = await iam('GetPolicyVersion', { PolicyArn: arn, VersionId: text(xml, 'DefaultVersionId') });
      return { xml, document: documentIn(version, 'Document') };
    };
    const seen = await read(),
      { xml, document } = seen;
    const change = async () => {
      const others = await otherVersions(iam, arn);
      let oldest = others.length + 1 >= MAX_POLICY_VERSIONS && others.at(-1);
      return edit({
        title: `Policy ${text(xml, 'PolicyName')}`,
        label: 'Policy',
        text: document,
        check: explainPolicy,
        above: oldest
          ? h(
              'p',
              {},
              `A policy keeps up to ${MAX_POLICY_VERSIONS} versions. Saving deletes the oldest version, ${oldest}.`,
            )
          : undefined,
        send: value => {
          const save = () => iam('CreatePolicyVersion', { PolicyArn: arn, PolicyDocument: value, SetAsDefault: true });
          // Try to save first, so that an invalid document does not cost a version.
          const write = () =>
            save().catch(async e => {
              if (!oldest || e.detail?.('Limit') !== 'VersionsPerPolicy') throw e;
              await iam('DeletePolicyVersion', { PolicyArn: arn, VersionId: oldest });
              oldest = false;
              await save();
            });
          return saveEdit({ seen, read, textOf: policy => policy.document, write });
        },
      });
    };
    return {
      text: text(xml, 'Description'),
      actions: [may && ['Change', change]],
      more: [
        policySummary(document),
        summaryLimits(),
        h('details', {}, h('summary', {}, 'Policy document'), h('pre', {}, document)),
      ],
    };
  });

/** Lists the identities that a policy is attached to, as [place, name]. */
async function holdersOf(iam, arn) {
  const list = async ([place, { word, name }]) =>
    (await listed(iam, 'ListEntitiesForPolicy', `Policy${word}s`, { PolicyArn: arn, EntityFilter: word })).map(m => [
      place,
      text(m, name),
    ]);
  return (await Promise.all(Object.entries(kinds).map(list))).flat();
}

/** Renders the details page for a managed policy. */
export async function managedPolicy(context, arn) {
  const { iam, signal } = context;
  const holders = await holdersOf(iam, arn),
    policy = { kind: 'policy', name: arn.split('/').pop() },
    actions = arn.startsWith('arn:aws:iam::aws:') ? [] : await allowedActions(context, policy);
  const remove = async () => {
    const isGone = await askToDelete(context, {
      ...policy,
      title: 'Delete this policy?',
      text: holders.length ? 'It will be detached from all users, groups and roles.' : 'This cannot be undone.',
      around: write =>
        saveEdit({
          seen: holders,
          read: () => holdersOf(iam, arn),
          textOf: all => `Attached to:\n${pairsText(all)}`,
          write,
        }),
    });
    if (isGone) {
      say('Policy deleted');
      location.hash = to('policies');
    }
  };
  return panels(
    group('Summary', permissions({ iam, signal }, arn, actions.includes('CreatePolicyVersion'))),
    group(
      'Attached to',
      line('Users, groups and roles', signal, () => ({
        text: holders.length ? undefined : 'Not attached. Open a user, group or role to attach this policy.',
        more:
          holders.length > 0 &&
          entries(
            holders.map(([place, name]) => ({
              title: h('a', { href: to(`${place}/${name}`) }, name),
              text: kinds[place].one,
            })),
          ),
      })),
    ),
    actions.includes('DeletePolicy') &&
      group(
        'Danger zone',
        line('Delete this policy', signal, () => ({
          text: 'Deletes the policy and all of its versions.',
          actions: [['Delete', remove, { look: 'danger' }]],
        })),
      ),
  );
}

/** Renders the signed-in user's details. */
export const self = context =>
  panels(
    group(
      'You',
      facts([
        ['Name', context.session.name],
        ['Account', context.session.account],
        ['ARN', h('code', {}, context.session.arn)],
      ]),
    ),
    !context.session.arn.includes(':assumed-role/') && group('Credentials', keys(context, undefined, true)),
  );
