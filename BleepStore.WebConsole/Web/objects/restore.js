// Restores deleted files. A key that is not deleted is never changed.
import { ask, confirm } from '../lib/dialogs.js';
import { fill, h } from '../lib/dom.js';
import { count, moment, number, visible } from '../lib/format.js';
import { attempt, say } from '../lib/notices.js';
import { choices } from '../panels/fields.js';
import { restoreVersion } from './copy.js';
import { listHistory } from './erase.js';
import { findPublicKeys } from './marks.js';
import { plan } from './plan.js';
import { runJob } from './runner.js';

const MOST_LISTED = 100,
  LARGE_BATCH = 100;

// S3 does not record which deletions belong together, so a pause separates them. Clients pause longer between large batches.
const PAUSE_SECONDS = 1,
  BATCH_PAUSE_SECONDS = 30;

/**
 * Yields pages of a file's or folder's deleted keys, as { key, markers, version, second }. `markers` are all the delete markers above the
 * newest version, and `second` is the time of the first of them, which removed the file.
 */
async function* listDeleted(s3, bucket, item, signal) {
  let key, markers, token;
  do {
    const page = await s3.listVersions(bucket, item.key, { token, delimiter: '', signal }),
      found = [];
    for (const row of page.rows.filter(row => item.isFolder || row.key === item.key)) {
      if (row.key !== key) [key, markers] = [row.key, []];
      if (row.isMarker) {
        markers?.push(row);
        continue;
      }
      if (markers?.length)
        found.push({
          key,
          markers,
          version: row.version,
          second: Math.floor(Date.parse(markers.at(-1).modified) / 1000),
        });
      markers = undefined;
    }
    yield found;
    token = item.isFolder || (markers && page.next?.key === item.key) ? page.next : undefined;
  } while (token);
}

async function restoreByCopy(s3, bucket, { key, version }, signal) {
  const versioning = await s3.versioning(bucket, signal).catch(e => {
    if (e.status !== 403) throw e;
  });
  const versions = versioning === 'Enabled' ? [] : await listHistory(s3, bucket, key, signal);
  const { refusals } = plan('undelete', [{ key, version }], { versioning, versions });
  if (refusals.length) throw new Error(refusals[0].reason);
  await restoreVersion(s3, { bucket, key, version }, { isNew: true, signal });
}

/** Removes the files' delete markers, or copies their newest versions. Both are safe to repeat. */
async function undelete(s3, bucket, files, ledger) {
  const { signal } = ledger;
  // The version ID "null" is reused, so removing such a marker could remove a file that was uploaded since the listing.
  const copied = new Set(files.filter(file => file.markers.some(marker => marker.version === 'null'))),
    failed = new Map();
  const errors = await s3.remove(
    bucket,
    files.filter(file => !copied.has(file)).flatMap(file => file.markers),
    { signal },
  );
  for (const error of errors) {
    if (error.code === 'AccessDenied') copied.add(files.find(file => file.key === error.key));
    else failed.set(error.key, error);
  }
  for (const file of copied) {
    try {
      await restoreByCopy(s3, bucket, file, signal);
    } catch (e) {
      failed.set(file.key, e);
      if (e.status === 0 || signal.aborted) break;
    }
  }
  for (const [key, error] of failed) ledger.fail(key, error);
  ledger.add(files.length - failed.size);
}

/** Restores the deleted files of the items for which `wanted(file, item)` is true. */
export function restoreWhere(s3, bucket, items, wanted, { name, changed }) {
  const work = async ledger => {
    for (const item of items) {
      for await (const files of listDeleted(s3, bucket, item, ledger.signal))
        await undelete(
          s3,
          bucket,
          files.filter(file => wanted(file, item)),
          ledger,
        );
    }
  };
  const ended = (task, { total, summary }) => {
    changed();
    if (task.state !== 'done') return;
    task.leave();
    if (!total) say(`Nothing to restore in ${name}`);
    else say(items.length === 1 ? `${name} restored` : summary);
  };
  const summary = done => `${count(done, 'file')} restored`;
  return runJob({ title: `Restore ${name}`, picture: 'history', work, summary, ended }).finished;
}

