// Account management. Each account owns its buckets and users, and its own keys have full access to them.
import { ask, confirm } from '../lib/dialogs.js';
import { button, h } from '../lib/dom.js';
import { field, input } from '../lib/forms.js';
import { attempt } from '../lib/notices.js';
import { badge, entries, group, line, panels } from '../panels/panels.js';
import { showSecret } from '../panels/secret.js';

const done = request => request.then(() => true);

async function listAll({ admin, signal }, name) {
  const found = [];
  for (let after; ;) {
    const page = await admin('GET', `/admin/${name}`, { query: { limit: 1000, after }, signal });
    found.push(...page[name]);
    after = page.next_after;
    if (!after) return found;
  }
}

async function createKey({ admin }, body) {
  const made = await admin('POST', '/admin/credentials', { body });
  return () => showSecret(`Access key for ${made.display_name}`, made.access_key, made.secret_key);
}

function describe(context, account, keys, changed) {
  const { admin, session } = context,
    { id, number, display_name: name, active } = account,
    isRoot = number === session.account,
    setActive = value =>
      done(admin('PUT', `/admin/accounts/${encodeURIComponent(id)}/status`, { body: { active: value } }));
  const turnOff = () =>
    confirm({
      title: `Turn off ${name}?`,
      text: 'All of its keys, users, roles and sessions stop working until you turn it on again. Its data is kept, and public files stay public.',
      action: 'Turn off',
      send: () => setActive(false),
    });
  const describeKey = key => ({
    title: h('code', {}, key.access_key),
    badge: !key.active && badge('Disabled', 'bad'),
    actions:
      key.is_root || key.origin === 'configuration'
        ? []
        : [
            [
              'Delete key',
              'trash',
              () =>
                confirm({
                  title: `Delete this key of ${name}?`,
                  text: `Requests signed with ${key.access_key} will be rejected. The account’s other keys and its users keep their access.`,
                  action: 'Delete',
                  send: () => done(admin('DELETE', `/admin/credentials/${encodeURIComponent(key.access_key)}`)),
                }),
            ],
          ],
  });
  return {
    title: name,
    badge: isRoot ? badge('This server') : !active && badge('Off', 'bad'),
    text: [
      `Account ${number}`,
      keys.length > 0 ? entries(keys.map(describeKey), changed) : 'It has no key of its own.',
    ],
    actions: isRoot
      ? []
      : [
          active ? ['Turn off', 'lock', turnOff] : ['Turn on', 'check', () => setActive(true)],
          ['New key', 'plus', async () => (await createKey(context, { account: id, id }))()],
        ],
  };
}

export function accounts(context) {
  const all = line('Accounts', context.signal, async changed => {
    const [found, keys] = await Promise.all(['accounts', 'credentials'].map(name => listAll(context, name)));
    const ownKeys = account => keys.filter(key => key.account === account.id && key.id === account.id);
    return {
      text: 'Each account has its own buckets, users and groups.',
      more: entries(
        found.map(account => describe(context, account, ownKeys(account), changed)),
        changed,
      ),
    };
  });
  const create = attempt(async () => {
    const name = input({ required: true, autofocus: true, maxlength: 128, pattern: '.*\\S.*', title: 'A name' });
    const show = await ask(
      {
        title: 'New account',
        action: 'Create account',
        send: () => createKey(context, { display_name: name.value.trim() }),
      },
      field('Name', name, 'For example, a team or customer name.'),
    );
    if (!show) return;
    await show();
    all.draw();
  });
  return {
    add: button('New account', create, { look: 'main', icon: 'plus' }),
    element: panels(group('On this server', all)),
  };
}
