// The server's integrity check, backup and configuration tabs.
import { ask, confirm } from '../lib/dialogs.js';
import { fill, h, icon } from '../lib/dom.js';
import { check, field, input, select } from '../lib/forms.js';
import { count, date } from '../lib/format.js';
import { badge, group, line, panels } from '../panels/panels.js';
import { job } from './job.js';

export function checks({ admin, session, signal }) {
  const of = (name, runOf) => ({
    async read() {
      const run = runOf(await admin('GET', `/admin/${name}`, { signal }));
      if (run.state !== 'done') return run;
      const scope = await admin('GET', '/admin/check-scope', { signal }),
        [nodes, command] = name === 'scrub' ? [scope.other_nodes, 'check --deep'] : [scope.other_replicas, 'check'];
      const uncovered =
        nodes.length > 0 &&
        `These nodes were not checked: ${nodes.join(', ')}. To check every node, run "bleepstore ${command}".`;
      return { ...run, uncovered };
    },
    stop: () => admin('DELETE', `/admin/${name}`),
  });
  let scrubbed;
  const scrub = () => {
    const rate = input({ placeholder: 'As configured' }),
      whole = h('input', {});
    return ask(
      {
        title: 'Start a scrub',
        action: 'Start',
        text: 'The server keeps handling requests during the scrub.',
        send: async () => {
          await admin('POST', '/admin/scrub', {
            query: { rate: rate.value.trim() || undefined, checksums: whole.checked || undefined },
            body: '',
          });
          return true;
        },
      },
      field('Read limit per second', rate, 'For example, 50MiB. Enter 0 for no limit.'),
      check('Also verify client checksums', whole, 'Uses more CPU.'),
    );
  };
  return panels(
    group(
      'Integrity checks',
      job({
        session,
        title: 'Scrub',
        text: 'Reads all object data and verifies its checksums.',
        ...of('scrub', view => {
          scrubbed = view.last_scrubbed;
          return view.scrub;
        }),
        start: scrub,
        signal,
        ended: () => (scrubbed ? `Last completed ${date(scrubbed)}.` : 'Not run since startup.'),
      }),
      job({
        session,
        title: 'Consistency check',
        text: 'Checks that metadata and object data are consistent.',
        ...of('fsck', view => view),
        signal,
        ended: () => 'Not run since startup.',
        start: async () => {
          await admin('POST', '/admin/fsck', { body: '' });
          return true;
        },
      }),
    ),
  );
}

function describeSchedule({ schedule, problem, last_success: last }, details) {
  const [state, tone] = schedule ? ['On', 'good'] : ['Off'];
  return {
    badge: problem ? badge('Failing', 'bad') : badge(state, tone),
    text: [
      schedule && `Every ${schedule.interval} to ${schedule.target}.`,
      details,
      problem,
      last && `Last completed ${date(last)}.`,
    ],
  };
}

/** Returns the problem that no schedule's row shows, such as damage in a snapshot that was made by hand. */
function findUnlistedProblem(/** @type {Options} */ { problem, schedule, targets }) {
  const isListed = targets ? targets.some(entry => entry.problem === problem) : !!schedule;
  return isListed ? undefined : problem;
}

