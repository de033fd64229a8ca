// Lists a bucket as it was at an earlier time, and rewinds a folder to that time.
import { ask, open } from '../lib/dialogs.js';
import { button, fill, h } from '../lib/dom.js';
import { explain, isAbort } from '../lib/errors.js';
import { bytes, count, moment, number, visible } from '../lib/format.js';
import { check, field, input } from '../lib/forms.js';
import { adminLines } from '../lib/session.js';
import { clock } from '../lib/sign.js';
import { run } from '../lib/tasks.js';

const MOST_CHECKED_FOLDERS = 50,
  MOST_LISTED = 100;

// Listings show whole seconds, so a time includes the whole second, both in the view and in the rewind.
const existedAt = (row, time) => Date.parse(row.modified) < +time + 1000;
const endOfSecond = time => time.toISOString().replace('.000Z', '.9999999Z');

/** Asks for a time in the browser's time zone. Resolves to a Date in whole seconds, or undefined. */
export function askTime(previous) {
  const shown = previous ?? new Date(+clock.now() - 3600_000);
  const control = input({
    type: 'datetime-local',
    step: 1,
    required: true,
    autofocus: true,
    value: new Date(shown - shown.getTimezoneOffset() * 60_000).toISOString().slice(0, 19),
  });
  const send = () => {
    const time = new Date(control.value);
    if (!(+time + 1000 <= +clock.now())) throw new Error('Choose a time in the past.');
    return time;
  };
  return ask(
    {
      title: 'Browse an earlier time',
      text: 'Shows the version of each file that was current at that time.',
      action: 'Show',
      send,
    },
    field('Date and time', control, `Time zone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`),
  );
}

/** Lists one page of the versions that were current at `time`. A page can be empty even if more follow. */
export async function listAsOf(s3, bucket, prefix, time, options) {
  const page = await s3.listVersions(bucket, prefix, options),
    found = new Map();
  for (const row of page.rows)
    if (!row.isFolder && !found.has(row.key) && existedAt(row, time)) found.set(row.key, row);

  // Hide the folders that had no files. One page of each folder is checked, and a folder stays visible when in doubt.
  const folders = page.rows.filter(row => row.isFolder);
  const isShown = await Promise.all(
    folders.map(
      ({ key }, i) =>
        i >= MOST_CHECKED_FOLDERS ||
        listAsOf(s3, bucket, key, time, { delimiter: '', signal: options.signal }).then(
          inner => inner.rows.length > 0 || !!inner.next,
          () => true,
        ),
    ),
  );
  return {
    rows: [...folders.filter((_, i) => isShown[i]), ...[...found.values()].filter(row => !row.isMarker)],
    // Skip the older versions of a key whose version is already known.
    next: found.has(page.next?.key) ? { key: page.next.key } : page.next,
  };
}

/** Yields the given files and the contents of the given folders at `time`, one page at a time. */
export async function* listRecursivelyAsOf(s3, bucket, items, time, signal) {
  yield items.filter(item => !item.isFolder);
  for (const { key } of items.filter(item => item.isFolder)) {
    let token;
    do {
      const page = await listAsOf(s3, bucket, key, time, { token, delimiter: '', signal });
      yield page.rows;
      token = page.next;
    } while (token);
  }
}

/** Runs a rewind or a dry run. Returns its start and summary, the first changes, and the first changes that have a problem. */
async function send(session, body, signal, progress) {
  const keys = await session.signingKey('Re-enter your secret key to rewind.'),
    result = { changes: [], problems: [] };
  for await (const line of adminLines(keys, '/admin/buckets/rewind', body, signal)) {
    if (line.error) throw new Error(`${line.error} Rewind again to resume.`);
    if (line.summary) return { ...result, ...line.summary };
    if (line.start) result.startedAt = line.start.started_at;
    if (line.progress) progress(line.progress);
    const list = line.change?.reason ? result.problems : result.changes;
    if (line.change && list.length < MOST_LISTED) list.push(line.change);
  }
  throw new Error('The server closed the connection. Rewind again to resume.');
}

const reasonOf = ({ action, reason }) =>
  action === 'skip' ? `Skipped because ${reason}.` : `Uncertain because ${reason}.`;

