// The console's S3 client.
import { request, withRetries } from './http.js';
import { adminRequest, endpoint, home } from './session.js';
import { base64, clock, encode, presigned, sha256, signed, urlPathOf } from './sign.js';
import { all, decoded, element, text } from './xml.js';

const pathOf = (bucket, key) =>
  bucket === undefined ? '/' : '/' + bucket + (key === undefined ? '' : '/' + key.split('/').map(encode).join('/'));
const DELETE_BATCH_SIZE = 1000;

export class S3 {
  #session;
  #shareEndpoint;
  #publicEndpoint;
  #region;

  constructor(session, settings) {
    this.#session = session;
    this.#shareEndpoint = new URL(settings.endpoint, document.baseURI).href.replace(/\/$/, '');
    this.#publicEndpoint = settings.s3;
    this.#region = settings.region;
  }

  get endpoint() {
    return endpoint;
  }
  get region() {
    return this.#region;
  }

  /** The URL at which anyone can read a public file, or the files in a public folder. */
  publicUrl(bucket, { key, version }) {
    return this.#publicEndpoint + urlPathOf(pathOf(bucket, key)) + (version ? `?versionId=${encode(version)}` : '');
  }

  /** Sends a signed request. String bodies include a SHA-256 checksum. */
  async send(method, /** @type {Options} */ { bucket, key, query, headers = {}, body, progress, signal, asText } = {}) {
    const keys = await this.#session.keys();
    const checksum = typeof body === 'string' ? { 'x-amz-checksum-sha256': base64(sha256(body)) } : {};
    const { url, headers: all } = signed(keys, {
      method,
      endpoint,
      path: pathOf(bucket, key),
      query,
      headers: { ...checksum, ...headers },
      body,
    });
    return request({ method, url, headers: all, body, progress, signal, asText });
  }

  /** Sends a GET request, retrying transient errors. */
  read(options) {
    return withRetries(() => this.send('GET', options), { tries: 3, signal: options.signal });
  }

  /** Replaces or deletes a setting. That is safe to repeat, so it retries transient errors, such as a lost response. */
  write(method, options) {
    return withRetries(() => this.send(method, options), { tries: 3 });
  }

  async listBuckets(signal) {
    const buckets = [];
    for (let token; ;) {
      const { xml } = await this.read({ query: { 'max-buckets': 1000, 'continuation-token': token }, signal });
      buckets.push(...all(xml, 'Bucket').map(b => ({ name: text(b, 'Name'), created: text(b, 'CreationDate') })));
      token = text(xml, 'ContinuationToken');
      if (!token) return buckets;
    }
  }

  /** Returns 'Enabled', 'Suspended', or '' if versioning was never enabled. */
  async versioning(bucket, signal) {
    return text((await this.read({ bucket, query: { versioning: '' }, signal })).xml, 'Status') ?? '';
  }

  /** Lists one page under a prefix, folders first. An empty delimiter lists recursively. */
  async list(bucket, prefix, /** @type {Options} */ { token, delimiter = '/', signal, max } = {}) {
    const query = {
      'list-type': 2,
      delimiter: delimiter || undefined,
      prefix,
      'encoding-type': 'url',
      'continuation-token': token,
      'max-keys': max,
    };
    const { xml } = await this.read({ bucket, query, signal });
    const folders = all(xml, 'CommonPrefixes').map(p => ({ isFolder: true, key: decoded(text(p, 'Prefix')) }));
    const objects = all(xml, 'Contents').map(o => ({
      key: decoded(text(o, 'Key')),
      size: +text(o, 'Size'),
      modified: text(o, 'LastModified'),
      etag: text(o, 'ETag'),
      storageClass: text(o, 'StorageClass'),
    }));
    return { rows: [...folders, ...objects], next: text(xml, 'NextContinuationToken') };
  }

  /** Lists like `list`. If the user may list only certain folders below the prefix, returns those folders instead. */
  async browse(bucket, prefix, options = {}) {
    try {
      return await this.list(bucket, prefix, options);
    } catch (e) {
      const { folders = [] } = e.status === 403 ? await this.#session.permissions(options.signal, bucket, prefix) : {};
      if (!folders.length || folders.includes(prefix)) throw e;
      return { rows: folders.map(key => ({ isFolder: true, key })) };
    }
  }

  /** Lists one page of versions and delete markers, newest first within each key. */
  async listVersions(bucket, prefix, /** @type {Options} */ { token, delimiter = '/', signal } = {}) {
    const query = {
      versions: '',
      delimiter: delimiter || undefined,
      prefix,
      'encoding-type': 'url',
      'key-marker': token?.key,
      'version-id-marker': token?.version,
    };
    const { xml } = await this.read({ bucket, query, signal });
    const rows = [...xml.documentElement.children].flatMap(
      /** @returns {any[]} */ n =>
        n.tagName === 'CommonPrefixes'
          ? [{ isFolder: true, key: decoded(text(n, 'Prefix')) }]
          : n.tagName === 'Version' || n.tagName === 'DeleteMarker'
            ? [
                {
                  key: decoded(text(n, 'Key')),
                  size: +(text(n, 'Size') ?? 0),
                  modified: text(n, 'LastModified'),
                  version: text(n, 'VersionId'),
                  isLatest: text(n, 'IsLatest') === 'true',
                  isMarker: n.tagName === 'DeleteMarker',
                  etag: text(n, 'ETag'),
                  storageClass: text(n, 'StorageClass'),
                },
              ]
            : [],
    );
    const next = text(xml, 'NextKeyMarker');
    return {
      rows: [...rows.filter(r => r.isFolder), ...rows.filter(r => !r.isFolder)],
      next: next === undefined ? undefined : { key: decoded(next), version: text(xml, 'NextVersionIdMarker') },
    };
  }

