// Uploads files directly to S3. Large files use multipart uploads, which resume when the same file is selected again.
import { confirm } from '../lib/dialogs.js';
import { isAbort } from '../lib/errors.js';
import { bytes, count, number } from '../lib/format.js';
import { withRetries } from '../lib/http.js';
import { haveSameBytes, openContent, unlessUnreadable } from './compare.js';
import { plan } from './plan.js';
import { inLanes, runJob } from './runner.js';

const MB = 2 ** 20,
  PART = 8 * MB,
  MOST_PARTS = 9000,
  LANES = 4,
  TRIES = 12,
  STORED = 'bleepstore.uploads';

// Browsers allow six connections per host. Leave some free for browsing during an upload.
let free = LANES;
const waiting = [];
async function inLane(send) {
  if (free > 0) free--;
  else
    await new Promise(resolve => {
      waiting.push(resolve);
    });
  try {
    return await send();
  } finally {
    const next = waiting.shift();
    if (next) next();
    else free++;
  }
}

const open = {
  all() {
    try {
      return JSON.parse(localStorage.getItem(STORED)) ?? {};
    } catch {
      return {};
    }
  },
  save(change) {
    const all = this.all();
    change(all);
    localStorage.setItem(STORED, JSON.stringify(all));
  },
};
const active = new Set();
const idOf = (s3, bucket, key) => `${s3.endpoint}/${bucket}/${key}`;

const isTaken = e => e.status === 412 || e.code === 'PreconditionFailed';

/**
 * Uploads a list of { key, file } entries. It asks before it replaces a file for good.
 * - `checkVersioning`: resolves to the bucket's versioning status
 * - `mayReplace`: the user has agreed to replace these files
 * - `landed`: called periodically as files complete, and once at the end
 */
export function upload(s3, bucket, files, /** @type {Options} */ { checkVersioning, mayReplace, landed }) {
  const total = files.reduce((sum, f) => sum + f.file.size, 0),
    title = files.length === 1 ? files[0].file.name : count(files.length, 'file');
  const work = async ledger => {
    const { task, signal } = ledger,
      taken = [];
    const { steps, refusals } = plan('upload', files, { versioning: await checkVersioning?.(), mayReplace });
    for (const { key, reason } of refusals) ledger.fail(key, reason);
    let sent = files.filter(({ key }) => ledger.done.has(key)).reduce((sum, f) => sum + f.file.size, 0),
      told = performance.now();
    const tell = () => {
      task.progress(total ? sent : ledger.total, total || files.length);
      const share = files.length > 1 ? `${number(ledger.total)} of ${number(files.length)}, ` : '';
      task.say(`${share}${bytes(sent)} of ${bytes(total)}`);
    };
    const send = async step => {
      let before = 0;
      const progress = n => {
        sent += n - before;
        before = n;
        tell();
      };
      const waits = () => task.waits('Waiting for the server. The upload will resume automatically.');
      try {
        signal.throwIfAborted();
        await sendOnce(s3, bucket, step, ledger, { ...step, signal, progress, waits });
        ledger.finish(step.key);
        progress(step.file.size);
      } catch (e) {
        progress(0);
        if (isTaken(e)) taken.push({ ...step, staged: e.staged });
        else ledger.fail(step.key, e);
      }
      if (performance.now() - told > 1500) {
        told = performance.now();
        landed();
      }
    };
    tell();
    await inLanes(
      steps.filter(({ key }) => !ledger.done.has(key)),
      send,
    );
    if (!taken.length) return `${bytes(sent)} uploaded`;
    askToReplace(s3, bucket, taken, landed);
    return `${ledger.summary}, ${number(taken.length)} already existed`;
  };
  return runJob({
    title,
    picture: 'upload',
    work,
    summary: done => `${count(done, 'file')} uploaded`,
    ended: () => landed(),
  });
}

async function isStored(s3, bucket, { key, file }, signal) {
  const headers = await s3.head(bucket, key, undefined, signal);
  if (+headers['content-length'] !== file.size) return false;
  return haveSameBytes(file.stream(), await openContent(s3, { bucket, key }, signal));
}

