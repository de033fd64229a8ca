// Permanently deletes files with all of their versions, in an order that never makes an earlier version current.
import { count } from '../lib/format.js';
import { clock } from '../lib/sign.js';
import { unlessUnreadable } from './compare.js';
import { plan } from './plan.js';
import { inLanes, runJob } from './runner.js';

/** Yields pages of the versions under a prefix. A page has all versions of its keys. With `isExact`, the prefix is one key. */
export async function* listHistories(s3, bucket, prefix, /** @type {Options} */ { isExact = false, signal } = {}) {
  let rows = [],
    token;
  do {
    const page = await s3.listVersions(bucket, prefix, { token, delimiter: '', signal });
    rows = rows.concat(page.rows.filter(row => !isExact || row.key === prefix));
    token = !isExact || page.next?.key === prefix ? page.next : undefined;

    // The last key may continue on the next page.
    const open = token && rows.at(-1)?.key;
    yield rows.filter(row => row.key !== open);
    rows = rows.filter(row => row.key === open);
  } while (token);
}

/** Returns all versions of a key, newest first. */
export async function listHistory(s3, bucket, key, signal) {
  let found = [];
  for await (const rows of listHistories(s3, bucket, key, { isExact: true, signal })) found = found.concat(rows);
  return found;
}

/** Adds the `lock` to each version that the user can read. Listings do not include it. */
export async function readLocks({ s3, bucket, hasLock }, versions, signal) {
  if (hasLock === false) return;
  await inLanes(
    versions.filter(version => !version.isMarker),
    async version => {
      const headers = await s3.head(bucket, version.key, version.version, signal).catch(unlessUnreadable);
      version.lock = headers && {
        isHeld: headers['x-amz-object-lock-legal-hold'] === 'ON',
        mode: headers['x-amz-object-lock-mode'],
        until: headers['x-amz-object-lock-retain-until-date'],
      };
    },
  );
}

/** Plans the deletion of whole files, and records the refusals. `facts` is { bypass, onlyDeleted }. */
export async function planErasure(place, versions, ledger, facts) {
  await readLocks(place, versions, ledger.signal);
  const { steps, refusals } = plan('empty', versions, { ...facts, now: +clock.now() });
  for (const { key, reason } of refusals) ledger.fail(key, reason);
  return steps;
}

/** Deletes the given files, each of which must come with all of its versions. */
export async function eraseVersions(place, versions, ledger, facts) {
  const kept = new Set();
  for (const round of await planErasure(place, versions, ledger, facts)) {
    const steps = round.filter(version => !kept.has(version.key));
    const errors = await place.s3.remove(place.bucket, steps, { bypass: facts.bypass, signal: ledger.signal });
    for (const error of errors) {
      if (!kept.has(error.key)) ledger.fail(error.key, error);
      kept.add(error.key);
    }
    ledger.add(steps.length - errors.length);
  }
}

/** Starts a task that permanently deletes files that are already marked as deleted. */
export function eraseFiles(place, items, title) {
  const work = async ledger => {
    for (const { key } of items) {
      const versions = await listHistory(place.s3, place.bucket, key, ledger.signal);
      await eraseVersions(place, versions, ledger, { onlyDeleted: true });
    }
  };
  const summary = done => `${count(done, 'version')} permanently deleted`;
  runJob({ title, picture: 'trash', work, summary, ended: () => place.changed() });
}
