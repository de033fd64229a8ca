// Delete, restore, copy, move and rename actions for files and folders.
import { ask, askText, confirm } from '../lib/dialogs.js';
import { fill, h, icon } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { count, number, visible } from '../lib/format.js';
import { field, select } from '../lib/forms.js';
import { attempt, say } from '../lib/notices.js';
import { run } from '../lib/tasks.js';
import { copyObject } from './copy.js';
import { publicNameWarning } from './public-name.js';
import { restore as restoreItems, restoreWhere } from './restore.js';

const CONCURRENT_COPIES = 4,
  MAX_UNDO_MARKERS = 5000;

export const nameOf = item => item.key.replace(/\/$/, '').split('/').pop();

/** The name to display. A key with two slashes in a row has a folder without a name. */
export const labelOf = item => visible(nameOf(item)) || '(no name)';
const describe = items => (items.length === 1 ? labelOf(items[0]) : count(items.length, 'item'));

/** Deletes files and folders. Offers undo in a versioned bucket, and asks for confirmation if versioning is off or unknown. */
export const remove = attempt(async (s3, bucket, items, { checkVersioning, changed }) => {
  const isVersioned = await checkVersioning();
  const note = items.some(i => i.isFolder) ? 'Folders are deleted with everything in them. ' : '';
  if (
    !isVersioned &&
    !(await confirm({
      title: `Delete ${describe(items)}?`,
      text: `${note}${isVersioned === false ? 'Versioning is off, so this cannot be undone.' : 'You may not be able to undo this.'}`,
      action: 'Delete',
    }))
  )
    return;
  const markers = [];
  const task = run(`Delete ${describe(items)}`, 'trash', async task => {
    let done = 0;
    for await (const batch of s3.listRecursively(bucket, items, { signal: task.signal })) {
      const errors = await s3.remove(
        bucket,
        batch.map(o => ({ key: o.key })),
        { signal: task.signal, markers: isVersioned && markers.length < MAX_UNDO_MARKERS ? markers : undefined },
      );
      task.faults.push(...errors.map(r => [r.key, explain(r)]));
      done += batch.length - errors.length;
      task.say(`${number(done)} deleted`);
    }
    return `${count(done, 'file')} deleted`;
  });
  await task.finished;
  changed();
  if (task.state !== 'done' || !markers.length || markers.length >= MAX_UNDO_MARKERS) return;
  task.leave();
  const keys = new Set(markers.map(marker => marker.key));
  say(`${describe(items)} deleted`, [
    'Undo',
    () => restoreWhere(s3, bucket, items, file => keys.has(file.key), { name: describe(items), changed }),
  ]);
});

export const restore = (s3, bucket, items, { changed }) =>
  restoreItems(s3, bucket, items, { name: describe(items), changed });

export const rename = (s3, bucket, item, { may, changed }) => {
  const warning = publicNameWarning({ s3, bucket, may }, [item]);
  const old = nameOf(item),
    parent = item.key.slice(0, item.key.length - old.length - (item.isFolder ? 1 : 0));
  return askText(
    {
      title: `Rename ${old}`,
      label: 'Name',
      value: old,
      note: warning.element,
      action: 'Rename',
      send: async name => {
        const to = parent + name + (item.isFolder ? '/' : '');
        if (to === item.key) return true;
        if (!(await warning.wasShown())) return false;
        await requireUnusedName(s3, bucket, to);
        transfer(s3, bucket, [item], {
          bucket,
          keyOf: key => to + key.slice(item.key.length),
          isMove: true,
          title: `Rename ${old} to ${name}`,
          changed,
        });
        return true;
      },
    },
    {
      onfocus: e =>
        e.target.setSelectionRange(0, item.isFolder ? old.length : old.replace(/(?<=.)\.[^.]*$/, '').length),
    },
  );
};

async function requireUnusedName(s3, bucket, key) {
  const { rows } = await s3.list(bucket, key, { max: 1, delimiter: '' });
  if (rows.some(r => r.key === key || key.endsWith('/'))) throw new Error('That name is taken. Choose another one.');
}

