// Renames, moves and copies files: gathers the facts for the plan, and takes its steps.
import { confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { count } from '../lib/format.js';
import { copyObject } from './copy.js';
import { findBegun, recordBegun, recordFinished } from './journal.js';
import { MARKS_PER_REQUEST } from './marks.js';
import { isTooLong, parentOf, plan } from './plan.js';
import { batchesOf, deleteFiles, inLanes, runJob } from './runner.js';

const BATCH_SIZE = 100,
  MOST_SINGLE_CHECKS = 200,
  MOST_SURVEYED = 20_000,
  MOST_SAMPLES = 1000;

function requirePossible({ refusals }) {
  if (!refusals.length) return;
  const more = refusals.length > 1 ? ` ${count(refusals.length - 1, 'other item')} cannot go there either.` : '';
  throw new Error(refusals[0].reason + more);
}

/**
 * Starts a 'rename', 'move' or 'copy'. Throws if the plan refuses it, and resolves to false if the user declines its warnings.
 * `target` is { name } or { destination }.
 */
export async function startTransfer(place, action, items, target, title) {
  const { s3, bucket } = place,
    draft = plan(action, items, { bucket, ...target });
  requirePossible(draft);
  if (!draft.steps.length) return true;

  const destination = target.destination ?? { bucket, prefix: parentOf(items[0].key) },
    route = { s3, bucket, destination };
  const [taken, exposed, versioning] = await Promise.all([
    findTaken(route, draft.steps),
    findExposed(route, draft.steps),
    place.checkVersioning(),
  ]);
  const targetVersioning =
    destination.bucket === bucket ? versioning : await s3.versioning(destination.bucket).catch(() => undefined);
  const begun = findBegun(route, draft.steps);
  const final = plan(action, items, { bucket, ...target, taken, begun, exposed, versioning, targetVersioning });
  requirePossible(final);
  const question = { title: `${title}?`, action: exposed.length ? 'Make public' : 'Continue' };
  if (
    final.warnings.length &&
    !(await confirm(
      question,
      final.warnings.map(text => h('p', {}, text)),
    ))
  )
    return false;
  runTransfer(route, final.steps, { isMove: action !== 'copy', title, changed: place.changed });
  return true;
}

async function findTaken({ s3, destination }, steps) {
  const taken = new Set();
  if (steps.length <= MOST_SINGLE_CHECKS) {
    await inLanes(steps, async ({ to, isFolder }) => {
      const { rows } = await s3.list(destination.bucket, to, { max: 1, delimiter: '' });
      if (rows.some(row => isFolder || row.key === to)) taken.add(to);
    });
    return taken;
  }
  let token;
  do {
    const page = await s3.list(destination.bucket, destination.prefix, { token });
    for (const row of page.rows) taken.add(row.key);
    token = page.next;
  } while (token);
  return taken;
}

/** Yields batches of the steps' files, each with its new key. */
async function* listFiles({ s3, bucket }, steps, signal) {
  yield* batchesOf(
    steps.filter(step => !step.isFolder),
    BATCH_SIZE,
  );
  for (const folder of steps.filter(step => step.isFolder)) {
    for await (const page of s3.listRecursively(bucket, [folder], { signal }))
      yield* batchesOf(
        page.map(file => ({ ...file, to: folder.to + file.key.slice(folder.key.length) })),
        BATCH_SIZE,
      );
  }
}

// Policies name folders and extensions, so beyond the first files, one of each kind stands for the others.
async function sample(route, steps) {
  const samples = new Map();
  let surveyed = 0;
  for await (const batch of listFiles(route, steps)) {
    for (const file of batch.filter(({ to }) => !isTooLong(to))) {
      const kind = surveyed++ < BATCH_SIZE ? file.to : `${parentOf(file.to)}*${/\.[^./]*$/.exec(file.to) ?? ''}`;
      samples.set(kind, file);
    }
    if (surveyed >= MOST_SURVEYED || samples.size >= MOST_SAMPLES) break;
  }
  return [...samples.values()];
}

/** Returns the keys of private files whose new names are public. */
async function findExposed(route, steps) {
  const { s3, bucket, destination } = route;
  for (const batch of batchesOf(await sample(route, steps), MARKS_PER_REQUEST)) {
    const after = await s3.marks(
      destination.bucket,
      batch.map(({ to }) => ({ key: to, planned: true })),
    );
    const open = batch.filter((_, i) => after[i].public);
    const before = open.length ? await s3.marks(bucket, open) : [];
    const exposed = open.filter((_, i) => !before[i].public);
    if (exposed.length) return exposed.map(file => file.key);
  }
  return [];
}

/** A move deletes each original only after this run has made or verified its copy, and only if the original has not changed since. */
function runTransfer(route, steps, { isMove, title, changed }) {
  const { s3, bucket, destination } = route;
  const describe = error => `Copied, but failed to delete the original: ${explain(error)}`;
  const work = async ledger => {
    const { signal } = ledger;
    recordBegun(route, steps);
    await deleteFiles(s3, bucket, [], ledger);
    for await (const batch of listFiles(route, steps, signal)) {
      const copied = [];
      await inLanes(
        batch.filter(({ key }) => !ledger.done.has(key)),
        async file => {
          try {
            const target = { bucket: destination.bucket, key: file.to };
            const ifMatch = await copyObject(s3, { bucket, key: file.key }, target, { isMove, isNew: true, signal });
            if (isMove) copied.push({ ...file, ifMatch });
            else ledger.finish(file.key);
          } catch (e) {
            ledger.fail(file.key, e);
          }
        },
      );
      await deleteFiles(s3, bucket, copied, ledger, describe);
    }
    if (!ledger.task.faults.length) recordFinished(route, steps);
  };
  runJob({
    title,
    picture: isMove ? 'move' : 'copy',
    work,
    summary: done => `${count(done, 'file')} ${isMove ? 'moved' : 'copied'}`,
    ended: () => changed(),
  });
}
