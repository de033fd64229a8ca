// The Public and Archived marks in the file list. The server works them out for the visible rows only.
import { button, h, icon } from '../lib/dom.js';
import { restoreArchived } from './archived.js';
import { isTooLong, labelOf } from './plan.js';
import { batchesOf } from './runner.js';

// The server's limit for one request.
export const MARKS_PER_REQUEST = 50;

const isFile = item => !item.isFolder && !item.isMarker;

// A folder is public if a new file in it would be.
const questionOf = item => (item.isFolder ? { key: `${item.key}any`, planned: true } : item);

/** The `details` option of the grid. */
export const markDetails = view => ({
  batchSize: MARKS_PER_REQUEST,
  async load(items) {
    const { s3, bucket, signal } = view;
    if (view.showsDeleted) return Promise.all(items.map(item => findDeletion(view, item)));
    const asked = items.filter(item => !item.isMarker && !isTooLong(questionOf(item).key)),
      found = asked.length ? await s3.marks(bucket, asked.map(questionOf), signal) : [];
    return items.map(item => found[asked.indexOf(item)] ?? {});
  },
});

/** Returns some of the keys under which a file would be public, or none if there is no such key. */
export async function findPublicKeys(s3, bucket, keys) {
  for (const batch of batchesOf(keys, MARKS_PER_REQUEST)) {
    const found = await s3.marks(
      bucket,
      batch.map(key => ({ key, planned: true })),
    );
    if (found.some(each => each.public)) return batch.filter((_, i) => found[i].public);
  }
  return [];
}

async function findDeletion({ s3, bucket, signal }, { key, isFolder }) {
  return { deleted: isFolder && !(await s3.list(bucket, key, { max: 1, delimiter: '', signal })).rows.length };
}

const mark = (text, picture, look, title) =>
  h('b', { class: `badge ${look}`, title }, icon(picture), h('span', {}, text));

export function marks(place, item) {
  const { details = {} } = item,
    label = `Restore ${labelOf(item)} from archive`;
  return [
    details.error &&
      isFile(item) &&
      mark('Unknown', 'alert', '', `Failed to check whether this file is public or archived. ${details.error}`),
    details.deleted && mark('Deleted', 'trash', 'bad', 'Every file in this folder is deleted.'),
    details.public &&
      mark(
        'Public',
        'globe',
        'bad',
        `Anyone who can reach this server is allowed to read ${item.isFolder ? 'files in this folder' : 'this file'} without credentials.`,
      ),
    details.archived && mark('Archived', 'archive', 'warn', 'Restore this file to preview, download or copy it.'),
    details.archived &&
      place.may('RestoreObject') &&
      button('Restore', () => restoreArchived(place, [item]), { tabindex: '-1', 'aria-label': label }),
  ];
}
