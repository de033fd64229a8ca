// The access keys that users create for themselves. Those of directory and OpenID Connect users always expire.
import { listed } from '../administration/iam.js';
import { describeKey, describeUse, keyBadge, keyOptions, keys as userKeys } from '../administration/identity.js';
import { withKey } from '../administration/key.js';
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { date } from '../lib/format.js';
import { field, input } from '../lib/forms.js';
import { heading } from '../lib/page.js';
import { action, directoryKeys, explained } from '../lib/session.js';

import { text } from '../lib/xml.js';
import { entries, group, line, panels } from '../panels/panels.js';
import { showSecret } from '../panels/secret.js';

export const page = {
  route: 'keys',
  title: () => 'Access keys',
  menu: { order: 45, icon: 'key', label: 'Access keys' },
  needs: 'keys',

  render: context =>
    withKey(context, () => [
      heading({ crumbs: [['Access keys']] }),
      panels(group('Credentials', context.session.isFederated ? ownKeys(context) : userKeys(context, undefined, true))),
    ]),
};

/** The server requires a recent sign-in, so a directory user enters the password again. */
async function create({ session, settings }) {
  const options = keyOptions('Leave this empty for the longest time that is allowed.'),
    password =
      session.login && input({ type: 'password', autocomplete: 'current-password', required: true, autofocus: true });
  const send = async () => {
    const keys = password ? await directoryKeys(settings, session.login, password.value) : await session.keys();
    return action(keys, 'iam', 'CreateAccessKey', options.read()).catch(explained);
  };
  const xml = await ask(
    { title: 'New access key', action: 'Create key', send },
    password && field('Password', password),
    ...options.fields,
  );
  const expiry = xml && text(xml, 'Expiration');
  return (
    xml &&
    showSecret(
      'Your new access key',
      text(xml, 'AccessKeyId'),
      text(xml, 'SecretAccessKey'),
      expiry && h('p', {}, `Expires ${date(expiry)}`),
    )
  );
}

const ownKeys = context =>
  line('Your keys', context.signal, async changed => {
    const found = await listed(context.iam, 'ListAccessKeys', 'AccessKeyMetadata');
    const describe = key => {
      const id = text(key, 'AccessKeyId'),
        send = () => context.iam('DeleteAccessKey', { AccessKeyId: id }).then(() => true, explained);
      return {
        title: h('code', {}, id),
        badge: keyBadge(key),
        text: [...describeKey(key), describeUse(key)],
        actions: [
          [
            'Delete',
            'trash',
            () =>
              confirm({
                title: 'Delete this key?',
                text: `Requests signed with ${id} will be rejected.`,
                action: 'Delete',
                send,
              }),
          ],
        ],
      };
    };
    return {
      text: 'A key lets a program use your permissions until the key expires.',
      actions: [['New key', () => create(context), { icon: 'plus' }]],
      more: found.length > 0 && entries(found.map(describe), changed),
    };
  });