function preview({ counts, changes, problems, warnings, notes }, prefix) {
  const labels = {
      restore: ['Restore', 'good'],
      delete: ['Delete', 'bad'],
      skip: ['Skip', 'warn'],
      keep: ['Keep', 'warn'],
    },
    listed = [...problems, ...changes];
  const totals = [
    ['Restore', `${count(counts.restored, 'file')} (${bytes(counts.bytes)})`],
    ['Delete', count(counts.deleted, 'file')],
    ['Unchanged', count(counts.unchanged, 'file')],
    counts.skipped > 0 && ['Skip', count(counts.skipped, 'file')],
    counts.uncertain > 0 && ['Uncertain', count(counts.uncertain, 'file')],
  ];
  return [
    h(
      'dl',
      { class: 'totals' },
      totals.filter(Boolean).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))),
    ),
    warnings.map(text => h('p', { class: 'fault' }, text)),
    listed.length > 0 &&
      h(
        'ul',
        { class: 'changes', tabindex: '0', 'aria-label': 'Changes' },
        listed.map(change =>
          h(
            'li',
            {},
            h('b', { class: `badge ${labels[change.action][1]}` }, labels[change.action][0]),
            h(
              'div',
              {},
              visible(change.key.slice(prefix.length) || change.key),
              change.reason && h('p', { class: 'hint' }, reasonOf(change)),
            ),
          ),
        ),
        Math.max(changes.length, problems.length) === MOST_LISTED &&
          h('li', { class: 'soft' }, `Only the first ${number(listed.length)} files are listed.`),
      ),
    notes.map(text => h('p', { class: 'hint' }, text)),
  ];
}

/** Previews a rewind of a folder and its subfolders, and runs it after confirmation. Calls `done` when it has ended. */
export function rewind({ session, bucket, prefix, time, done }) {
  const name = prefix ? prefix.split('/').at(-2) || prefix : bucket,
    body = h('div', { class: 'stack' });
  const onlyDeleted = h('input', { onchange: () => showPreview() });
  let stop;
  const close = open(
    { title: `Rewind ${name}?`, closed: () => stop.abort() },
    h('div', { class: 'stack' }, check('Only bring back deleted files', onlyDeleted), body),
  );

  // Files that are written after the preview are skipped, so that the rewind does only what was confirmed.
  const start = (request, previewedAt) =>
    run(`Rewind ${name}`, 'history', async task => {
      const describe = counts => `${number(counts.restored)} restored, ${number(counts.deleted)} deleted`;
      try {
        const result = await send(session, { ...request, keep_after: previewedAt }, task.signal, counts =>
          task.say(describe(counts)),
        );
        task.faults.push(
          ...result.warnings.map(text => [name, text]),
          ...result.problems.map(change => [change.key, reasonOf(change)]),
        );
        return `${describe(result.counts)}${result.complete ? '' : `, ${number(result.counts.skipped)} skipped, ${number(result.counts.uncertain)} uncertain`}`;
      } finally {
        done();
      }
    });
  function showPreview() {
    stop?.abort();
    const { signal } = (stop = new AbortController()),
      status = h('p', { role: 'status' }, 'Checking the files…');
    const request = { bucket, prefix, to: endOfSecond(time), ...(onlyDeleted.checked && { only_deleted: true }) };
    const effect = request.only_deleted
      ? `The deleted files in ${name} and its subfolders come back as they were at ${moment(time)}. Existing files do not change.`
      : `The files in ${name} and its subfolders return to ${moment(time)}. Their current versions are kept, so you can undo this with another rewind.`;
    fill(body, status);
    send(session, { ...request, dry_run: true }, signal, counts => {
      status.textContent = `Checked ${count(counts.checked, 'file')}…`;
    }).then(
      plan => {
        if (signal.aborted) return;
        const hasChanges = plan.counts.restored + plan.counts.deleted > 0;
        fill(
          body,
          h('p', { role: 'status' }, hasChanges ? effect : 'A rewind would change nothing.'),
          preview(plan, prefix),
          h(
            'div',
            { class: 'buttons' },
            button('Cancel', close),
            hasChanges &&
              button(
                'Rewind',
                () => {
                  close();
                  start(request, plan.startedAt);
                },
                { look: 'main' },
              ),
          ),
        );
      },
      e => {
        if (signal.aborted) return;
        if (isAbort(e)) close();
        else fill(body, h('p', { class: 'fault', role: 'alert' }, explain(e)));
      },
    );
  }
  showPreview();
}
