// The actions on files and folders, with what each needs. The row's menu, the toolbar, the panel and the keyboard all use this table.
import { copyOrMove, erase, remove, rename, restore } from './actions.js';
import { save, saveAll } from './archive.js';
import { isArchiveClass, restoreArchived } from './archived.js';
import { askPublic, copyUrl } from './public.js';
import { share } from './share.js';
import { showSpace } from './space.js';

// A selected row that has never been visible has no marks.
const archivedOf = items => items.filter(item => item.details?.archived ?? isArchiveClass(item.storageClass));
const isOne = items => items.length === 1;
const isFile = items => isOne(items) && !items[0].isFolder;
const isFolder = items => isOne(items) && !!items[0].isFolder;

/**
 * `needs` are S3 operations, and `fits` tests the items. `views` are 'current' (the default), 'earlier' and 'deleted'.
 * Every command is in the row's menu. `also` adds it to the 'toolbar', the panel's 'buttons' or the panel's 'more' menu.
 */
export const COMMANDS = [
  {
    label: 'Open',
    icon: 'eye',
    views: ['current', 'earlier', 'deleted'],
    fits: isOne,
    run: (place, [item]) => place.open(item),
  },
  {
    label: 'Restore from archive',
    icon: 'history',
    needs: ['RestoreObject'],
    views: ['current', 'earlier'],
    also: ['toolbar'],
    fits: items => archivedOf(items).length > 0,
    run: (place, items) => restoreArchived(place, archivedOf(items)),
  },
  {
    label: 'Download',
    icon: 'download',
    needs: ['GetObject'],
    views: ['current', 'earlier'],
    also: ['toolbar', 'buttons'],
    run: (place, items) => (isFile(items) ? save(place, items[0]) : saveAll(place, items)),
  },
  {
    label: 'Share',
    icon: 'link',
    needs: ['GetObject'],
    views: ['current', 'earlier'],
    also: ['buttons'],
    fits: isFile,
    run: (place, [item]) => share(place, item),
  },
  {
    label: 'Copy URL',
    icon: 'globe',
    views: ['current', 'earlier'],
    also: ['buttons'],
    fits: items => isFile(items) && !!items[0].details?.public,
    run: (place, [item]) => copyUrl(place, item),
  },
  {
    label: 'Public access…',
    icon: 'link',
    needs: ['PutBucketPolicy'],
    fits: isFolder,
    run: (place, [item]) => askPublic(place, item.key),
  },
  {
    label: 'Space used',
    icon: 'chart',
    needs: ['ListObjectVersions'],
    fits: isFolder,
    run: ({ s3, bucket }, [item]) => showSpace(s3, bucket, item.key),
  },
  {
    label: 'Rename',
    icon: 'edit',
    needs: ['GetObject', 'PutObject', 'DeleteObject'],
    also: ['more'],
    key: 'F2',
    removes: true,
    fits: isOne,
    run: rename,
  },
  {
    label: 'Copy to…',
    icon: 'copy',
    needs: ['GetObject'],
    also: ['toolbar', 'more'],
    run: (place, items) => copyOrMove(place, items, 'copy'),
  },
  {
    label: 'Move to…',
    icon: 'move',
    needs: ['GetObject', 'DeleteObject'],
    also: ['toolbar', 'more'],
    removes: true,
    run: (place, items) => copyOrMove(place, items, 'move'),
  },
  {
    label: 'Delete',
    icon: 'trash',
    look: 'danger',
    needs: ['DeleteObject'],
    also: ['toolbar', 'more'],
    key: 'Delete',
    removes: true,
    run: remove,
  },
  {
    label: 'Restore',
    icon: 'history',
    needs: ['PutObject', 'DeleteObject'],
    views: ['deleted'],
    also: ['toolbar'],
    run: restore,
  },
  {
    label: 'Delete permanently',
    icon: 'trash',
    look: 'danger',
    needs: ['DeleteObjectVersion'],
    views: ['deleted'],
    also: ['toolbar'],
    fits: items => items.every(item => !item.isFolder),
    run: erase,
  },
];

/** Returns the commands that the user can apply to the items in a view. */
export const commandsFor = ({ may }, view, items) =>
  COMMANDS.filter(
    ({ views = ['current'], needs = [], fits }) => views.includes(view) && needs.every(may) && (fits?.(items) ?? true),
  );

/** Returns a command as an item for `menu`. */
export const menuItemOf = (command, place, items) => [
  command.label,
  command.icon,
  () => command.run(place, items),
  command.look,
];
