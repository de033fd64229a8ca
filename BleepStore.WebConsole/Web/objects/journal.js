// Remembers the unfinished copies and moves in this browser, so that repeating one may write to the destination that it has created.
import { parentOf } from './plan.js';

const STORED = 'bleepstore.transfers',
  LIFETIME = 7 * 86_400_000;

function load() {
  try {
    const entries = Object.entries(JSON.parse(localStorage.getItem(STORED)) ?? {});
    return new Map(entries.filter(([, time]) => Date.now() - time < LIFETIME));
  } catch {
    return new Map();
  }
}

function save(entries) {
  try {
    localStorage.setItem(STORED, JSON.stringify(Object.fromEntries(entries)));
  } catch {
    // Without storage, only Try again can finish the action.
  }
}

// Files that keep their names share one entry, because a selection can have too many to store.
function idOf({ s3, bucket, destination }, { key, to, isFolder }) {
  const isShared = !isFolder && key.slice(parentOf(key).length) === to.slice(parentOf(to).length);
  const paths = isShared ? [parentOf(key), parentOf(to)] : [key, to];
  return JSON.stringify([s3.endpoint, bucket, destination.bucket, isShared, ...paths]);
}

/** Returns the new keys of the steps that an earlier run began. `route` is { s3, bucket, destination }. */
export function findBegun(route, steps) {
  const entries = load();
  return new Set(steps.filter(step => entries.has(idOf(route, step))).map(step => step.to));
}

export function recordBegun(route, steps) {
  const entries = load();
  for (const step of steps) entries.set(idOf(route, step), Date.now());
  save(entries);
}

export function recordFinished(route, steps) {
  const entries = load();
  for (const step of steps) entries.delete(idOf(route, step));
  save(entries);
}