/** Finds when an item's last deletion began and ended, how many files it removed, and the most recently deleted files. */
async function survey(s3, bucket, item) {
  const counts = new Map();
  let newest = [];
  for await (const files of listDeleted(s3, bucket, item)) {
    for (const { second } of files) counts.set(second, (counts.get(second) ?? 0) + 1);
    newest = [...newest, ...files].sort((a, b) => b.second - a.second).slice(0, MOST_LISTED);
  }
  const seconds = [...counts.keys()].sort((a, b) => b - a),
    sum = list => list.reduce((total, second) => total + counts.get(second), 0);
  const end = seconds.findIndex(
    (second, i) =>
      i > 0 && seconds[i - 1] - second > (counts.get(second) >= LARGE_BATCH ? BATCH_PAUSE_SECONDS : PAUSE_SECONDS),
  );
  const last = end < 0 ? seconds : seconds.slice(0, end);
  return { from: last.at(-1), to: last[0], last: sum(last), all: sum(seconds), newest };
}

async function listWarnings(s3, bucket, files) {
  const keys = files.map(file => file.key);
  return plan('undelete', files, { exposed: await findPublicKeys(s3, bucket, keys) }).warnings;
}

async function restoreFiles(s3, bucket, files, options) {
  const text = (await listWarnings(s3, bucket, files)).join(' ');
  if (text && !(await confirm({ title: `Restore ${options.name}?`, text, action: 'Make public' }))) return undefined;
  return restoreWhere(s3, bucket, files, () => true, options);
}

/** Restores files at once, unless they would be public. For folders, first shows what their last deletion removed. */
export const restore = attempt(async (s3, bucket, items, options) => {
  if (!items.some(item => item.isFolder)) return restoreFiles(s3, bucket, items, options);
  const surveys = new Map();
  for (const item of items) surveys.set(item, await survey(s3, bucket, item));
  const total = scope => [...surveys.values()].reduce((sum, found) => sum + found[scope], 0);
  if (!total('all')) return say(`Nothing to restore in ${options.name}`);

  // Files that are deleted after the preview stay deleted.
  const isIn = scope => (file, item) =>
    file.second <= surveys.get(item).to && (scope === 'all' || file.second >= surveys.get(item).from);
  const list = h('ul', { class: 'changes', tabindex: '0', 'aria-label': 'Files to restore' });
  const draw = scope => {
    const keys = items
      .flatMap(item =>
        surveys
          .get(item)
          .newest.filter(file => isIn(scope)(file, item))
          .map(file => file.key),
      )
      .slice(0, MOST_LISTED)
      .sort();
    fill(
      list,
      keys.map(key => h('li', {}, visible(key))),
      total(scope) > keys.length && h('li', { class: 'soft' }, `And ${number(total(scope) - keys.length)} more.`),
    );
  };
  const time = moment(1000 * Math.max(...[...surveys.values()].map(found => found.to ?? 0)));
  const scope = choices(
    'Files',
    [
      ['last', `The last deletion: ${count(total('last'), 'file')}`, `Deleted ${time}.`],
      ...(total('all') > total('last')
        ? [['all', `All deletions: ${count(total('all'), 'file')}`, 'Also restores files that were deleted earlier.']]
        : []),
    ],
    'last',
    draw,
  );
  draw('last');
  const sample = [...surveys.values()].flatMap(found => found.newest),
    warnings = await listWarnings(s3, bucket, sample);
  const chosen = await ask(
    {
      title: `Restore ${options.name}?`,
      text: 'Files that exist now are not changed.',
      action: 'Restore',
      send: scope.read,
    },
    scope.element,
    list,
    warnings.map(text => h('p', { class: 'fault' }, text)),
  );
  return chosen && restoreWhere(s3, bucket, items, isIn(chosen), options);
});
