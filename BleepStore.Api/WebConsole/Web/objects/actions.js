// Delete, restore, copy, move and rename actions for files and folders.
import { ask, askText, confirm } from '../lib/dialogs.js';
import { fill, h, icon } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { count, number } from '../lib/format.js';
import { field, select } from '../lib/forms.js';
import { attempt, say } from '../lib/notices.js';
import { run } from '../lib/tasks.js';

const LANES = 4, LARGEST_COPY = 5 * 2 ** 30, COPIED_PART = 2 ** 30, MOST_UNDONE = 5000;

export const nameOf = item => item.key.replace(/\/$/, '').split('/').pop();
const what = items => items.length === 1 ? nameOf(items[0]) : count(items.length, 'item');

/** Deletes files and folders. Offers undo in a versioned bucket, and asks for confirmation if versioning is off or unknown. */
export const remove = attempt(async (s3, bucket, items, { isVersioned, changed }) => {
  const note = items.some(i => i.isFolder) ? 'Folders are deleted with everything in them. ' : '';
  if (!isVersioned && !await confirm({ title: `Delete ${what(items)}?`, text: `${note}${isVersioned === false ? 'Versioning is off, so this cannot be undone.' : 'You may not be able to undo this.'}`, action: 'Delete' })) return;
  const markers = [];
  const task = run(`Delete ${what(items)}`, 'trash', async task => {
    let done = 0;
    for await (const some of s3.everything(bucket, items, { signal: task.signal })) {
      const refused = await s3.remove(bucket, some.map(o => ({ key: o.key })), { signal: task.signal, markers: isVersioned && markers.length < MOST_UNDONE ? markers : undefined });
      task.faults.push(...refused.map(r => [r.key, explain(r)]));
      done += some.length - refused.length;
      task.say(`${number(done)} deleted`);
    }
    return `${count(done, 'file')} deleted`;
  });
  await task.finished;
  changed();
  if (task.state !== 'done' || !markers.length || markers.length >= MOST_UNDONE) return;
  task.leave();
  say(`${what(items)} deleted`, ['Undo', () => restore(s3, bucket, markers, { changed })]);
});

/** Restores deleted files by removing their delete markers. If that is denied, copies the latest version instead. */
export const restore = attempt(async (s3, bucket, items, { changed }) => {
  let back = 0;
  for await (const some of s3.everything(bucket, items, { versions: true })) {
    const markers = some.filter(v => v.isMarker && v.isLatest !== false), refused = markers.length ? await s3.remove(bucket, markers) : [];
    for (const { key, code, message } of refused) {
      const { rows } = code === 'AccessDenied' ? await s3.listVersions(bucket, key) : { rows: [] }, last = rows.find(v => v.key === key && !v.isMarker);
      if (!last) throw Object.assign(new Error(message), { code });
      await s3.copy({ bucket, key, version: last.version }, bucket, key);
    }
    back += markers.length;
  }
  changed();
  say(!back ? `No deleted files in ${what(items)}` : items.length === 1 ? `${nameOf(items[0])} restored` : `${count(back, 'file')} restored`);
});

export const rename = (s3, bucket, item, { changed }) => {
  const old = nameOf(item), parent = item.key.slice(0, item.key.length - old.length - (item.isFolder ? 1 : 0));
  return askText({
    title: `Rename ${old}`, label: 'Name', value: old, action: 'Rename',
    send: async name => {
      const to = parent + name + (item.isFolder ? '/' : '');
      if (to === item.key) return;
      await refuseTaken(s3, bucket, to);
      transfer(s3, bucket, [item], { bucket, keyOf: key => to + key.slice(item.key.length), moves: true, title: `Rename ${old} to ${name}`, changed });
    },
  }, { onfocus: e => e.target.setSelectionRange(0, item.isFolder ? old.length : old.replace(/(?<=.)\.[^.]*$/, '').length) });
};

async function refuseTaken(s3, bucket, key) {
  const { rows } = await s3.list(bucket, key, { max: 1, delimiter: '' });
  if (rows.some(r => r.key === key || key.endsWith('/'))) throw new Error('That name is taken. Choose another one.');
}

