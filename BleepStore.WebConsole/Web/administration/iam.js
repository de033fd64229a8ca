// IAM functions shared by the user, group, role and policy pages.
import { all, text } from '../lib/xml.js';

/** Display names and IAM parameter names for each identity type. */
export const kinds = {
  users: { one: 'user', word: 'User', name: 'UserName' },
  groups: { one: 'group', word: 'Group', name: 'GroupName' },
  roles: { one: 'role', word: 'Role', name: 'RoleName' },
};

const PAGE = 1000;

/** Fetches one page of an IAM list action. `list` is the XML element that contains the members. */
export async function pageOf(iam, action, list, parameters = {}, marker) {
  const xml = await iam(action, { ...parameters, MaxItems: PAGE, ...(marker && { Marker: marker }) });
  return { members: [...(all(xml, list)[0]?.children ?? [])], next: text(xml, 'IsTruncated') === 'true' ? text(xml, 'Marker') : undefined };
}

/** Fetches all pages of an IAM list action. */
export async function listed(iam, action, list, parameters) {
  const found = [];
  for (let marker; ;) {
    const page = await pageOf(iam, action, list, parameters, marker);
    found.push(...page.members);
    marker = page.next;
    if (!marker) return found;
  }
}

const rights = new WeakMap();

/** Tests for write access with an empty CreateUser request. IAM checks permissions before it validates parameters. */
export async function mayChange({ session, iam }) {
  if (session.arn.endsWith(':root')) return true;
  if (!rights.has(session))
    rights.set(
      session,
      iam('CreateUser', {}).then(
        () => true,
        e => e.status !== 403,
      ),
    );
  return rights.get(session);
}
