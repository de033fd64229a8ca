// What the file browser can do with the files and folders that it lists.
import { copyOrMove, remove, rename } from '../actions.js';
import { saveAll } from '../archive.js';
import { isArchiveClass, restoreArchived } from '../archived.js';
import { save } from '../file.js';
import { askPublic, copyUrl } from '../public.js';
import { share } from '../share.js';
import { showSpace } from '../space.js';
import { menu } from '../../lib/dom.js';

// A selected row that has never been visible has no marks.
export const archivedOf = items => items.filter(item => item.details?.archived ?? isArchiveClass(item.storageClass));

/** Downloads a single file as it is, and anything else as an archive. */
export const download = ({ s3, bucket, prefix, asOf }, items) =>
  items.length === 1 && !items[0].isFolder ? save(s3, bucket, items[0]) : saveAll(s3, bucket, prefix, items, asOf);

/** Opens the menu of actions for the items. */
export function showMenu(view, items, anchor) {
  const { s3, bucket, prefix, place, asOf, may, mayRead, mayWrite, mayDelete } = view;
  const [item] = items;
  const isOne = items.length === 1;
  const isCurrentFolder = !asOf && isOne && item.isFolder;
  const archived = archivedOf(items);
  const mayUnarchive = archived.length > 0 && may('RestoreObject');
  menu(anchor, [
    isOne && ['Open', item.isFolder ? 'folder' : 'eye', () => view.open(item)],
    mayUnarchive && ['Restore from archive', 'history', () => restoreArchived(place, archived)],
    mayRead && ['Download', 'download', () => download(view, items)],
    mayRead && isOne && !item.isFolder && ['Share', 'link', () => share(place, item)],
    isOne && item.details?.public && ['Copy URL', 'globe', () => copyUrl(place, item)],
    isCurrentFolder && may('PutBucketPolicy') && ['Public access…', 'link', () => askPublic(place, item.key)],
    isCurrentFolder && may('ListObjectVersions') && ['Space used', 'chart', () => showSpace(s3, bucket, item.key)],
    mayWrite && mayDelete && isOne && ['Rename', 'edit', () => rename(s3, bucket, item, place)],
    mayRead && !asOf && ['Copy to…', 'copy', () => copyOrMove(s3, bucket, prefix, items, false, place)],
    mayRead && mayDelete && ['Move to…', 'move', () => copyOrMove(s3, bucket, prefix, items, true, place)],
    mayDelete && ['Delete', 'trash', () => remove(s3, bucket, items, place), 'danger'],
  ]);
}
