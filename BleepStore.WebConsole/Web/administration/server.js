// The server's status, metrics, integrity check, backup and configuration tabs.
import { ask } from '../lib/dialogs.js';
import { fill, h, icon } from '../lib/dom.js';
import { explain, isAbort } from '../lib/errors.js';
import { check, field, input, select } from '../lib/forms.js';
import { bytes, date, number } from '../lib/format.js';
import { badge, facts, group, line, panels } from '../panels/panels.js';
import { chart } from './chart.js';
import { job } from './job.js';
import { watch } from './samples.js';

const OFTEN = 5000,
  MINUTE = 60_000;

export async function state({ admin, signal }) {
  const box = h('div', { class: 'lines' }),
    look = async () => {
      const s = await admin('GET', '/admin/status', { signal });
      const space = part => (part.free_bytes === null ? undefined : `${bytes(part.free_bytes)} free`);
      fill(
        box,
        facts([
          ['Status', s.is_draining ? badge('Stopping', 'bad') : s.is_ready ? badge('Ready', 'good') : badge('Not ready', 'bad')],
          ['Started', date(s.started_at)],
          ['Version', s.version],
          ['Region', s.region],
          ['Buckets', number(s.buckets)],
          ['Objects', number(s.objects)],
          ['Stored', bytes(s.bytes)],
          ['Requests in flight', number(s.requests_in_flight)],
          ['Object storage', space(s.storage) ?? s.storage.backend],
          ['Metadata storage', space(s.metadata) ?? s.metadata.engine],
          ['Persistent', s.storage.is_durable && s.metadata.is_durable ? 'Yes' : badge('No (in memory)', 'bad')],
        ]),
      );
    };
  await look();
  let timer = setTimeout(function again() {
    look()
      .catch(() => {})
      .finally(() => {
        if (!signal.aborted) timer = setTimeout(again, OFTEN);
      });
  }, OFTEN);
  signal.addEventListener('abort', () => clearTimeout(timer));
  return panels(h('section', { class: 'group', 'aria-label': 'Status' }, box));
}

const second = format => value => `${format(value)}/s`,
  whole = n => number(n < 10 ? Math.round(n * 10) / 10 : Math.round(n));
const time = seconds => (seconds < 1 ? `${whole(seconds * 1000)} ms` : `${whole(seconds)} s`);

export function metrics({ admin, signal }) {
  const charts = [
    chart({ title: 'Requests', format: second(whole), least: 1, signal, lines: [{ label: 'All', look: 'main', value: s => s.requests }] }),
    chart({
      title: 'Errors',
      format: second(whole),
      least: 1,
      signal,
      lines: [
        { label: 'Client (4xx)', look: 'soft', value: s => s.refused },
        { label: 'Server (5xx)', look: 'bad', value: s => s.failed },
      ],
    }),
    chart({
      title: 'Data',
      format: second(bytes),
      base: 1024,
      least: 1024,
      signal,
      lines: [
        { label: 'Sent', look: 'main', value: s => s.sent },
        { label: 'Received', look: 'good', value: s => s.received },
      ],
    }),
    chart({
      title: 'Latency',
      format: time,
      least: 0.01,
      signal,
      lines: [
        { label: 'p50', look: 'main', value: s => s.half },
        { label: 'p95', look: 'soft', value: s => s.most },
      ],
    }),
    chart({ title: 'Stored', format: bytes, base: 1024, least: 1024, signal, lines: [{ label: 'Files', look: 'main', value: s => s.stored }] }),
    chart({ title: 'Free space', format: bytes, base: 1024, least: 1024, signal, lines: [{ label: 'Object storage', look: 'good', value: s => s.free }] }),
  ];
  const span = select(
      [
        [5, 'Last 5 minutes'],
        [15, 'Last 15 minutes'],
        [60, 'Last hour'],
      ],
      5,
      { 'aria-label': 'Time', onchange: () => show(last) },
    ),
    fault = h('p', { class: 'fault', role: 'status' });
  let last = [];
  const show = (samples, e) => {
    last = samples;
    fault.textContent =
      !e || isAbort(e) ? '' : e.status === 404 ? 'Metrics are off. Turn them on with observability.metrics in the configuration.' : explain(e);
    for (const c of charts) c.show(samples, span.value * MINUTE);
  };
  watch(admin, signal, show);
  return h(
    'div',
    { class: 'panels full' },
    h('div', { class: 'toolbar' }, h('div', { class: 'span' }, span), h('p', { class: 'soft' }, 'History starts when you first open this page.')),
    fault,
    h(
      'div',
      { class: 'charts' },
      charts.map(c => c.element),
    ),
  );
}

