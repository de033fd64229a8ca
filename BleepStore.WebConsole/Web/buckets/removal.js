// Empties or deletes a bucket in a cancelable background task.
import { confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { withRetries } from '../lib/http.js';
import { check } from '../lib/forms.js';
import { bytes, count, number } from '../lib/format.js';
import { href } from '../lib/router.js';
import { eraseVersions, listHistories, planErasure } from '../objects/erase.js';
import { runJob } from '../objects/runner.js';
import { showSpace } from '../objects/space.js';
import { line } from '../panels/panels.js';
import { read } from './place.js';

const MOST_COUNTED_UPLOADS = 1000;

/** Deletes all versions, delete markers and incomplete uploads. */
async function empty(place, ledger, bypass) {
  const { s3, bucket } = place,
    { signal } = ledger;
  for await (const versions of listHistories(s3, bucket, '', { signal }))
    await eraseVersions(place, versions, ledger, { bypass });
  for await (const { key, id } of s3.listUploads(bucket, '', signal)) {
    const abort = () => s3.send('DELETE', { bucket, key, query: { uploadId: id }, signal });
    await withRetries(abort, { signal }).catch(e => e.code === 'NoSuchUpload' || ledger.fail(key, e));
  }
}

/** A bucket with a locked version cannot be deleted, so its other files must not be deleted either. */
async function findLocks(place, ledger, bypass) {
  ledger.task.say('Checking for locked files…');
  for await (const versions of listHistories(place.s3, place.bucket, '', { signal: ledger.signal })) {
    await planErasure(place, versions, ledger, { bypass });
    if (ledger.task.faults.length) return true;
  }
  return false;
}

async function deleteBucket(place, ledger, bypass) {
  const { s3, bucket } = place;
  try {
    if (place.hasLock && (await findLocks(place, ledger, bypass)))
      return 'Locked files prevent the deletion. Nothing more was deleted.';
    await empty(place, ledger, bypass);
    if (ledger.task.faults.length) return undefined;
    await withRetries(() => s3.send('DELETE', { bucket }), { signal: ledger.signal });
  } catch (e) {
    // The response to an earlier attempt may have been lost.
    if (e.code !== 'NoSuchBucket') throw e;
  }
  return 'Deleted';
}

async function askRemoval(shown, deletes, changed) {
  const { session, signal, bucket } = shown;

  // The page may have been open for a long time. If the user cannot read the lock setting, the bucket may have locks.
  const [{ objects, bytes: size }, lock] = await Promise.all([
    session.permissions(signal, bucket),
    read(shown, 'object-lock').catch(() => 'unknown'),
  ]);
  const place = { ...shown, hasLock: !!lock },
    bypass = h('input', {}),
    amount = objects ? `${count(objects, 'file')} (${bytes(size)})` : 'All files';
  const work = async ledger => {
    if (deletes) return deleteBucket(place, ledger, bypass.checked);
    await empty(place, ledger, bypass.checked);
    return ledger.task.faults.length ? undefined : `Emptied: ${ledger.summary}`;
  };
  const title = deletes ? `Delete ${bucket}` : `Empty ${bucket}`;
  const summary = (done, failed) =>
    `${count(done, 'entry', 'entries')} removed${failed ? `, ${number(failed)} failed` : ''}`;
  const lockEffect = deletes
    ? 'If any version is locked, nothing is deleted.'
    : 'A file with a locked version is kept as it is, with all of its versions.';
  return confirm(
    {
      typed: bucket,
      title: `${title}?`,
      action: deletes ? 'Delete the bucket' : 'Empty the bucket',
      send: () => !!runJob({ title, picture: 'trash', work, summary, ended: task => changed(task.state === 'done') }),
      text: `${amount}, all previous versions and all incomplete uploads will be permanently deleted. This cannot be undone.`,
    },
    !!lock?.xml && [
      h('p', {}, `This bucket has Object Lock. ${lockEffect}`),
      check(
        'Bypass governance retention',
        bypass,
        'Requires the bypass permission. Files under compliance retention cannot be deleted.',
      ),
    ],
  );
}

async function countUploads({ s3, bucket, signal }) {
  const uploads = [];
  for await (const upload of s3.listUploads(bucket, '', signal))
    if (uploads.push(upload) === MOST_COUNTED_UPLOADS) break;
  return uploads.length;
}

async function describeContents(place) {
  const { s3, bucket, signal, objects, bytes: size, may } = place;
  if (objects === undefined) return 'You do not have permission to view this bucket’s usage.';
  const uploads = may('ListMultipartUploads') ? await countUploads(place) : 0,
    least = uploads === MOST_COUNTED_UPLOADS ? 'at least ' : '',
    note = uploads ? ` It also holds ${least}${count(uploads, 'unfinished upload')}.` : '';
  if (objects || size) return `${count(objects, 'file')}, ${bytes(size)} in total.${note}`;
  const isKnown = may('ListMultipartUploads') && may('ListObjectVersions');
  const isEmpty = isKnown && !uploads && !(await s3.listVersions(bucket, '', { signal })).rows.length;
  return isEmpty ? 'This bucket is empty.' : `This bucket has no current files.${note}`;
}

export const contents = (place, changed) =>
  line('Contents', place.signal, async () => ({
    text: await describeContents(place),
    actions: [
      place.may('ListObjectVersions') && ['Space used', () => showSpace(place.s3, place.bucket, '')],
      place.may('ListObjectVersions') &&
        place.may('DeleteObjectVersion') && [
          'Empty',
          async () => {
            await askRemoval(place, false, changed);
          },
        ],
    ],
  }));

export const removal = (place, changed) =>
  line('Delete this bucket', place.signal, () => ({
    text: 'Permanently deletes the bucket and its contents.',
    actions: [
      [
        'Delete',
        async () => {
          await askRemoval(place, true, isDone => {
            if (!isDone) changed();
            else if (location.hash.startsWith(href('buckets/:bucket', { bucket: place.bucket })))
              location.hash = href('buckets');
          });
        },
        { look: 'danger' },
      ],
    ],
  }));