/** Prompts for a destination folder, then copies or moves the items. */
export async function copyOrMove(s3, bucket, prefix, items, moves, { changed }) {
  const verb = moves ? 'Move' : 'Copy';
  let place = { bucket, prefix };
  const picker = await folderPicker(s3, place, chosen => { place = chosen; });
  await ask({
    title: `${verb} ${what(items)}`, action: `${verb} here`,
    send: async () => {
      if (place.bucket === bucket && items.some(i => i.isFolder && place.prefix.startsWith(i.key))) throw new Error('A folder cannot be copied or moved into itself.');
      if (place.bucket === bucket && place.prefix === prefix) throw new Error(`The destination is the same as the source. Choose another folder.`);
      for (const item of items) await refuseTaken(s3, place.bucket, place.prefix + item.key.slice(prefix.length));
      transfer(s3, bucket, items, { bucket: place.bucket, keyOf: key => place.prefix + key.slice(prefix.length), moves, title: `${verb} ${what(items)}`, changed });
      return true;
    },
  }, picker);
}

/** Prompts for a folder name and passes it to `send` with a trailing slash. */
export const askFolder = send => askText({ title: 'New folder', label: 'Name', action: 'Create folder', send: name => send(`${name.replace(/^\/+|\/+$/g, '')}/`) });

async function folderPicker(s3, start, chosen) {
  const buckets = await s3.listBuckets().catch(() => []), names = [...new Set([start.bucket, ...buckets.map(b => b.name)])];
  const list = h('div', { class: 'folders', role: 'group', 'aria-label': 'Folders' }), here = h('p', { class: 'soft', 'aria-live': 'polite' });
  const choice = select(names.map(n => [n, n]), start.bucket, { onchange: () => go(choice.value, '') });
  const go = async (bucket, prefix) => {
    chosen({ bucket, prefix });
    here.textContent = prefix ? `${bucket}/${prefix}` : `${bucket} (top level)`;
    const line = (label, picture, act) => h('button', { type: 'button', onclick: act }, icon(picture), h('span', { class: 'cut' }, label));
    const enter = (label, picture, to) => line(label, picture, async () => { await go(bucket, to); list.firstElementChild.focus(); });
    const { rows } = await s3.list(bucket, prefix).catch(e => ({ rows: [], fault: e }));
    fill(list, prefix && enter('Up', 'up', prefix.replace(/[^/]*\/$/, '')), rows.filter(r => r.isFolder).map(r => enter(nameOf(r), 'folder', r.key)),
      line('New folder', 'plus', () => askFolder(name => go(bucket, prefix + name))));
  };
  await go(start.bucket, start.prefix);
  return h('div', { class: 'stack' }, field('Bucket', choice), list, here);
}

/** Copies files and folders on the server. A move deletes each source only after it has been copied. */
function transfer(s3, bucket, items, { bucket: target, keyOf, moves, title, changed }) {
  const task = run(title, moves ? 'move' : 'copy', async task => {
    let done = 0;
    for await (const some of s3.everything(bucket, items, { signal: task.signal })) {
      const arrived = [];
      let next = 0;
      await Promise.all(Array.from({ length: LANES }, async () => {
        while (next < some.length) {
          const object = some[next++];
          try {
            await copyOne(s3, { bucket, key: object.key }, object.size, target, keyOf(object.key), task.signal);
            arrived.push({ key: object.key });
            task.say(`${number(++done)} done`);
          } catch (e) { task.signal.throwIfAborted(); task.faults.push([object.key, explain(e)]); }
        }
      }));
      if (moves && arrived.length) task.faults.push(...(await s3.remove(bucket, arrived)).map(r => [r.key, `Copied, but failed to delete the original: ${explain(r)}`]));
    }
    return `${count(done, 'file')} ${moves ? 'moved' : 'copied'}`;
  });
  task.finished.then(changed);
}

async function copyOne(s3, source, size, bucket, key, signal) {
  if (size <= LARGEST_COPY) { await s3.copy(source, bucket, key, {}, signal); return; }
  const [headers, tags] = await Promise.all([s3.head(source.bucket, source.key), s3.tags(source.bucket, source.key)]);
  const kept = Object.entries(headers).filter(([name]) => name.startsWith('x-amz-meta-') || /^(content-(type|disposition|encoding|language)|cache-control|expires)$/.test(name));
  const uploadId = await s3.beginUpload(bucket, key, { ...Object.fromEntries(kept), ...(tags.length && { 'x-amz-tagging': new URLSearchParams(tags).toString() }) });
  try {
    const parts = [];
    for (let from = 0, part = 1; from < size; from += COPIED_PART, part++) {
      signal.throwIfAborted();
      parts.push(await s3.copyPart(bucket, key, uploadId, part, source, from, Math.min(from + COPIED_PART, size) - 1, signal));
    }
    await s3.completeUpload(bucket, key, uploadId, parts);
  } catch (e) { await s3.abortUpload(bucket, key, uploadId).catch(() => {}); throw e; }
}
