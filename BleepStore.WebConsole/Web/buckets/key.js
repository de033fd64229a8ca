// Creates a user and an access key that are limited to one bucket.
import { NAME } from '../administration/iam.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { date } from '../lib/format.js';
import { field, input, select } from '../lib/forms.js';
import { clock } from '../lib/sign.js';
import { text } from '../lib/xml.js';
import { bucketStatements, policyText } from '../panels/policies.js';
import { showSecret } from '../panels/secret.js';
import { clientCode, codeBox, copyable } from './examples.js';
import { credentials } from './snippets.js';

/** Returns the form fields, and `read`, which returns the choice or undefined for no key. */
export function keyFields(isOptional) {
  const access = select([
    ...(isOptional ? [['', 'No key']] : []),
    ['read', 'Read files'],
    ['write', 'Read, write and delete files'],
    ['owner', 'Own the bucket: also set lifecycle rules, CORS and tags'],
  ]);
  const folder = input({
    placeholder: 'All files',
    pattern: '[^\\/].*',
    title: 'A folder such as uploads/, without a leading slash',
  });
  const days = input({ type: 'number', min: 1, max: 36500, step: 1, placeholder: 'Never' });
  const name = input({ ...NAME, required: false, placeholder: 'photo-uploader' });
  const warning = h('p', { class: 'hint' }, 'Lifecycle rules can delete files and their versions for good.');
  const limits = h(
    'div',
    { class: 'stack' },
    field('Key name', name, 'Optional. The key is listed under this name on the Users page and in logs.'),
    h('div', { class: 'pair' }, field('Limit to folder', folder), field('Expires after (days)', days)),
  );
  const draw = () => {
    limits.hidden = name.disabled = folder.disabled = days.disabled = !access.value;
    warning.hidden = access.value !== 'owner';
    folder.disabled ||= !warning.hidden;
  };
  access.addEventListener('change', draw);
  draw();
  return {
    element: h(
      'div',
      { class: 'stack' },
      field('Key for an application', access, 'The key belongs to a new user who can reach only this bucket.'),
      warning,
      limits,
    ),
    read: () =>
      access.value && {
        name: name.value,
        writes: access.value !== 'read',
        owns: access.value === 'owner',
        prefix: folder.disabled ? '' : folder.value.replace(/(^|\/)\*+$/, '$1').replace(/[^/]$/, '$&/'),
        expires: days.value ? new Date(+clock.now() + days.value * 86_400_000) : undefined,
      },
  };
}

/** Throws if a user already has the name that was chosen for a key. */
export async function requireFreeName({ iam }, name) {
  if (
    name &&
    (await iam('GetUser', { UserName: name }).then(
      () => true,
      () => false,
    ))
  )
    throw new Error(`A user named ${name} already exists. Choose another key name.`);
}

/** Creates the user and its key. Removes the user again if a step fails. */
export async function createKey({ iam }, bucket, choice) {
  const access = (choice.owns && 'owner') || (choice.writes ? 'write' : 'read'),
    suffix = [...crypto.getRandomValues(new Uint8Array(3))].map(n => n.toString(16).padStart(2, '0')).join('');
  const user = { UserName: choice.name || `${bucket.slice(0, 48)}-${access}-${suffix}` },
    policy = { ...user, PolicyName: `bucket-${access}` };
  await iam('CreateUser', user);
  try {
    await iam('PutUserPolicy', { ...policy, PolicyDocument: policyText(bucketStatements(bucket, choice)) });
    const xml = await iam('CreateAccessKey', user);
    return {
      ...choice,
      user: user.UserName,
      accessKey: text(xml, 'AccessKeyId'),
      secret: text(xml, 'SecretAccessKey'),
    };
  } catch (e) {
    await iam('DeleteUserPolicy', policy).catch(() => {});
    await iam('DeleteUser', user).catch(() => {});
    throw e;
  }
}

export const showKey = (
  { settings: { s3: suggested, region } },
  bucket,
  { user, accessKey, secret, writes, prefix, expires },
  endpoint = suggested,
) =>
  showSecret(`New access key for ${bucket}`, accessKey, secret, [
    h(
      'p',
      { class: 'soft' },
      `The user ${user} can ${writes ? 'read, write and delete' : 'read'} ${bucket}/${prefix}${expires ? ` until ${date(expires)}` : ''}. Delete the user to revoke the key.`,
    ),
    h(
      'div',
      { class: 'pair' },
      copyable('Endpoint', input({ class: 'code', readonly: true, value: endpoint })),
      copyable('Region', input({ class: 'code', readonly: true, value: region })),
    ),
    codeBox('Variables', credentials(accessKey, secret)).element,
    clientCode(() => ({ endpoint, region, bucket, prefix })).elements,
  ]);

export async function askKey(context, bucket, endpoint) {
  const fields = keyFields(false);
  const key = await ask(
    { title: `New key for ${bucket}`, action: 'Create key', send: () => createKey(context, bucket, fields.read()) },
    fields.element,
  );
  if (key) await showKey(context, bucket, key, endpoint);
}