export function checks({ admin, signal }) {
  const of = (name, run) => ({ read: async () => run(await admin('GET', `/admin/${name}`, { signal })), stop: () => admin('DELETE', `/admin/${name}`) });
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
          await admin('POST', '/admin/scrub', { query: { rate: rate.value.trim() || undefined, checksums: whole.checked || undefined }, body: '' });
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
        title: 'Consistency check',
        text: 'Checks that metadata and object data are consistent (fsck).',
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

export async function backups({ admin, signal }) {
  const { settings } = await admin('GET', '/admin/config', { signal }),
    set = name => settings[name]?.value || undefined;
  let latest = {};
  const start = () => {
    const target = input({ required: true, autofocus: true, value: latest.target ?? set('backup.target'), placeholder: '/mnt/backups/store' }),
      keep = input({ type: 'number', min: 1, value: +set('backup.keep') || '', placeholder: 'All' }),
      rate = input({ placeholder: 'No limit' });
    const key = h('input', {}),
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
          const order = { target: target.value.trim(), keep: +keep.value || undefined, rate: rate.value.trim() || undefined, with_root_key: key.checked };
          const to = remote.hidden
            ? {}
            : { endpoint_url: url.value.trim() || undefined, access_key: id.value.trim() || undefined, secret_key: secret.value || undefined };
          await admin('POST', '/admin/backup', { body: { ...order, ...to } });
          return true;
        },
      },
      field('Destination', target, 'A directory on the server, or s3://bucket/prefix.'),
      remote,
      h('div', { class: 'pair' }, field('Snapshots to keep', keep), field('Read limit per second', rate)),
      check('Include the root key', key, 'Anyone with access to the backup can then decrypt it. If you omit the key, store root.key separately, because a restore requires it.'),
    );
  };
  return panels(
    group(
      'Backups',
      job({
        title: 'Back up now',
        text: 'Creates a point-in-time snapshot of the store. Later backups copy only new data.',
        signal,
        start,
        stop: () => admin('DELETE', '/admin/backup'),
        ended: () => 'Not run since startup.',
        read: async () => {
          latest = await admin('GET', '/admin/backup', { signal });
          return latest.backup;
        },
      }),
      line('Scheduled backups', signal, () => ({
        badge: set('backup.target') ? badge('On', 'good') : badge('Off'),
        text: set('backup.target')
          ? `Every ${set('backup.interval')} to ${set('backup.target')}.`
          : 'Set backup.target and backup.interval in the configuration to enable scheduled backups.',
      })),
    ),
  );
}

export async function configuration({ admin, signal }) {
  const { settings } = await admin('GET', '/admin/config', { signal }),
    search = h('input', { type: 'search', placeholder: 'Find a setting…', 'aria-label': 'Find a setting' }),
    body = h('tbody'),
    none = h('p', { class: 'soft', hidden: true }, 'No matching settings.');
  const show = () => {
    const found = Object.entries(settings).filter(([name, { value }]) => `${name} ${value}`.toLowerCase().includes(search.value.trim().toLowerCase()));
    fill(
      body,
      found.map(([name, { value, source }]) =>
        h(
          'tr',
          { class: source === 'default' ? '' : 'set' },
          h('th', { scope: 'row' }, h('code', {}, name)),
          h('td', {}, value === 'REDACTED' ? h('span', { class: 'soft' }, 'Hidden') : value || h('span', { class: 'soft' }, 'Not set')),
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
