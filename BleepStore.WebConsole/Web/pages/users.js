// The IAM page: users, groups, roles, policies and accounts.
import { accounts } from '../administration/accounts.js';
import { directory } from '../administration/directory.js';
import { identityPage } from '../administration/identity.js';
import { kinds } from '../administration/iam.js';
import { withKey } from '../administration/key.js';
import { list, managedPolicy, self } from '../administration/lists.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { declaredIdentity } from '../panels/declared.js';
import { parts } from '../panels/panels.js';

const labels = {
  users: 'Users',
  groups: 'Groups',
  roles: 'Roles',
  policies: 'Policies',
  directory: 'Directory',
  accounts: 'Accounts',
  you: 'You',
};
const to = part => href('users/*part', { part: part === 'users' ? '' : part });
const split = part => {
  const [place, ...rest] = (part || 'users').split('/');
  return [Object.hasOwn(labels, place) ? place : 'users', rest.join('/')];
};

export const page = {
  route: 'users/*part',
  title: ({ part }) => {
    const [place, name] = split(part);
    return name.split('/').pop() || labels[place];
  },
  menu: { order: 40, icon: 'users', label: 'Users' },
  needs: 'identities',

  render: context => withKey(context, () => view(context)),
};

async function view(context) {
  const [place, name] = split(context.params.part);
  if (name && (place === 'policies' || Object.hasOwn(kinds, place))) {
    const found = place === 'policies' ? await managedPolicy(context, name) : await identityPage(context, place, name);
    const title = name.split('/').pop(),
      mark =
        !name.startsWith('arn:aws:iam::aws:') &&
        (await declaredIdentity(context, kinds[place]?.one ?? 'policy', title));
    return [heading({ crumbs: [[labels[place], to(place)], [title]] }), mark, found];
  }
  /** @type {Options} */
  const { add, toolbar, element } =
    place === 'accounts'
      ? accounts(context)
      : place === 'directory'
        ? directory(context)
        : place === 'you'
          ? { element: self(context) }
          : await list(context, place);
  const links = Object.keys(labels).filter(
    p =>
      (p !== 'accounts' && p !== 'directory') ||
      (context.session.has('server') && (p === 'accounts' || context.settings.ldapSeconds)),
  );
  return [
    heading({ crumbs: [[labels[place]]], actions: [add] }),
    parts(
      'IAM sections',
      links.map(p => [labels[p], to(p), p === place]),
    ),
    toolbar,
    element,
  ];
}