export async function backups({ admin, session, signal }) {
  const { settings } = await admin('GET', '/admin/config', { signal }),
    set = name => settings[name]?.value || undefined;
  const { targets } = await admin('GET', '/admin/backup', { signal });
  let latest = {};
  // Only root may choose options, or a target that is not configured.
  const startConfigured = () => {
    const configured = Object.keys(settings)
      .filter(name => /^backup\.(targets\.\d+\.)?target$/.test(name))
      .map(set)
      .filter(Boolean);
    if (!configured.length) throw new Error('No backup target is configured. Set backup.target in the configuration.');
    const target = select(configured.map(name => [name, name]));
    const send = () => admin('POST', '/admin/backup', { body: { target: target.value } }).then(() => true);
    return ask(
      { title: 'Back up now', action: 'Start', send },
      field('Destination', target, 'The backup uses the settings that are configured for it.'),
    );
  };
  const start = () => {
    const target = input({
        required: true,
        autofocus: true,
        value: latest.target ?? set('backup.target') ?? set('backup.targets.0.target'),
        placeholder: '/mnt/backups/store',
      }),
      keep = input({ type: 'number', min: 1, placeholder: 'All' }),
      rate = input({ placeholder: 'No limit' });
    const key = h('input', {}),
      password = input({ type: 'password', autocomplete: 'new-password' }),
      repeated = input({ type: 'password', autocomplete: 'new-password' }),
      url = input({ placeholder: 'https://s3.example.com' }),
      id = input({}),
      secret = input({ type: 'password' });
    const remote = h(
      'div',
      { class: 'stack', hidden: true },
      field('S3 endpoint URL', url),
      h('div', { class: 'pair' }, field('Access key', id), field('Secret key', secret)),
    );
    const shown = () => {
      remote.hidden = !target.value.startsWith('s3://');
    };
    target.addEventListener('input', shown);
    shown();
    return ask(
      {
        title: 'Back up now',
        action: 'Start',
        send: async () => {
          if (password.value !== repeated.value) throw new Error('The passwords differ.');
          const pruning = {
            title: 'Delete older snapshots?',
            text: `After this backup, only the newest ${count(+keep.value, 'complete snapshot')} of this store will be kept. This cannot be undone.`,
            action: 'Back up and delete',
          };
          if (keep.value && !(await confirm(pruning))) return false;
          const order = {
            target: target.value.trim(),
            password: password.value || undefined,
            keep: +keep.value || undefined,
            rate: rate.value.trim() || undefined,
            with_root_key: key.checked,
          };
          const to = remote.hidden
            ? {}
            : {
                endpoint_url: url.value.trim() || undefined,
                access_key: id.value.trim() || undefined,
                secret_key: secret.value || undefined,
              };
          await admin('POST', '/admin/backup', { body: { ...order, ...to } });
          return true;
        },
      },
      field('Destination', target, 'A directory on the server, or s3://bucket/prefix.'),
      remote,
      h(
        'div',
        { class: 'pair' },
        field('Backup password', password, 'Encrypts a new destination. If empty, the configured password applies.'),
        field('Repeat it', repeated),
      ),
      h(
        'div',
        { class: 'pair' },
        field('Snapshots to keep', keep, 'Older ones are deleted.'),
        field('Read limit per second', rate),
      ),
      check(
        'Include the root key',
        key,
        'Anyone with access to an unencrypted backup can then decrypt it. Otherwise, it has only a generated key, sealed under the root secret.',
      ),
    );
  };
  const unlisted = h('p', { class: 'fault', role: 'alert', hidden: true });
  return panels(
    unlisted,
    group(
      'Backups',
      job({
        session,
        title: 'Back up now',
        // The schedule's row shows the time of the last backup.
        finished: () => document.querySelectorAll('main .line').forEach((/** @type {any} */ row) => row.draw?.()),
        text: 'Creates a point-in-time snapshot of the store. Later backups copy only new data.',
        signal,
        start: session.has('server') ? start : startConfigured,
        stop: () => admin('DELETE', `/admin/backup${targets ? `?target=${encodeURIComponent(latest.target)}` : ''}`),
        ended: () => 'Not run since startup.',
        read: async () => {
          latest = await admin('GET', '/admin/backup', { signal });
          const problem = findUnlistedProblem(latest);
          if (unlisted.textContent !== (problem ?? '')) unlisted.textContent = problem;
          unlisted.hidden = !problem;
          return { ...latest.backup, hasProblem: !!problem };
        },
      }),
      ...(targets?.map(({ target }) =>
        line(target, signal, async () => {
          const status = await admin('GET', '/admin/backup', { signal }),
            own = status.targets?.find(entry => entry.target === target);
          if (!own) return { badge: badge('Off'), text: 'The configuration no longer has this target.' };
          return describeSchedule(own, own.encrypted ? 'Encrypted.' : 'Not encrypted.');
        }),
      ) ?? [
        line('Scheduled backups', signal, async () => {
          const status = await admin('GET', '/admin/backup', { signal });
          if (status.schedule) return describeSchedule(status);
          return {
            badge: badge('Off'),
            text: 'Set backup.target and backup.interval in the configuration to enable scheduled backups.',
          };
        }),
      ]),
    ),
  );
}

export async function configuration({ admin, signal }) {
  const { settings } = await admin('GET', '/admin/config', { signal }),
    search = h('input', { type: 'search', placeholder: 'Find a setting…', 'aria-label': 'Find a setting' }),
    body = h('tbody'),
    none = h('p', { class: 'soft', hidden: true }, 'No matching settings.');
  const show = () => {
    const found = Object.entries(settings).filter(([name, { value }]) =>
      `${name} ${value}`.toLowerCase().includes(search.value.trim().toLowerCase()),
    );
    fill(
      body,
      found.map(([name, { value, source }]) =>
        h(
          'tr',
          { class: source === 'default' ? '' : 'set' },
          h('th', { scope: 'row' }, h('code', {}, name)),
          h(
            'td',
            {},
            value === 'REDACTED'
              ? h('span', { class: 'soft' }, 'Hidden')
              : value || h('span', { class: 'soft' }, 'Not set'),
          ),
          h('td', { class: 'soft' }, source === 'default' ? 'Default' : source),
        ),
      ),
    );
    none.hidden = found.length > 0;
  };
  search.addEventListener('input', show);
  show();
  return h(
    'div',
    { class: 'panels full' },
    h(
      'div',
      { class: 'toolbar' },
      h('div', { class: 'search' }, icon('search'), search),
      h('p', { class: 'soft' }, 'To change a setting, edit the configuration and restart the server.'),
    ),
    h(
      'div',
      { class: 'lines table' },
      h(
        'table',
        {},
        h(
          'thead',
          {},
          h(
            'tr',
            {},
            ['Setting', 'Value', 'Source'].map(t => h('th', { scope: 'col' }, t)),
          ),
        ),
        body,
      ),
      none,
    ),
  );
}
