// Turns an action on files into steps, refusals and warnings. It sends no requests: callers gather the facts, and runner.js takes the steps.
import { count, date, visible } from '../lib/format.js';

const MAX_KEY_BYTES = 1024,
  MOST_UNCONFIRMED = 100;

export const nameOf = item => item.key.replace(/\/$/, '').split('/').pop();

/** The name to display. A key with two slashes in a row has a folder without a name. */
export const labelOf = item => visible(nameOf(item)) || '(no name)';
export const parentOf = key => key.replace(/[^/]*\/?$/, '');
export const isTooLong = key => new TextEncoder().encode(key).length > MAX_KEY_BYTES;

/** Returns why a file or folder cannot have this name, or undefined if it can. */
export function findNameFault(name) {
  if (name.includes('/')) return 'A name cannot contain a slash. To put something in another folder, use Move to….';
  if (!name.trim()) return 'Enter a name.';
  return name === '.' || name === '..' ? `The name ${name} is reserved. Choose another one.` : undefined;
}

/**
 * Returns { steps, refusals, warnings }. A refusal is { key, reason }. The user must accept the warnings before any step is taken.
 * `facts.versioning` is 'Enabled', 'Suspended', '' if it was never enabled, or undefined if it is unknown. Each action lists its other facts.
 */
export const plan = (action, sources, facts) => ({
  steps: [],
  refusals: [],
  warnings: [],
  ...planners[action](sources, facts),
});

const planners = {
  upload,
  rename([item], facts) {
    const reason = findNameFault(facts.name);
    if (reason) return { refusals: [{ key: item.key, reason }] };
    return transfer([item], { ...facts, destination: { bucket: facts.bucket, prefix: parentOf(item.key) } }, true);
  },
  move: (items, facts) => transfer(items, facts, true),
  copy: (items, facts) => transfer(items, facts, false),
  restore,
  undelete,
  rewrite: overwrite,
  delete: remove,
  erase,
  empty,
};

/**
 * Without versioning, a step must not replace a file unless the user has agreed, which `mayReplace` records.
 * Facts: `exposed`, the keys that are public.
 */
function upload(files, { versioning, mayReplace, exposed }) {
  const replaces = versioning === 'Enabled' || !!mayReplace;
  return {
    steps: files.filter(file => !isTooLong(file.key)).map(file => ({ ...file, replaces })),
    refusals: files.filter(file => isTooLong(file.key)).map(({ key }) => ({ key, reason: 'That name is too long.' })),
    warnings: warnOfExposure('The destination is public.', exposed),
  };
}

function warnOfExposure(cause, keys = []) {
  if (!keys.length) return [];
  const subject = visible(keys[0]) + (keys.length > 1 ? ' and other files' : '');
  return [`${cause} Anyone who can reach this server will be able to read ${subject} without credentials.`];
}