/** Stores a file. After a lost response, it first looks whether the file has arrived. */
async function sendOnce(s3, bucket, step, ledger, options) {
  const { key, file } = step,
    { signal, waits } = options;
  const hasArrived = async () => ledger.unknown.has(key) && isStored(s3, bucket, step, signal).catch(unlessUnreadable);
  const commit = send =>
    withRetries(
      async () => {
        if (await hasArrived()) return;
        const isRepeat = ledger.unknown.has(key);
        ledger.unknown.set(key, step);

        // The earlier request may arrive only after that look.
        await send().catch(async e => {
          if (!isRepeat || !isTaken(e) || !(await hasArrived())) throw e;
        });
      },
      { signal, tries: TRIES, waits },
    );
  try {
    if (file.size <= PART) await inLane(() => commit(() => sendWhole(s3, bucket, key, file, options)));
    else if (!(await hasArrived())) await sendParts(s3, bucket, key, file, { ...options, commit });
  } catch (e) {
    if (e.status >= 400 && e.status < 500) ledger.unknown.delete(key);
    if (!isTaken(e) || !key.endsWith('/')) throw e;
  }
}

/** The browser reports a file that has changed since it was chosen like a lost connection. */
const explainUnreadable = file => async error => {
  if (error.status !== 0) throw error;
  await file
    .slice(0, 1)
    .arrayBuffer()
    .catch(() => {
      throw new Error('The file was changed or removed on this computer during the upload. Choose it again.');
    });
  throw error;
};

async function askToReplace(s3, bucket, taken, landed) {
  const [{ key }] = taken,
    isOne = taken.length === 1,
    name = key.split('/').pop();
  const yes = await confirm({
    title: isOne ? `Replace ${name}?` : `Replace ${count(taken.length, 'file')}?`,
    action: 'Replace',
    text: isOne
      ? 'A file with this name already exists. Its content will be lost.'
      : `These files already exist: ${taken
          .slice(0, 5)
          .map(f => f.key.split('/').pop())
          .join(', ')}${taken.length > 5 ? ' and others' : ''}. Their content will be lost.`,
  });
  if (yes) {
    upload(s3, bucket, taken, { mayReplace: true, landed });
    return;
  }
  await Promise.all(taken.map(({ staged }) => discard(s3, staged)));
  landed();
}

const conditionOf = replaces => (replaces ? {} : { 'if-none-match': '*' });

const sendWhole = (s3, bucket, key, file, { replaces, signal, progress }) =>
  s3
    .put(bucket, key, file, { type: file.type, headers: conditionOf(replaces), signal, progress })
    .catch(explainUnreadable(file));

/** If the file appeared meanwhile, the error has the `staged` upload, which can be completed without sending its parts again. */
async function complete(s3, staged, replaces, commit) {
  const { bucket, key, uploadId, tags } = staged;
  try {
    await commit(() => s3.completeUpload(bucket, key, uploadId, tags, conditionOf(replaces), { tries: 1 }));
  } catch (e) {
    throw Object.assign(e, { staged });
  }
  open.save(all => {
    delete all[idOf(s3, bucket, key)];
  });
}

