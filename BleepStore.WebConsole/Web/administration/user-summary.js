// The groups, policies and access keys in the user list. IAM authorizes each lookup, so a column stays empty if the user may not read it.
import { h } from '../lib/dom.js';
import { count, number } from '../lib/format.js';
import { detail } from '../lib/grid.js';
import { text } from '../lib/xml.js';
import { listed } from './iam.js';
import { isExpired, stateBadge } from './state.js';

const MAX_NAMES = 2;

export const columns = [
  { title: 'Groups', look: 'wide', isDetail: true },
  { title: 'Policies', look: 'wide', isDetail: true },
  { title: 'Access keys', isDetail: true },
];

/** The `details` option of the grid. */
export const details = iam => ({
  batchSize: 4,
  load: users => Promise.all(users.map(user => summarize(iam, user))),
});

async function summarize(iam, { name, member }) {
  // The user may have been deleted since the list was loaded.
  const read = (action, list, map) =>
    listed(iam, action, list, { UserName: name }).then(
      all => all.map(map),
      e => {
        if (e.status !== 403 && e.status !== 404) throw e;
        return undefined;
      },
    );
  const [joined, attached, inline, keys] = await Promise.all([
    read('ListGroupsForUser', 'Groups', group => group),
    read('ListAttachedUserPolicies', 'AttachedPolicies', policy => text(policy, 'PolicyName')),
    read('ListUserPolicies', 'PolicyNames', policy => policy.textContent),
    read('ListAccessKeys', 'AccessKeyMetadata', key => ({
      id: text(key, 'AccessKeyId'),
      isActive: text(key, 'Status') === 'Active' && !isExpired(key),
    })),
  ]);
  const isBlocked = stateBadge(member) || joined?.some(group => text(group, 'Status') === 'Disabled');
  return {
    groups: joined?.map(group => text(group, 'GroupName')),
    policies: attached && inline && [...attached, ...inline],
    keys: keys?.map(key => ({ ...key, isActive: key.isActive && !isBlocked })),
  };
}

const none = () => h('span', { class: 'soft' }, 'None');

const names = all =>
  all.length === 0
    ? none()
    : h(
        'div',
        { class: 'chips', title: all.join(', ') },
        all.slice(0, MAX_NAMES).map(name => h('span', { class: 'badge' }, name)),
        all.length > MAX_NAMES && h('small', { class: 'soft' }, `+${number(all.length - MAX_NAMES)}`),
      );

function keys(all) {
  const off = all.filter(key => !key.isActive).length;
  return all.length === 0
    ? none()
    : h(
        'span',
        { title: all.map(key => key.id).join(', ') },
        off < all.length && count(all.length - off, 'active', 'active'),
        off > 0 && h('span', { class: 'soft' }, `${off < all.length ? ', ' : ''}${number(off)} off`),
      );
}

export const cells = user => [
  detail(user, 'groups', names),
  detail(user, 'policies', names),
  detail(user, 'keys', keys),
];
