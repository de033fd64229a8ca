// Delete, restore, copy, move and rename actions for files and folders.
import { ask, askText, confirm } from '../lib/dialogs.js';
import { count } from '../lib/format.js';
import { attempt, say } from '../lib/notices.js';
import { eraseFiles } from './erase.js';
import { folderPicker } from './picker.js';
import { labelOf, nameOf, plan } from './plan.js';
import { findPublicNote, publicNameWarning } from './public-name.js';
import { restore as restoreItems, restoreWhere } from './restore.js';
import { batchesOf, deleteFiles, runJob } from './runner.js';
import { startTransfer } from './transfer.js';

const MOST_COUNTED = 10_000,
  DELETE_BATCH_SIZE = 1000;

const describe = items => (items.length === 1 ? labelOf(items[0]) : count(items.length, 'item'));

async function countFiles({ s3, bucket }, items) {
  let files = 0;
  for await (const page of s3.listRecursively(bucket, items)) {
    if (files >= MOST_COUNTED) return { files, isPartial: true };
    files += page.filter(file => !file.key.endsWith('/')).length;
  }
  return { files, isPartial: false };
}

/** Deletes files and folders. Asks first if the plan has warnings, and offers Undo in a versioned bucket. */
export const remove = attempt(async (place, items) => {
  const [versioning, publicNote] = await Promise.all([place.checkVersioning(), findPublicNote(place, items)]);
  const { steps, warnings } = plan('delete', items, { versioning, publicNote });
  if (warnings.length) {
    const contents = await countFiles(place, steps);
    const text = plan('delete', items, { versioning, publicNote, contents }).warnings.join(' ');
    if (!(await confirm({ title: `Delete ${describe(items)}?`, text, action: 'Delete' }))) return;
  }
  runDeletion(place, steps, versioning === 'Enabled');
});

function runDeletion({ s3, bucket, checkVersioning, changed }, items, isVersioned) {
  const name = describe(items);
  const work = async ledger => {
    if (isVersioned && ledger.runs > 1 && (await checkVersioning()) !== 'Enabled')
      throw new Error('Failed to confirm that versioning is still on. Try again, or delete the rest from the list.');
    await deleteFiles(s3, bucket, [], ledger);
    for await (const page of s3.listRecursively(bucket, items, { signal: ledger.signal }))
      for (const batch of batchesOf(page, DELETE_BATCH_SIZE)) await deleteFiles(s3, bucket, batch, ledger);
  };
  const ended = (task, { done }) => {
    changed();
    if (task.state !== 'done' || !isVersioned || !done.size) return;
    task.leave();
    say(`${name} deleted`, [
      'Undo',
      () => restoreWhere(s3, bucket, items, file => done.has(file.key), { name, changed }),
    ]);
  };
  runJob({ title: `Delete ${name}`, picture: 'trash', work, summary: done => `${count(done, 'file')} deleted`, ended });
}

/** Permanently deletes every version of deleted files. */
export const erase = async (place, items) => {
  const title = `Permanently delete ${describe(items)}`;
  const text = 'All versions are deleted for good. This cannot be undone.';
  if (await confirm({ title: `${title}?`, text, action: 'Delete' })) eraseFiles(place, items, title);
};

export const restore = ({ s3, bucket, changed }, items) =>
  restoreItems(s3, bucket, items, { name: describe(items), changed });

export function rename(place, [item]) {
  const warning = publicNameWarning(place, [item]),
    old = nameOf(item);
  const send = async name =>
    name === old ||
    ((await warning.wasShown()) && startTransfer(place, 'rename', [item], { name }, `Rename ${old} to ${name}`));
  const selected = item.isFolder ? old : old.replace(/(?<=.)\.[^.]*$/, '');
  return askText(
    { title: `Rename ${old}`, label: 'Name', value: old, note: warning.element, action: 'Rename', send },
    { onfocus: e => e.target.setSelectionRange(0, selected.length) },
  );
}

/** Prompts for a destination folder, then copies or moves the items. `action` is 'copy' or 'move'. */
export async function copyOrMove(place, items, action) {
  const warning = action === 'move' ? publicNameWarning(place, items) : undefined,
    verb = action === 'move' ? 'Move' : 'Copy',
    title = `${verb} ${describe(items)}`;
  const picker = await folderPicker(place);
  const send = async () =>
    (!warning || (await warning.wasShown())) &&
    startTransfer(place, action, items, { destination: picker.read() }, title);
  await ask({ title, action: `${verb} here`, send }, picker.element, warning?.element);
  picker.stop();
}