async function sendParts(s3, bucket, key, file, { replaces, staged, signal, progress, waits, commit }) {
  if (staged) {
    await complete(s3, staged, replaces, commit);
    return;
  }
  if (!replaces && (await exists(s3, bucket, key, signal)))
    throw Object.assign(new Error('The file already exists.'), { status: 412 });
  const size = Math.max(PART, Math.ceil(file.size / MOST_PARTS / MB) * MB),
    parts = Math.ceil(file.size / size),
    id = idOf(s3, bucket, key);
  active.add(id);
  try {
    const { uploadId, known } = (await resumed(s3, bucket, key, file)) ?? {
      uploadId: await s3.beginUpload(bucket, key, { 'content-type': file.type || 'application/octet-stream' }),
      known: new Map(),
    };
    open.save(all => {
      all[id] = { uploadId, bucket, key, size: file.size, modified: file.lastModified };
    });
    const tags = [],
      sent = Array(parts).fill(0);
    const tell = (i, n) => {
      sent[i] = n;
      progress(sent.reduce((a, b) => a + b, 0));
    };
    await Promise.all(
      Array.from({ length: parts }, async (_, i) => {
        const part = file.slice(i * size, (i + 1) * size),
          there = known.get(i + 1);
        if (there?.size === part.size) {
          tags[i] = there.tag;
          tell(i, part.size);
          return;
        }
        await inLane(async () => {
          signal.throwIfAborted();
          tags[i] = await withRetries(
            () =>
              s3
                .putPart(bucket, key, uploadId, i + 1, part, { signal, progress: n => tell(i, n) })
                .catch(explainUnreadable(file)),
            { signal, tries: TRIES, waits },
          );
        });
        tell(i, part.size);
      }),
    );
    await complete(s3, { bucket, key, uploadId, tags }, replaces, commit);
  } catch (e) {
    // Abort a canceled upload, but keep a failed one so that it can be resumed.
    if (isAbort(e)) await discard(s3, open.all()[id]);
    throw e;
  } finally {
    active.delete(id);
  }
}

/** Finds an earlier upload of the same file and its completed parts. */
async function resumed(s3, bucket, key, file) {
  const begun = open.all()[idOf(s3, bucket, key)];
  if (!begun || begun.size !== file.size || begun.modified !== file.lastModified) return undefined;
  try {
    return { uploadId: begun.uploadId, known: await s3.parts(bucket, key, begun.uploadId) };
  } catch {
    return undefined;
  }
}

async function exists(s3, bucket, key, signal) {
  try {
    await s3.head(bucket, key, undefined, signal);
    return true;
  } catch (e) {
    if (e.status === 404) return false;
    throw e;
  }
}

/** Lists a folder's resumable uploads: those that this browser started and the server still has. */
export async function interrupted(s3, bucket, prefix) {
  const mine = Object.values(open.all()).filter(
    u =>
      u.bucket === bucket &&
      u.key.startsWith(prefix) &&
      !u.key.slice(prefix.length).includes('/') &&
      !active.has(idOf(s3, bucket, u.key)),
  );
  const found = await Promise.all(
    mine.map(async u =>
      (await s3.openUploads(bucket, u.key)).some(o => o.id === u.uploadId)
        ? u
        : open.save(all => {
            delete all[idOf(s3, bucket, u.key)];
          }),
    ),
  );
  return found.filter(Boolean);
}

/** Aborts an interrupted upload. */
export async function discard(s3, upload) {
  if (!upload) return;
  open.save(all => {
    delete all[idOf(s3, upload.bucket, upload.key)];
  });
  await s3.abortUpload(upload.bucket, upload.key, upload.uploadId).catch(() => {});
}

/** Returns the dropped files, including the contents of dropped folders. An empty folder is a key that ends in a slash. */
export async function droppedFiles(items, prefix) {
  const files = [],
    entries = [...items].filter(i => i.kind === 'file').map(i => i.webkitGetAsEntry?.() ?? i.getAsFile());
  const walk = async (entry, path) => {
    if (entry instanceof File) {
      files.push({ key: path + entry.name, file: entry });
      return;
    }
    if (entry.isFile) {
      files.push({
        key: path + entry.name,
        file: await new Promise((ok, no) => {
          entry.file(ok, no);
        }),
      });
      return;
    }
    const reader = entry.createReader(),
      before = files.length;
    for (
      let some;
      (some = await new Promise((ok, no) => {
        reader.readEntries(ok, no);
      })).length;
    )
      for (const e of some) await walk(e, `${path}${entry.name}/`);
    if (files.length === before) files.push({ key: `${path}${entry.name}/`, file: new File([], entry.name) });
  };
  for (const entry of entries) await walk(entry, prefix);
  return files;
}

/** Converts a file picker's selection to upload entries. */
export const chosenFiles = (list, prefix) =>
  [...list].map(file => ({ key: prefix + (file.webkitRelativePath || file.name), file }));
