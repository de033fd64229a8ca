// Takes the steps of a plan in a background task. It remembers each file's state, so that Try again finishes the rest.
import { explain, isAbort } from '../lib/errors.js';
import { withRetries } from '../lib/http.js';
import { run } from '../lib/tasks.js';

const LANES = 4;

/** What has happened to the files of a job, across all of its runs. */
class Ledger {
  /** The keys that are finished. */
  done = new Set();

  /** The steps whose last request got no response, by key. */
  unknown = new Map();
  total = 0;
  runs = 0;
  task;
  #job;

  constructor(job) {
    this.#job = job;
  }

  get signal() {
    return this.task.signal;
  }

  get summary() {
    return this.#job.summary(this.total, this.task.faults.length);
  }

  finish(key) {
    this.done.add(key);
    this.unknown.delete(key);
    this.add(1);
  }

  /** Counts finished steps that need not be remembered, because no listing returns them again. */
  add(finished) {
    this.total += finished;
    this.task.say(this.summary);
  }

  /** Records a file's failure. An outage or Stop ends the run instead, because the other files would fail too. */
  fail(key, error) {
    if (isAbort(error) || error.status === 0) throw error;
    this.task.faults.push([key, typeof error === 'string' ? error : explain(error)]);
  }

  waits = () => this.task.waits('Waiting for the server…');
}

/**
 * Starts a job, which is { title, picture, work, summary, ended }.
 * `work` takes the ledger and must be safe to repeat. `summary` takes the numbers of finished and failed steps. `ended` follows every run.
 */
export function runJob(job, ledger = new Ledger(job)) {
  const task = run(job.title, job.picture, async task => {
    ledger.task = task;
    ledger.runs++;
    task.retry = () => runJob(job, ledger);
    try {
      return (await job.work(ledger)) ?? ledger.summary;
    } catch (e) {
      task.unfinished = `${ledger.summary} so far.`;
      throw e;
    }
  });
  task.finished.then(() => job.ended(task, ledger));
  return task;
}

/** Calls `act` for a few items at a time. After a failure, it starts no more, and throws once the others have ended. */
export async function inLanes(items, act) {
  let next = 0;
  const errors = [];
  const lane = async () => {
    while (next < items.length && !errors.length) await act(items[next++]).catch(e => errors.push(e));
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  if (errors.length) throw errors[0];
}

/** Returns the listing's row for a key, or undefined if no such file exists. */
export async function findFile(s3, bucket, key, signal) {
  const { rows } = await s3.list(bucket, key, { max: 1, delimiter: '', signal });
  return rows.find(row => row.key === key);
}

/**
 * Deletes files, and finishes them in the ledger. A step is { key, etag, modified, ifMatch }.
 * After a lost response, it looks before it deletes again, because the name may belong to a new file by then.
 */
export async function deleteFiles(s3, bucket, steps, ledger, describe = explain) {
  const { signal, waits } = ledger,
    pending = new Map(steps.filter(({ key }) => !ledger.done.has(key)).map(step => [step.key, step]));
  const resolve = async sent => {
    const found = await findFile(s3, bucket, sent.key, signal);
    ledger.unknown.delete(sent.key);
    if (found && found.etag === sent.etag && found.modified === (sent.modified ?? found.modified)) return;
    pending.delete(sent.key);
    if (!found) return ledger.finish(sent.key);
    ledger.done.add(sent.key);
    ledger.fail(sent.key, 'Another file was stored under this name in the meantime, and was kept.');
  };
  const attempt = async () => {
    await inLanes([...ledger.unknown.values()], resolve);
    const batch = [...pending.values()];
    for (const step of batch) ledger.unknown.set(step.key, step);
    const errors = await s3.remove(
      bucket,
      batch.map(({ key, ifMatch }) => ({ key, ifMatch })),
      { signal, tries: 1 },
    );
    const failed = new Map(errors.filter(error => error.code !== 'NoSuchKey').map(error => [error.key, error]));
    for (const { key } of batch) {
      ledger.unknown.delete(key);
      if (failed.has(key)) ledger.fail(key, describe(failed.get(key)));
      else ledger.finish(key);
    }
  };
  await withRetries(attempt, { signal, waits });
}

/** Splits a list into batches. */
export const batchesOf = (items, size) =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