  /** Yields the given files and the recursive contents of the given folders, one page at a time. */
  async *listRecursively(bucket, entries, /** @type {Options} */ { versions = false, signal } = {}) {
    const single = entries.filter(e => !e.isFolder);
    if (single.length) yield single;
    for (const { key } of entries.filter(e => e.isFolder)) {
      for (let token; ;) {
        const page = await (versions
          ? this.listVersions(bucket, key, { token, delimiter: '', signal })
          : this.list(bucket, key, { token, delimiter: '', signal }));
        if (page.rows.length) yield page.rows;
        token = page.next;
        if (!token) break;
      }
    }
  }

  /** Deletes objects or versions and returns the per-key errors. An object's `ifMatch` is the ETag that it must have. */
  async remove(bucket, objects, /** @type {Options} */ { bypass, signal, tries } = {}) {
    const errors = [];
    for (let at = 0; at < objects.length; at += DELETE_BATCH_SIZE) {
      const batch = objects.slice(at, at + DELETE_BATCH_SIZE);
      const body = `${element('Delete', [element('Quiet', 'true'), ...batch.map(o => element('Object', [element('Key', o.key), element('VersionId', o.version), element('ETag', o.ifMatch)]))])}`;
      const headers = bypass ? { 'x-amz-bypass-governance-retention': 'true' } : {};
      const { xml } = await withRetries(
        () => this.send('POST', { bucket, query: { delete: '' }, body, headers, signal }),
        { signal, tries },
      );
      errors.push(
        ...all(xml, 'Error').map(e => ({
          key: text(e, 'Key'),
          version: text(e, 'VersionId'),
          code: text(e, 'Code'),
          message: text(e, 'Message'),
        })),
      );
    }
    return errors;
  }

  put(bucket, key, body, /** @type {Options} */ { type, ...options } = {}) {
    return this.send('PUT', {
      bucket,
      key,
      body,
      headers: { 'content-type': type || 'application/octet-stream', ...options.headers },
      progress: options.progress,
      signal: options.signal,
    });
  }

  async beginUpload(bucket, key, headers) {
    return text(
      (await withRetries(() => this.send('POST', { bucket, key, query: { uploads: '' }, headers }))).xml,
      'UploadId',
    );
  }

  async putPart(bucket, key, uploadId, partNumber, body, /** @type {Options} */ { progress, signal } = {}) {
    return (await this.send('PUT', { bucket, key, query: { partNumber, uploadId }, body, progress, signal })).headers
      .etag;
  }

  async copyPart(bucket, key, uploadId, partNumber, source, sourceHeaders, signal) {
    const headers = { 'x-amz-copy-source': sourceOf(source), ...sourceHeaders };
    return text(
      (await this.send('PUT', { bucket, key, query: { partNumber, uploadId }, headers, signal })).xml,
      'ETag',
    );
  }

  completeUpload(bucket, key, uploadId, tags, headers, retries = {}) {
    const parts = tags.map((tag, i) => element('Part', [element('PartNumber', i + 1), element('ETag', tag)]));
    return withRetries(
      () =>
        this.send('POST', {
          bucket,
          key,
          query: { uploadId },
          headers,
          body: `${element('CompleteMultipartUpload', parts)}`,
        }),
      retries,
    );
  }

  abortUpload(bucket, key, uploadId) {
    return this.send('DELETE', { bucket, key, query: { uploadId } });
  }

  /** Lists a key's incomplete multipart uploads, oldest first. */
  async openUploads(bucket, key) {
    const { xml } = await this.read({ bucket, query: { uploads: '', prefix: key, 'encoding-type': 'url' } });
    return all(xml, 'Upload')
      .filter(u => decoded(text(u, 'Key')) === key)
      .map(u => ({ id: text(u, 'UploadId'), begun: text(u, 'Initiated') }));
  }

  /** Yields the incomplete multipart uploads under a prefix. */
  async *listUploads(bucket, prefix, signal) {
    for (let key, id; ;) {
      const { xml } = await this.read({
        bucket,
        query: { uploads: '', prefix, 'encoding-type': 'url', 'key-marker': key, 'upload-id-marker': id },
        signal,
      });
      yield* all(xml, 'Upload').map(u => ({ key: decoded(text(u, 'Key')), id: text(u, 'UploadId') }));
      if (text(xml, 'IsTruncated') !== 'true') return;
      [key, id] = [decoded(text(xml, 'NextKeyMarker')), text(xml, 'NextUploadIdMarker')];
    }
  }

