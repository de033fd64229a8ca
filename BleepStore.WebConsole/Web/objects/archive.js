// Downloads multiple files as a ZIP archive that the server streams.
import { downloadWithPost } from '../lib/download.js';
import { count, number } from '../lib/format.js';
import { run } from '../lib/tasks.js';
import { nameOf } from './actions.js';

const MOST = 200_000;

/** Downloads the given files and folders, including subfolders. */
export function saveAll(s3, bucket, prefix, items) {
  const name = `${items.length === 1 ? nameOf(items[0]) : prefix.split('/').at(-2) ?? bucket}.zip`;
  run(name, 'archive', async task => {
    const keys = [];
    for await (const some of s3.listRecursively(bucket, items, { signal: task.signal })) {
      keys.push(...some.map(o => o.key).filter(key => !key.endsWith('/')));
      task.say(`${number(keys.length)} found`);
      if (keys.length > MOST) throw new Error(`A ZIP download is limited to ${number(MOST)} files. Select fewer folders.`);
    }
    if (!keys.length) throw new Error('The selection contains no files.');
    downloadWithPost(await s3.archiveLink(bucket), { name, prefix, keys: JSON.stringify(keys) });
    return `Downloading ${count(keys.length, 'file')}`;
  });
}
