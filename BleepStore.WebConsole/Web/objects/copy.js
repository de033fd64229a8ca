// Server-side copies that keep the attributes which CopyObject would otherwise reset.
import { explain } from '../lib/errors.js';
import { visible } from '../lib/format.js';
import { say } from '../lib/notices.js';
import { pairsText } from '../lib/edits.js';
import { all, text } from '../lib/xml.js';
import { haveSameBytes, openContent, unlessUnreadable } from './compare.js';

const MAX_SINGLE_COPY = 5 * 2 ** 30,
  PART_SIZE = 2 ** 30;
const METADATA = /^(x-amz-meta-.*|content-(type|disposition|encoding|language)|cache-control|expires)$/;
const ENCRYPTION = /^x-amz-server-side-encryption(-aws-kms-key-id|-bucket-key-enabled)?$/;
const PLACEMENT = /^x-amz-(storage-class|website-redirect-location)$/;
const ACL_REJECTIONS = ['AccessDenied', 'AccessControlListNotSupported', 'NotImplemented'];

const pick = (headers, pattern) => Object.fromEntries(Object.entries(headers).filter(([name]) => pattern.test(name)));

/** Returns the content headers and user metadata from a HEAD response. */
export const metadataOf = headers => pick(headers, METADATA);

/**
 * Copies an object with its metadata, tags, encryption, storage class and website redirect. Resolves to the ETag of the source that was copied.
 * `source` is { bucket, key, version }, and `target` is { bucket, key }. The options are:
 * - `isMove`: The copy replaces the source, so within a bucket it also keeps the ACL, retention and legal hold.
 * - `grants`: The ACL of the copy, as request headers.
 * - `isNew`: Fails instead of overwriting an object. An identical object counts as the copy, because a response can be lost.
 * - `metadata`: Replaces the content headers and user metadata.
 */
export async function copyObject(
  s3,
  source,
  target,
  /** @type {Options} */ { isMove, isNew, grants, metadata, signal } = {},
) {
  const current = await s3.head(source.bucket, source.key, source.version, signal).catch(e => {
    throw e.status === 400
      ? new Error('The console cannot copy a file that is encrypted with a customer-provided key (SSE-C).')
      : e;
  });
  const isSameBucket = source.bucket === target.bucket,
    isLarge = +current['content-length'] > MAX_SINGLE_COPY;

  // Without these headers, CopyObject uses the target bucket's default encryption, and at least SSE-S3 for an encrypted source.
  const usesTargetDefault = !isSameBucket && !isLarge && current['x-amz-server-side-encryption'] === 'AES256';
  const protection = isMove && isSameBucket ? { ...lockOf(current), ...(await grantsOf(s3, source, signal)) } : {};
  const attributes = {
    ...pick(current, PLACEMENT),
    ...(!usesTargetDefault && pick(current, ENCRYPTION)),
    ...protection,
    ...grants,
  };
  const sourceCondition = { 'x-amz-copy-source-if-match': current.etag },
    targetCondition = isNew ? { 'if-none-match': '*' } : {};
  try {
    if (isLarge)
      await copyParts(
        s3,
        source,
        +current['content-length'],
        target,
        { ...(metadata ?? metadataOf(current)), ...attributes },
        sourceCondition,
        targetCondition,
        signal,
      );
    else
      await s3.copy(
        source,
        target.bucket,
        target.key,
        {
          ...(metadata && { ...metadata, 'x-amz-metadata-directive': 'REPLACE' }),
          ...attributes,
          ...sourceCondition,
          ...targetCondition,
        },
        signal,
      );
  } catch (e) {
    if (e.status === 412 || e.code === 'PreconditionFailed') {
      if (metadata && (await hasMetadata(s3, target, metadata, signal))) return current.etag;
      if (isNew && (await isCopy(s3, source, current, target, signal).catch(unlessUnreadable))) return current.etag;
      throw new Error('The file changed during the copy, or a different file has its name at the destination.', {
        cause: e,
      });
    }
    if (e.code === 'AccessDenied' && Object.keys(protection).length)
      throw new Error(
        `${explain(e).replace(/\.?$/, '.')} Keeping this file’s ACL, retention or legal hold requires permission to set them.`,
        { cause: e },
      );
    throw e;
  }
  return current.etag;
}