/** Prompts for a destination folder, then copies or moves the items. */
export async function copyOrMove(s3, bucket, prefix, items, isMove, { may, changed }) {
  const warning = isMove && publicNameWarning({ s3, bucket, may }, items);
  const verb = isMove ? 'Move' : 'Copy';
  let place = { bucket, prefix };
  const picker = await folderPicker(s3, place, chosen => {
    place = chosen;
  });
  await ask(
    {
      title: `${verb} ${describe(items)}`,
      action: `${verb} here`,
      send: async () => {
        if (place.bucket === bucket && items.some(i => i.isFolder && place.prefix.startsWith(i.key)))
          throw new Error('A folder cannot be copied or moved into itself.');
        if (place.bucket === bucket && place.prefix === prefix)
          throw new Error(`The destination is the same as the source. Choose another folder.`);
        if (warning && !(await warning.wasShown())) return false;
        for (const item of items)
          await requireUnusedName(s3, place.bucket, place.prefix + item.key.slice(prefix.length));
        transfer(s3, bucket, items, {
          bucket: place.bucket,
          keyOf: key => place.prefix + key.slice(prefix.length),
          isMove,
          title: `${verb} ${describe(items)}`,
          changed,
        });
        return true;
      },
    },
    picker,
    warning && warning.element,
  );
}

/** Prompts for a folder name and passes it to `send` with a trailing slash. */
export const askFolder = send =>
  askText({
    title: 'New folder',
    label: 'Name',
    action: 'Create folder',
    send: name => send(`${name.replace(/^\/+|\/+$/g, '')}/`),
  });

async function folderPicker(s3, start, chosen) {
  const buckets = await s3.listBuckets().catch(() => []),
    names = [...new Set([start.bucket, ...buckets.map(b => b.name)])];
  const list = h('div', { class: 'folders', role: 'group', 'aria-label': 'Folders' }),
    here = h('p', { class: 'soft', 'aria-live': 'polite' });
  const choice = select(
    names.map(n => [n, n]),
    start.bucket,
    { onchange: () => go(choice.value, '') },
  );
  const go = async (bucket, prefix) => {
    chosen({ bucket, prefix });
    here.textContent = prefix ? `${bucket}/${prefix}` : `${bucket} (top level)`;
    const line = (label, iconName, act) =>
      h('button', { type: 'button', onclick: act }, icon(iconName), h('span', { class: 'cut' }, label));
    const enter = (label, iconName, to) =>
      line(label, iconName, async () => {
        await go(bucket, to);
        list.firstElementChild.focus();
      });
    const { rows } = await s3.browse(bucket, prefix).catch(() => ({ rows: [] }));
    fill(
      list,
      prefix && enter('Up', 'up', prefix.replace(/[^/]*\/$/, '')),
      rows.filter(r => r.isFolder).map(r => enter(labelOf(r), 'folder', r.key)),
      line('New folder', 'plus', () => askFolder(name => go(bucket, prefix + name))),
    );
  };
  await go(start.bucket, start.prefix);
  return h('div', { class: 'stack' }, field('Bucket', choice), list, here);
}

/** Copies files and folders on the server. A move deletes each source only after it has been copied, and only if it has not changed since. */
function transfer(s3, bucket, items, { bucket: target, keyOf, isMove, title, changed }) {
  const task = run(title, isMove ? 'move' : 'copy', async task => {
    let done = 0;
    for await (const batch of s3.listRecursively(bucket, items, { signal: task.signal })) {
      const copied = [];
      let next = 0;
      await Promise.all(
        Array.from({ length: CONCURRENT_COPIES }, async () => {
          while (next < batch.length) {
            const object = batch[next++];
            try {
              const etag = await copyObject(
                s3,
                { bucket, key: object.key },
                { bucket: target, key: keyOf(object.key) },
                { isMove, isNew: true, signal: task.signal },
              );
              copied.push({ key: object.key, ifMatch: etag });
              task.say(`${number(++done)} done`);
            } catch (e) {
              task.signal.throwIfAborted();
              task.faults.push([object.key, explain(e)]);
            }
          }
        }),
      );
      const errors = isMove ? await s3.remove(bucket, copied) : [];
      task.faults.push(...errors.map(r => [r.key, `Copied, but failed to delete the original: ${explain(r)}`]));
      done -= errors.length;
    }
    return `${count(done, 'file')} ${isMove ? 'moved' : 'copied'}`;
  });
  task.finished.then(changed);
}
