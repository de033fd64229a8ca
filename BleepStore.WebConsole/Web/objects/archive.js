// Downloads a file, or several as a ZIP archive that the server streams.
import { download, downloadWithPost } from '../lib/download.js';
import { explain } from '../lib/errors.js';
import { count, number } from '../lib/format.js';
import { pause } from '../lib/http.js';
import { attempt, fail } from '../lib/notices.js';
import { run } from '../lib/tasks.js';
import { isArchived } from './archived.js';
import { listRecursivelyAsOf } from './history.js';
import { nameOf } from './plan.js';

const MOST = 200_000,
  REFUSAL_DELAY = 1500;

/** Downloads a file. Sends HEAD first, which explains most failures better than the download does. */
export const save = attempt(async ({ s3, bucket }, item) => {
  if (await isArchived(s3, bucket, item, await s3.head(bucket, item.key, item.version)))
    throw new Error(explain({ code: 'InvalidObjectState' }));
  download(await s3.link(bucket, item.key, { version: item.version, name: nameOf(item) })).then(fail);
});

/** Downloads the given files and folders, including subfolders. With `asOf`, downloads the versions from that time. */
export function saveAll(place, items) {
  const { s3, bucket, prefix, asOf } = place;
  const name = `${items.length === 1 ? nameOf(items[0]) : (prefix.split('/').at(-2) ?? bucket)}.zip`;
  run(name, 'archive', async task => {
    task.retry = () => saveAll(place, items);
    const files = new Map(),
      { signal } = task;
    for await (const some of asOf
      ? listRecursivelyAsOf(s3, bucket, items, asOf, signal)
      : s3.listRecursively(bucket, items, { signal })) {
      for (const { key, version } of some) if (!key.endsWith('/')) files.set(key, version);
      task.say(`${number(files.size)} found`);
      if (files.size > MOST)
        throw new Error(`A ZIP download is limited to ${number(MOST)} files. Select fewer folders.`);
    }
    if (!files.size) throw new Error('The selection contains no files.');
    const refusal = downloadWithPost(await s3.archiveLink(bucket), {
      name,
      prefix,
      keys: JSON.stringify([...files.keys()]),
      ...(asOf && { versions: JSON.stringify([...files.values()]) }),
    });

    // The browser tells the page only of a refusal, which usually comes at once.
    const error = await Promise.race([refusal, pause(REFUSAL_DELAY)]);
    if (error) throw error;
    refusal.then(task.failsLate);
    return `${count(files.size, 'file')} requested. The browser shows the download’s progress.`;
  });
}