/** A copy over its own key can change the ETag, so its repetition after a lost response fails although the edit was made. */
async function hasMetadata(s3, { bucket, key }, metadata, signal) {
  const found = metadataOf(await s3.head(bucket, key, undefined, signal));
  return pairsText(Object.entries(found)) === pairsText(Object.entries(metadata));
}

/** True if the target has the source's content, metadata and tags. Entity tags can differ for the same content, so it may read both. */
async function isCopy(s3, source, headers, target, signal) {
  const found = await s3.head(target.bucket, target.key, undefined, signal);
  const describe = async (file, ofFile) => {
    const tags = ofFile['x-amz-tagging-count'] ? await s3.tags(file.bucket, file.key, file.version, signal) : [];
    return [ofFile['content-length'], pairsText(Object.entries(metadataOf(ofFile))), pairsText(tags)].join('\0');
  };
  if ((await describe(source, headers)) !== (await describe(target, found))) return false;
  if (found.etag === headers.etag) return true;
  return haveSameBytes(await openContent(s3, source, signal), await openContent(s3, target, signal));
}

/**
 * Makes an earlier version current by copying it with its ACL. If the bucket or the user's permissions do not allow that ACL, the copy is
 * private, and the user is told so.
 */
export async function restoreVersion(s3, source, options = {}) {
  const target = { bucket: source.bucket, key: source.key },
    grants = await grantsOf(s3, source, options.signal);
  try {
    await copyObject(s3, source, target, { ...options, grants });
  } catch (e) {
    if (!Object.keys(grants).length || !ACL_REJECTIONS.includes(e.code)) throw e;
    await copyObject(s3, source, target, options);
    say(`${visible(source.key)} was restored as a private file, because its ACL is not allowed.`);
  }
}

function lockOf(headers) {
  const isRetained = Date.parse(headers['x-amz-object-lock-retain-until-date']) > Date.parse(headers.date);
  return {
    ...(isRetained && pick(headers, /^x-amz-object-lock-(mode|retain-until-date)$/)),
    ...(headers['x-amz-object-lock-legal-hold'] === 'ON' && { 'x-amz-object-lock-legal-hold': 'ON' }),
  };
}

/** Returns the object's ACL as request headers. Returns none for a private object, or if the user cannot read the ACL. */
async function grantsOf(s3, { bucket, key, version }, signal) {
  const { xml } = await s3
    .read({ bucket, key, query: { acl: '', ...(version && { versionId: version }) }, signal })
    .catch(e => {
      if (e.status !== 403) throw e;
      return {};
    });
  const owner = text(all(xml, 'Owner')[0], 'ID'),
    grants = all(xml, 'Grant'),
    headers = {};
  if (grants.every(grant => text(grant, 'ID') === owner)) return headers;
  for (const grant of grants) {
    const name = `x-amz-grant-${text(grant, 'Permission').toLowerCase().replace('_', '-')}`,
      grantee = text(grant, 'URI') ? `uri="${text(grant, 'URI')}"` : `id="${text(grant, 'ID')}"`;
    headers[name] = headers[name] ? `${headers[name]}, ${grantee}` : grantee;
  }
  return headers;
}

async function copyParts(s3, source, size, { bucket, key }, headers, sourceCondition, targetCondition, signal) {
  const tags = await s3.tags(source.bucket, source.key, source.version, signal);
  const uploadId = await s3.beginUpload(bucket, key, {
    ...headers,
    ...(tags.length && { 'x-amz-tagging': new URLSearchParams(tags).toString() }),
  });
  try {
    const parts = [];
    for (let from = 0; from < size; from += PART_SIZE) {
      const range = `bytes=${from}-${Math.min(from + PART_SIZE, size) - 1}`;
      parts.push(
        await s3.copyPart(
          bucket,
          key,
          uploadId,
          parts.length + 1,
          source,
          { 'x-amz-copy-source-range': range, ...sourceCondition },
          signal,
        ),
      );
    }
    await s3.completeUpload(bucket, key, uploadId, parts, targetCondition);
  } catch (e) {
    await s3.abortUpload(bucket, key, uploadId).catch(() => {});
    throw e;
  }
}
