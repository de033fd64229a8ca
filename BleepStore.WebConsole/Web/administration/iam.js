// IAM functions shared by the user, group, role and policy pages.
import { jsonText, saveEdit } from '../lib/edits.js';
import { all, text } from '../lib/xml.js';

/** Display names and IAM parameter names for each identity type. */
export const kinds = {
  users: { one: 'user', word: 'User', name: 'UserName' },
  groups: { one: 'group', word: 'Group', name: 'GroupName' },
  roles: { one: 'role', word: 'Role', name: 'RoleName' },
};

/** The attributes of an input for an identity's name. */
export const NAME = {
  required: true,
  maxlength: 64,
  pattern: '[A-Za-z0-9+=,.@_\\-]+',
  title: 'Letters, digits and + = , . @ _ -',
};

const PAGE = 1000;

/** Fetches one page of an IAM list action. `list` is the XML element that contains the members. */
export async function pageOf(iam, action, list, parameters = {}, marker) {
  const xml = await iam(action, { ...parameters, MaxItems: PAGE, ...(marker && { Marker: marker }) });
  return {
    members: [...(all(xml, list)[0]?.children ?? [])],
    next: text(xml, 'IsTruncated') === 'true' ? text(xml, 'Marker') : undefined,
  };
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

/** Returns the formatted policy document in an element of an IAM response. */
export const documentIn = (xml, name) => jsonText(decodeURIComponent(text(xml, name)));

/** Writes an identity's inline policy, or deletes it if `document` is undefined. `seen` is its formatted text, or undefined for a new policy. */
export function saveInlinePolicy(iam, kind, owner, name, seen, document) {
  const who = { [kind.name]: owner },
    policy = { ...who, PolicyName: name };
  const read = async () => {
    const exists = (await listed(iam, `List${kind.word}Policies`, 'PolicyNames', who)).some(
      n => n.textContent.toLowerCase() === name.toLowerCase(),
    );
    return exists ? documentIn(await iam(`Get${kind.word}Policy`, policy), 'PolicyDocument') : undefined;
  };
  const write = current =>
    document
      ? iam(`Put${kind.word}Policy`, { ...policy, PolicyDocument: document })
      : current && iam(`Delete${kind.word}Policy`, policy);
  return saveEdit({ seen, read, write, wanted: jsonText(document) });
}

/** Throws if a policy still has the placeholder of an example. */
export function rejectPlaceholder(document) {
  if (document.includes(':::BUCKET')) throw new Error('Replace BUCKET with the name of a bucket.');
}

/** Resolves to the IAM actions that the user may call on an identity, given as its `kind` and `name`, or else for some new name. */
export const allowedActions = async ({ admin, signal }, identity = {}) =>
  (await admin('GET', '/console/identity-rights', { query: identity, signal })).actions;
