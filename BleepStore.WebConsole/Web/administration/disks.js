// The failures that the store survives, the capacity of each disk, and the repair queue.
import { ask, askText } from '../lib/dialogs.js';
import { button, fill, h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { bytes, count, date, duration, number } from '../lib/format.js';
import { attempt, fail } from '../lib/notices.js';
import { badge, group } from '../panels/panels.js';
import { capacity, figures, live, lookOf, messages, meter, sentences, usage, verdict } from './overview.js';

const DISKS = '/admin/disks';
const ADVICE = {
  none: 'A single failure can lose data. Keep backups.',
  reduced: 'Some data survives fewer failures than planned until it is repaired.',
  unreadable: 'Bring the offline disks back. Do not erase any disk.',
  unverified: 'The server is checking which shards exist.',
};

export const disks = ({ admin, session, signal }) =>
  live(
    () => admin('GET', '/admin/overview', { signal }),
    (overview, refresh) => {
      const status = overview.disks;
      if (!status) return messages('Problems', overview.problems, 'bad');
      const send = (action, body) => admin('POST', DISKS + action, { body });
      const act = (label, subject, change, options) =>
        session.has('operate') &&
        button(
          label,
          attempt(async () => {
            if (await change()) await refresh();
          }),
          { 'aria-label': subject && `${label}: ${subject}`, 'data-action': `${label} ${subject}`, ...options },
        );
      return [
        redundancy(overview),
        messages('Problems', overview.problems, 'bad'),
        capacity(overview),
        list(overview, send, act),
        status.repair && repair(status.repair),
        status.rebalancing && rebalancing(status.rebalancing, send, act),
      ];
    },
    signal,
  );

function redundancy({ redundancy: summary, disks: status, cluster }) {
  const { survives, object_data: objects, metadata } = status.redundancy,
    snapshot = status.metadata_snapshot,
    log = status.metadata_log,
    look = lookOf(summary);
  const note = status.repair?.is_counting ? 'Not verified yet' : 'Now, without losing object data';
  const tolerance = (label, n, text = note) => [label, number(n), text, n === 0 ? 'warn' : ''];
  return h(
    'section',
    { class: 'lines', 'aria-label': 'Redundancy' },
    verdict(look, look === 'good' || !look ? 'shield' : 'alert', summary.summary, ADVICE[summary.level]),
    survives &&
      figures(
        tolerance('Disks that can fail', Math.min(survives.disks, survives.devices)),
        cluster && tolerance('Nodes that can fail', summary.spare_nodes, 'Now, without an outage'),
        status.disks.some(disk => disk.zone) && tolerance('Zones that can fail', survives.zones),
        code(status.code),
      ),
    sentences([
      ['Object data', objects],
      ['Metadata', metadata],
      [
        'Last snapshot',
        snapshot && `${date(snapshot.time)}, ${bytes(snapshot.bytes)}, on ${count(snapshot.disks.length, 'disk')}`,
      ],
      ['Metadata log', log && `${bytes(log.bytes)} since the snapshot, on ${count(log.disks.length, 'disk')}`],
      ['Other metadata', status.metadata_notes?.join(' ') || undefined],
      ['Shards checked', date(status.shards_checked_at)],
      ['Suggestion', status.suggested_code?.text],
    ]),
  );
}

function code(text) {
  const [data, parity] = text.split('+').map(Number);
  const shards = h(
    'span',
    { class: 'shards', 'aria-hidden': 'true' },
    Array.from({ length: data + parity }, (_, i) => h('i', { class: i < data ? '' : 'parity' })),
  );
  return [
    'Erasure code',
    [text, shards],
    data === 1 ? count(data + parity, 'replica') : `${data} data and ${count(parity, 'parity shard')}`,
  ];
}

/** Renders the result of a dry run. Each line of the summary is "Name: text". */
const plan = ({ plan: planned }) =>
  h(
    'div',
    { class: 'stack plan' },
    planned
      ? [
          sentences(planned.summary.map(line => line.split(/:\s+(.*)/, 2))),
          planned.warnings.map(text => h('p', { class: 'fault' }, text)),
        ]
      : h('p', {}, 'No object data has to move.'),
  );

function list({ disks: status, server }, send, act) {
  const add = async () => {
    const planned = await askText({
      title: 'Add a disk',
      label: 'Path',
      action: 'Continue',
      send: path => send('', { path: path.trim(), dry_run: true }),
      hint: 'An empty directory on the server that serves this console, usually a mount point.',
    });
    return (
      planned &&
      ask({ title: `Add ${planned.path}?`, action: 'Add', send: () => send('', { path: planned.path }) }, plan(planned))
    );
  };
  return group(
    'Disks',
    status.disks.map((disk, i) => [
      disk.node &&
        disk.node !== status.disks[i - 1]?.node &&
        h('p', { class: 'divider' }, `Node ${disk.node}`, disk.zone && ` · zone ${disk.zone}`),
      status.code ? row(disk, actions(disk, send, act)) : backend(disk),
    ]),
    (!!status.code || server.storage === 'local') &&
      h(
        'div',
        { class: 'footer' },
        status.code
          ? [
              h('p', { class: 'soft' }, 'A new disk receives data at once.'),
              act('Add disk', undefined, add, { icon: 'plus' }),
            ]
          : h(
              'p',
              { class: 'soft' },
              'This store has no disk pool. To use several disks with erasure coding, list them in storage.disks and restart the server.',
            ),
      ),
  );
}

const name = disk => h('h3', {}, h('span', {}, disk.path), ' ', state(disk));

// Without a pool, the store's capacity bar is that of its only disk.
const backend = disk => h('div', { class: 'footer' }, h('div', { class: 'words' }, name(disk)));

const row = (disk, buttons) =>
  h(
    'div',
    { class: 'disk' },
    h('div', { class: 'words' }, name(disk), disk.id && h('p', { class: 'hint' }, `ID ${disk.id}`, errors(disk))),
    usage(disk.capacity_bytes, disk.available_bytes) ??
      (disk.problem ? h('div', { class: 'usage' }, h('div', { class: 'bar absent' })) : h('div')),
    h('div', { class: 'acts' }, buttons),
    disk.problem && h('p', { class: 'fault' }, disk.problem),
  );

function errors(disk) {
  const found = ['read', 'write', 'checksum']
    .filter(kind => disk[`${kind}_errors`] > 0)
    .map(kind => count(disk[`${kind}_errors`], `${kind} error`));
  return found.length > 0 ? [' · ', h('span', { class: 'fault' }, found.join(', '))] : disk.online && ' · No errors';
}

function state(disk) {
  if (disk.safe_to_remove) return badge('Safe to remove', 'good');
  if (disk.state === 'active') {
    const fault = !disk.online
      ? 'Offline'
      : disk.read_only
        ? 'Read-only'
        : (disk.full || disk.available_bytes === 0) && 'Full';
    return fault ? badge(fault, 'bad') : badge('Active', 'good');
  }
  return badge(
    ...({
      draining: ['Draining', 'warn'],
      drained: ['Drained'],
      failed: ['Failed', 'bad'],
      unusable: ['Unusable', 'bad'],
    }[disk.state] ?? [disk.state]),
  );
}

function actions(disk, send, act) {
  const location = disk.node ? `${disk.node}:${disk.path}` : disk.path;
  const change = action => async () => {
    const changed = await send(action, { disk: disk.id ?? location });
    if (changed.warning) fail(changed.warning);
    return changed;
  };
  const confirmed = (label, action, text) =>
    act(label, location, () => ask({ title: `${label} ${location}?`, text, action: label, send: change(action) }));
  const drain = () => {
    const box = h('div', { role: 'status' }, h('p', { class: 'soft' }, 'Planning…'));
    send('/drain', { disk: disk.id ?? location, dry_run: true }).then(
      planned => fill(box, plan(planned)),
      e => fill(box, h('p', { class: 'fault' }, explain(e))),
    );
    const text = 'Its data moves to the other disks. Keep the disk attached until it is safe to remove.';
    return ask({ title: `Drain ${location}?`, text, action: 'Drain', send: change('/drain') }, box);
  };
  const isMember = disk.state === 'active' || disk.state === 'failed';
  return [
    !disk.online &&
      (isMember || !disk.id) &&
      confirmed(
        'Replace',
        '/replace',
        'Mount the new, empty drive at the same path first. The data of the old disk is then rebuilt.',
      ),
    !disk.online &&
      disk.state === 'active' &&
      confirmed('Fail', '/fail', 'Its data is rebuilt on the other disks now. The disk is used again if it returns.'),
    isMember && act('Drain', location, drain),
    disk.online &&
      !isMember &&
      disk.id &&
      act(disk.state === 'draining' ? 'Cancel drain' : 'Use again', location, change('/activate')),
  ];
}

function progress({ done_blobs: done, remaining_blobs: remaining, remaining_seconds: seconds }) {
  const share = done / Math.max(1, done + remaining);
  return h(
    'div',
    { class: 'total' },
    meter(share, '', `${number(Math.floor(share * 100))}% done`, seconds > 0 && `About ${duration(seconds)} left`),
  );
}

function repair(counts) {
  const tally = (label, { blobs, bytes: size }, look) => [
    label,
    count(blobs, 'blob'),
    blobs > 0 && bytes(size),
    blobs > 0 ? look : '',
  ];
  return group(
    'Repair',
    counts.progress && progress(counts.progress),
    figures(
      tally('Queued', counts.queued, ''),
      tally('Under-replicated', counts.under_replicated, 'warn'),
      tally('Unreadable', counts.unreadable, 'bad'),
      ['Repaired or moved', count(counts.repaired_shards, 'shard'), 'Since this server started'],
    ),
    counts.is_counting &&
      h('div', { class: 'footer' }, h('p', { class: 'soft' }, 'Still counting. The numbers may be too low.')),
  );
}

function rebalancing({ state: current, gap_percent: gap, reason }, send, act) {
  const isPaused = current === 'paused';
  const label = {
    balanced: ['Balanced', 'good'],
    running: ['Running', 'warn'],
    waiting: ['Waiting'],
    limited: ['Limited'],
    paused: ['Paused', 'warn'],
  }[current];
  return group(
    'Rebalancing',
    h(
      'div',
      { class: 'footer' },
      h(
        'p',
        { class: 'soft' },
        badge(...(label ?? [current])),
        ` Disk usage differs by ${count(gap, 'percentage point')}. ${(!isPaused && reason) || ''}`,
      ),
      act(isPaused ? 'Resume' : 'Pause', 'rebalancing', () =>
        send(isPaused ? '/rebalancing/resume' : '/rebalancing/pause'),
      ),
    ),
  );
}