const foldersAbove = key => [...key.slice(0, -1).matchAll(/\//g)].map(slash => key.slice(0, slash.index + 1));

// A search can list both a folder and something in it.
function outermost(items) {
  const folders = new Set(items.filter(item => item.isFolder).map(item => item.key));
  return items.filter(item => !foldersAbove(item.key).some(folder => folders.has(folder)));
}

/**
 * Each step is an item with its new key, `to`.
 * Facts: `bucket`; `destination` as { bucket, prefix }; `name` for a rename; `targetVersioning`;
 * `taken`, the new keys that exist; `begun`, those that an unfinished run of the same action was writing; `exposed`, the files that would become public.
 */
function transfer(items, facts, isMove) {
  const { bucket, destination, name, taken = new Set(), begun = new Set(), exposed = [] } = facts;
  const isSameBucket = destination.bucket === bucket;
  const steps = outermost(items)
    .map(item => ({ ...item, to: destination.prefix + (name ?? nameOf(item)) + (item.isFolder ? '/' : '') }))
    .filter(step => !isSameBucket || step.to !== step.key);
  if (!steps.length) {
    const reason = 'The destination is the same as the source. Choose another folder.';
    return name === undefined ? { refusals: [{ key: items[0].key, reason }] } : {};
  }

  const sources = new Set(isSameBucket ? items.map(item => item.key) : []),
    parents = new Set([...sources].flatMap(foldersAbove)),
    targets = new Set();
  const findFault = ({ to }) => {
    const label = visible(nameOf({ key: to }));
    if (foldersAbove(to).some(folder => sources.has(folder))) return 'A folder cannot be copied or moved into itself.';
    if (sources.has(to) || parents.has(to)) return `The destination ${visible(to)} overlaps the selection.`;
    if (isTooLong(to)) return 'That name is too long.';
    if (targets.has(to)) return `Several selected items are named ${label}. Select only one of them.`;
    targets.add(to);
    if (!taken.has(to) || begun.has(to)) return undefined;
    return name === undefined
      ? `That name is taken: the destination already has ${label}.`
      : 'That name is taken. Choose another one.';
  };
  const refusals = steps.map(step => ({ key: step.key, reason: findFault(step) })).filter(({ reason }) => reason);
  if (refusals.length) return { refusals };

  const isSuspended = facts.targetVersioning === 'Suspended' || (isMove && facts.versioning === 'Suspended');
  const warnings = [
    ...warnOfExposure('The destination is public.', exposed),
    isSuspended &&
      `Versioning is suspended. An earlier version that was stored without versioning under ${isMove ? 'the old or the new' : 'the new'} name is lost for good.`,
  ];
  return { steps, warnings: warnings.filter(Boolean) };
}

/** Copies a version over its own key. Without versioning, that replaces the version "null". Facts: `versions`, all versions of the key. */
function overwrite([source], { versioning, versions }) {
  const lost = versions.find(other => other.version === 'null' && !other.isMarker && other.version !== source.version);
  if (versioning === 'Enabled' || !lost) return { steps: [source], warnings: [] };
  const reason = versioning === undefined ? 'If versioning is suspended,' : 'Versioning is suspended, so';
  const subject = lost.isLatest ? 'current content' : 'earlier version';
  return {
    steps: [source],
    warnings: [`${reason} this replaces the ${subject} from ${date(lost.modified)} for good. It cannot be undone.`],
  };
}

/** Makes an earlier version current. Facts: those of `overwrite`; `exposed`, which has the key if the copy would be public. */
function restore(sources, facts) {
  const { steps, warnings } = overwrite(sources, facts);
  return { steps, warnings: [...warnings, ...warnOfExposure('This version will be public.', facts.exposed)] };
}

/**
 * Brings back deleted files, each as { key, version }. Nobody watches this task, so it leaves a file that it could restore only with a loss.
 * Facts: `exposed`, the keys that are public; `versions`, all versions of the files that must be copied because their delete markers stay.
 */
function undelete(files, { versioning, versions = [], exposed }) {
  const losesVersion = file =>
    overwrite([file], { versioning, versions: versions.filter(({ key }) => key === file.key) }).warnings.length > 0;
  const reason = 'Restoring this file could replace an earlier version for good. Open the file, and use Versions.';
  return {
    steps: files.filter(file => !losesVersion(file)),
    refusals: files.filter(losesVersion).map(({ key }) => ({ key, reason })),
    warnings: warnOfExposure('The name is public.', exposed),
  };
}

/** Facts: `publicNote`, the warning about names that stay public; `contents` as { files, isPartial }, if the folders were counted. */
function remove(items, { versioning, publicNote, contents }) {
  const risk =
    versioning === undefined ? 'You may not be able to undo this.' : 'Versioning is off, so this cannot be undone.';
  const warnings = [
    versioning !== 'Enabled' && risk,
    versioning === 'Enabled' && items.length > MOST_UNCONFIRMED && 'You can restore them from Deleted files.',
    publicNote,
  ].filter(Boolean);
  const amount = contents ? `: ${contents.isPartial ? 'at least ' : ''}${count(contents.files, 'file')} in all` : '';
  if (warnings.length && items.some(item => item.isFolder))
    warnings.unshift(`Folders are deleted with everything in them${amount}.`);
  return { steps: outermost(items), warnings };
}

/** A version's `lock` is { isHeld, mode, until }. It is missing if the user cannot see it, and then only the server enforces it. */
function findLock({ lock }, { now, bypass }) {
  if (lock?.isHeld) return 'A legal hold protects a version of this file.';
  if (!lock?.mode || Date.parse(lock.until) <= now || (bypass && lock.mode === 'GOVERNANCE')) return undefined;
  return `A ${lock.mode.toLowerCase()} retention protects a version of this file until ${date(lock.until)}.`;
}

/** Permanently deletes one version. Facts: `versions`, newest first; `now`. */
function erase([source], facts) {
  const reason = findLock(source, facts);
  if (reason) return { refusals: [{ key: source.key, reason }] };
  const [current, next] = facts.versions,
    warnings = [`The version from ${date(source.modified)} cannot be recovered afterward.`];
  if (current?.version === source.version && next && !next.isMarker) {
    const effect = source.isMarker ? 'The deleted file comes back' : 'The file keeps existing';
    warnings.push(
      `${effect}: the version from ${date(next.modified)} becomes current, for everyone who can read the file.`,
    );
  }
  return { steps: [source], warnings };
}

/**
 * Permanently deletes files, given all of their versions. A file with a locked version keeps every version.
 * The steps are three rounds, and a file that fails in one must be left out of the rest, so that no earlier version ever becomes current.
 * Facts: `now`; `bypass`; `onlyDeleted`, which keeps the files that exist.
 */
function empty(versions, facts) {
  const reasons = new Map();
  for (const version of versions) {
    const exists = facts.onlyDeleted && version.isLatest && !version.isMarker;
    const reason = exists ? 'The file exists again, so it was kept.' : findLock(version, facts);
    if (reason && !reasons.has(version.key)) reasons.set(version.key, reason);
  }
  const free = versions.filter(version => !reasons.has(version.key));
  return {
    steps: [
      free.filter(version => !version.isLatest && !version.isMarker),
      free.filter(version => !version.isLatest && version.isMarker),
      free.filter(version => version.isLatest),
    ],
    refusals: [...reasons].map(([key, reason]) => ({ key, reason })),
  };
}
