// The disks, the failures that the store survives, and the repair queue.
import { ask, askText } from '../lib/dialogs.js';
import { button, fill, h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { bytes, count, date, number } from '../lib/format.js';
import { attempt, fail } from '../lib/notices.js';
import { badge, facts, group, panels } from '../panels/panels.js';

const REFRESH_MS = 3000;
const DISKS = '/admin/disks';

export async function disks({ admin, signal }) {
  const view = panels();
  let shown;

  function show(status) {
    const text = JSON.stringify(status), focused = view.contains(document.activeElement) && document.activeElement.dataset.action;
    if (text === shown) return;
    shown = text;
    fill(view, summary(status), messages(status.problems), list(status, send, act), status.repair && repair(status.repair));
    if (focused) [...view.querySelectorAll('button')].find(b => b.dataset.action === focused)?.focus({ preventScroll: true });
  }

  // An outdated "Safe to remove" is dangerous, so an error replaces the last status.
  const refresh = () => admin('GET', DISKS, { signal }).then(show, e => {
    shown = undefined;
    fill(view, h('p', { class: 'fault', role: 'alert' }, explain(e)));
  });
  const send = (action, body) => admin('POST', DISKS + action, { body });
  const act = (label, subject, change) =>
    button(label, attempt(async () => { if (await change()) await refresh(); }), { 'aria-label': subject && `${label}: ${subject}`, 'data-action': `${label} ${subject}` });

  show(await admin('GET', DISKS, { signal }));
  let timer = setTimeout(async function poll() {
    await refresh();
    if (!signal.aborted) timer = setTimeout(poll, REFRESH_MS);
  }, REFRESH_MS);
  signal.addEventListener('abort', () => clearTimeout(timer));
  return view;
}

const summary = ({ problems, redundancy, metadata_snapshot: snapshot }) =>
  group(
    'Redundancy',
    facts([
      ['Status', problems.length > 0 ? badge('Degraded', 'bad') : badge('Healthy', 'good')],
      ['Object data', redundancy.object_data],
      ['Metadata', redundancy.metadata],
      ['Metadata snapshot', snapshot && `${date(snapshot.time)}, ${bytes(snapshot.bytes)}, on ${snapshot.disks.join(', ')}`],
    ]),
  );

const messages = all => all.length > 0 && group('Problems', h('ul', { class: 'messages' }, all.map(text => h('li', {}, text))));

const row = (title, text, actions) =>
  h('div', { class: 'line' }, h('div', { class: 'top' },
    h('div', { class: 'words' }, h('h3', {}, title), h('div', { class: 'state' }, text.filter(Boolean).map(t => h('p', {}, t)))),
    h('div', { class: 'acts' }, actions)));

function list(status, send, act) {
  const add = () => askText({
    title: 'Add a disk', label: 'Path', action: 'Add', send: path => send('', { path: path.trim() }),
    hint: 'An empty directory on the server that serves this console, usually a mount point.',
  });
  return group(
    'Disks',
    status.disks.map(disk => {
      const location = disk.node ? `${disk.node}:${disk.path}` : disk.path;
      const space = disk.available_bytes !== null && `${bytes(disk.available_bytes)} available${disk.capacity_bytes === null ? '' : ` of ${bytes(disk.capacity_bytes)}`}`;
      const details = [disk.id && `ID ${disk.id}`, disk.zone && `zone ${disk.zone}`, space].filter(Boolean).join(' · ');
      return row([location, ' ', state(disk)], [details, disk.problem], status.code && actions(disk, location, send, act));
    }),
    status.code
      ? row('New disk', ['A new disk receives data at once.'], act('Add disk', undefined, add))
      : row('Several disks', ['This store has no disk pool. To use several disks with erasure coding, list them in storage.disks and restart the server.']),
  );
}

function state(disk) {
  if (disk.safe_to_remove) return badge('Safe to remove', 'good');
  if (disk.state === 'active') return !disk.online ? badge('Offline', 'bad') : disk.available_bytes === 0 ? badge('Full', 'bad') : badge('Active', 'good');
  return badge(...({ draining: ['Draining'], drained: ['Drained'], failed: ['Failed', 'bad'], unusable: ['Unusable', 'bad'] }[disk.state] ?? [disk.state]));
}

function actions(disk, location, send, act) {
  const change = action => async () => {
    const changed = await send(action, { disk: disk.id ?? location });
    if (changed.warning) fail(changed.warning);
    return changed;
  };
  const confirmed = (label, action, text) => act(label, location, () => ask({ title: `${label} ${location}?`, text, action: label, send: change(action) }));
  const isMember = disk.state === 'active' || disk.state === 'failed';
  return [
    !disk.online && (isMember || !disk.id) && confirmed('Replace', '/replace', 'Mount the new, empty drive at the same path first. The data of the old disk is then rebuilt.'),
    !disk.online && disk.state === 'active' && confirmed('Fail', '/fail', 'Its data is rebuilt on the other disks now. The disk is used again if it returns.'),
    isMember && confirmed('Drain', '/drain', 'Its data moves to the other disks. Keep the disk attached until it is safe to remove.'),
    disk.online && !isMember && disk.id && act(disk.state === 'draining' ? 'Cancel drain' : 'Use again', location, change('/activate')),
  ];
}

function progress({ done_blobs: done, remaining_blobs: remaining, remaining_seconds: seconds }) {
  const share = `${Math.floor((100 * done) / (done + remaining))}% done`;
  return seconds ? `${share}, about ${count(Math.ceil(seconds / 60), 'minute')} left` : share;
}

function repair(counts) {
  const tally = ({ blobs, bytes: size }, look) => (blobs === 0 ? 'None' : badge(`${count(blobs, 'blob')}, ${bytes(size)}`, look));
  return group(
    'Repair',
    facts([
      ['Queued', tally(counts.queued)],
      ['Under-replicated', tally(counts.under_replicated, 'bad')],
      ['Unreadable', tally(counts.unreadable, 'bad')],
      ['Progress', counts.progress ? progress(counts.progress) : undefined],
      ['Counts', counts.is_counting ? 'Still counting. The numbers may be too low.' : undefined],
      ['Shards repaired or moved since startup', number(counts.repaired_shards)],
    ]),
  );
}
