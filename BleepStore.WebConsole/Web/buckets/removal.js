// Empties or deletes a bucket in a cancelable background task.
import { confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { withRetries } from '../lib/http.js';
import { check } from '../lib/forms.js';
import { bytes, count, number } from '../lib/format.js';
import { href } from '../lib/router.js';
import { run } from '../lib/tasks.js';
import { showSpace } from '../objects/space.js';
import { line } from '../panels/panels.js';
import { read } from './place.js';

/** Deletes all versions, delete markers and incomplete uploads. Failures are added to `task.faults`. */
async function empty({ s3, bucket, objects }, task, bypass) {
  let done = 0,
    pending = Promise.resolve([]);
  const settle = async () => {
    for (const r of await pending) {
      done--;
      task.faults.push([r.key, explain(r)]);
    }
    task.progress(Math.min(done, objects ?? 0), objects);
    task.say(`${number(done)} removed`);
  };
  for (let token; ;) {
    // Fetch the next page while the previous one is being deleted.
    const page = await s3.listVersions(bucket, '', { token, delimiter: '', signal: task.signal });
    await settle();
    done += page.rows.length;
    pending = page.rows.length ? s3.remove(bucket, page.rows, { bypass, signal: task.signal }) : Promise.resolve([]);
    pending.catch(() => {}); // Avoid an unhandled rejection before settle() awaits it.
    token = page.next;
    if (!token) break;
  }
  await settle();
  for await (const { key, id } of s3.listUploads(bucket, '', task.signal)) {
    await withRetries(() => s3.send('DELETE', { bucket, key, query: { uploadId: id }, signal: task.signal })).catch(
      e => {
        task.signal.throwIfAborted();
        task.faults.push([key, explain(e)]);
      },
    );
  }
  return done;
}

async function askRemoval(place, deletes, changed) {
  const { s3, bucket, objects, bytes: size } = place,
    hasLock = !!(await read(place, 'object-lock').catch(() => undefined));
  const bypass = h('input', {}),
    amount = objects ? `${count(objects, 'file')} (${bytes(size)})` : 'All files';
  const start = () => {
    const task = run(deletes ? `Delete ${bucket}` : `Empty ${bucket}`, 'trash', async task => {
      const done = await empty(place, task, bypass.checked);
      if (task.faults.length) return `${count(done, 'entry', 'entries')} removed, ${number(task.faults.length)} failed`;
      if (deletes) await s3.send('DELETE', { bucket });
      return deletes ? 'Deleted' : `Emptied: ${count(done, 'entry', 'entries')} removed`;
    });
    task.finished.then(() => changed(task.state === 'done'));
    return true;
  };
  return confirm(
    {
      typed: bucket,
      title: deletes ? `Delete ${bucket}?` : `Empty ${bucket}?`,
      action: deletes ? 'Delete the bucket' : 'Empty the bucket',
      send: start,
      text: `${amount}, all previous versions and all incomplete uploads will be permanently deleted. This cannot be undone.`,
    },
    hasLock &&
      check(
        'Bypass governance retention',
        bypass,
        'Requires the bypass permission. Files under compliance retention cannot be deleted.',
      ),
  );
}

export const contents = (place, changed) =>
  line('Contents', place.signal, () => ({
    text:
      place.objects === undefined
        ? 'You do not have permission to view this bucket’s usage.'
        : place.objects || place.bytes
          ? `${count(place.objects, 'file')}, ${bytes(place.bytes)} in total.`
          : 'This bucket is empty.',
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

export const removal = place =>
  line('Delete this bucket', place.signal, () => ({
    text: 'Permanently deletes the bucket and its contents.',
    actions: [
      [
        'Delete',
        async () => {
          await askRemoval(place, true, isDone => {
            if (isDone && location.hash.startsWith(href('buckets/:bucket', { bucket: place.bucket })))
              location.hash = href('buckets');
          });
        },
        { look: 'danger' },
      ],
    ],
  }));