  /** Returns an upload's parts, keyed by part number. */
  async parts(bucket, key, uploadId) {
    const parts = new Map();
    for (let marker; ;) {
      const { xml } = await this.read({ bucket, key, query: { uploadId, 'part-number-marker': marker } });
      for (const p of all(xml, 'Part'))
        parts.set(+text(p, 'PartNumber'), { tag: text(p, 'ETag'), size: +text(p, 'Size') });
      if (text(xml, 'IsTruncated') !== 'true') return parts;
      marker = text(xml, 'NextPartNumberMarker');
    }
  }

  /** Returns an object's response headers, keyed by lowercase name. */
  async head(bucket, key, version, signal) {
    const file = { bucket, key, query: { versionId: version }, signal };
    try {
      return (await withRetries(() => this.send('HEAD', file), { tries: 3, signal })).headers;
    } catch (e) {
      // A HEAD response has no body, so only a GET reveals the reason for a denial.
      if (e.status === 403) await this.send('GET', { ...file, headers: { range: 'bytes=0-0' }, asText: true });
      throw e;
    }
  }

  /** Returns { public, archived } for each of up to 50 files, or {} for a file that the user cannot read. A `planned` file need not exist. */
  async marks(bucket, files, signal) {
    const body = files.map(({ key, version, planned }) => ({ key, version, planned }));
    return withRetries(
      async () =>
        adminRequest(await this.#session.keys(), 'POST', '/console/file-marks', { query: { bucket }, body, signal }),
      { tries: 3, signal },
    );
  }

  copy(source, bucket, key, headers = {}, signal) {
    return withRetries(
      () => this.send('PUT', { bucket, key, headers: { 'x-amz-copy-source': sourceOf(source), ...headers }, signal }),
      { signal },
    );
  }

  async tags(bucket, key, version, signal) {
    const { xml } = await this.read({ bucket, key, query: { tagging: '', versionId: version }, signal });
    return all(xml, 'Tag').map(t => [text(t, 'Key'), text(t, 'Value')]);
  }

  putTags(bucket, key, version, tags) {
    const set = element(
      'TagSet',
      tags.map(([k, v]) => element('Tag', [element('Key', k), element('Value', v)])),
    );
    return this.write('PUT', {
      bucket,
      key,
      query: { tagging: '', versionId: version },
      body: `${element('Tagging', [set])}`,
    });
  }

  putLegalHold(bucket, key, version, isHeld) {
    return this.write('PUT', {
      bucket,
      key,
      query: { 'legal-hold': '', versionId: version },
      body: `${element('LegalHold', [element('Status', isHeld ? 'ON' : 'OFF')])}`,
    });
  }

  putRetention(bucket, key, version, mode, until, bypass) {
    const body = `${element('Retention', mode ? [element('Mode', mode), element('RetainUntilDate', until.toISOString())] : '')}`;
    return this.write('PUT', {
      bucket,
      key,
      query: { retention: '', versionId: version },
      body,
      headers: bypass ? { 'x-amz-bypass-governance-retention': 'true' } : {},
    });
  }

  /** Creates a 15-minute presigned URL for the console's own use. `type` and `name` override the content type and file name. */
  async link(bucket, key, /** @type {Options} */ { version, type, name } = {}) {
    return this.#link(await this.#session.keys(), bucket, key, { version, type, name, seconds: 900 });
  }

  /**
   * Creates a share link, and returns { url, until }. Without `seconds`, the link lasts as long as the temporary credentials.
   * A presigned URL expires with its credentials, so a longer link needs the long-term key, and may prompt for it.
   */
  async share(bucket, key, { version, seconds, name, type }) {
    const session = this.#session;
    let keys = await session.keys();
    if (seconds && (session.hasLongTermKey || seconds > session.secondsLeft))
      keys = await session.signingKey('Your secret key is required to create a link that outlasts this session.');
    const lifetime = Math.min(seconds ?? Infinity, keys.token ? session.secondsLeft : Infinity);
    const url = this.#link(keys, bucket, key, { version, name, type, seconds: lifetime, base: this.#shareEndpoint });
    return { url, until: +clock.now() + lifetime * 1000 };
  }

  /** Creates a presigned URL for the ZIP download endpoint on the admin listener. */
  async archiveLink(bucket) {
    return presigned(await this.#session.keys(), {
      method: 'POST',
      endpoint: home,
      path: '/console/archive',
      query: { bucket },
      seconds: 300,
    });
  }

  #link(keys, bucket, key, { version, type, name, seconds, base = endpoint }) {
    return presigned(keys, {
      endpoint: base,
      path: pathOf(bucket, key),
      seconds,
      query: {
        versionId: version,
        'response-content-type': type,
        'response-content-disposition': name === undefined ? undefined : `attachment; filename*=UTF-8''${encode(name)}`,
      },
    });
  }
}

const sourceOf = ({ bucket, key, version }) => pathOf(bucket, key) + (version ? `?versionId=${encode(version)}` : '');
