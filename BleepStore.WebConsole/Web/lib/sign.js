// Signature Version 4 without crypto.subtle, which is unavailable on plain HTTP. File bodies are sent as UNSIGNED-PAYLOAD.
const encoder = new TextEncoder();

// FIPS 180-4 defines the constants as the fractional parts of the square and cube roots of the first primes.
const primes = [];
for (let n = 2; primes.length < 64; n++) if (primes.every(p => n % p)) primes.push(n);
const fraction = x => ((x - Math.floor(x)) * 0x100000000) | 0;
const K = Int32Array.from(primes, p => fraction(Math.cbrt(p)));
const H = Int32Array.from(primes.slice(0, 8), p => fraction(Math.sqrt(p)));
const turn = (x, n) => (x >>> n) | (x << (32 - n));

export function sha256(data) {
  const bytes = typeof data === 'string' ? encoder.encode(data) : data;
  const padded = new Uint8Array(((bytes.length + 72) >> 6) << 6);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  const view = new DataView(padded.buffer);
  view.setUint32(padded.length - 8, Math.floor(bytes.length / 0x20000000));
  view.setUint32(padded.length - 4, bytes.length << 3);
  const state = Int32Array.from(H),
    w = new Int32Array(64);
  for (let at = 0; at < padded.length; at += 64) {
    for (let i = 0; i < 16; i++) w[i] = view.getInt32(at + i * 4);
    for (let i = 16; i < 64; i++) {
      const a = w[i - 15],
        b = w[i - 2];
      w[i] = w[i - 16] + w[i - 7] + (turn(a, 7) ^ turn(a, 18) ^ (a >>> 3)) + (turn(b, 17) ^ turn(b, 19) ^ (b >>> 10));
    }
    let [a, b, c, d, e, f, g, h] = state;
    for (let i = 0; i < 64; i++) {
      const t = (h + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) + ((e & f) ^ (~e & g)) + K[i] + w[i]) | 0;
      const u = ((turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
      h = g;
      g = f;
      f = e;
      e = (d + t) | 0;
      d = c;
      c = b;
      b = a;
      a = (t + u) | 0;
    }
    [a, b, c, d, e, f, g, h].forEach((x, i) => {
      state[i] += x;
    });
  }
  const result = new Uint8Array(32),
    out = new DataView(result.buffer);
  state.forEach((x, i) => out.setInt32(i * 4, x));
  return result;
}

function hmac(key, text) {
  const block = new Uint8Array(64);
  block.set(key.length > 64 ? sha256(key) : key);
  const join = (mask, tail) => {
    const all = new Uint8Array(64 + tail.length);
    all.set(block.map(b => b ^ mask));
    all.set(tail, 64);
    return all;
  };
  return sha256(join(0x5c, sha256(join(0x36, encoder.encode(text)))));
}

const hex = bytes => Array.from(bytes, b => b.toString(16).padStart(2, '0')).join('');
export const base64 = bytes => btoa(String.fromCharCode(...bytes));

/** Percent-encodes a string as SigV4 requires. */
export const encode = text =>
  encodeURIComponent(text).replace(/[!'()*]/g, c => '%' + c.charCodeAt(0).toString(16).toUpperCase());

const queryOf = pairs =>
  Object.entries(pairs)
    .filter(([, v]) => v !== undefined && v !== null)
    .map(([k, v]) => [encode(k), encode(String(v))])
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(p => p.join('='))
    .join('&');

// Browsers remove "." and ".." segments from a URL. Encoding the key's slashes hides them, and does not change the signature.
export function urlPathOf(path) {
  if (!/\/\.\.?(\/|$)/.test(path)) return path;
  const [, bucket, ...segments] = path.split('/'),
    key = segments.join('%2F');
  if (key === '.' || key === '..')
    throw new Error(`A browser cannot request a file named “${key}”. Use an S3 client instead.`);
  return `/${bucket}/${key}`;
}

/** The server's time. Signing with it avoids clock skew errors when the local clock is wrong. */
export const clock = { ahead: 0, now: () => new Date(Date.now() + clock.ahead) };

function scopeOf({ region }, service = 's3') {
  const stamp = clock
    .now()
    .toISOString()
    .replace(/[-:]|\.\d+/g, '');
  return { stamp, parts: [stamp.slice(0, 8), region, service, 'aws4_request'] };
}

// Deriving the key takes most of a signature's hashes, and a bulk action signs thousands of requests with one key.
const derived = new WeakMap();
function signingKey(keys, parts) {
  const inputs = JSON.stringify([keys.secret, ...parts]);
  if (derived.get(keys)?.inputs !== inputs)
    derived.set(keys, { inputs, key: parts.reduce((k, part) => hmac(k, part), encoder.encode('AWS4' + keys.secret)) });
  return derived.get(keys).key;
}

function signature(keys, { stamp, parts }, canonical) {
  const key = signingKey(keys, parts);
  return hex(hmac(key, ['AWS4-HMAC-SHA256', stamp, parts.join('/'), hex(sha256(canonical))].join('\n')));
}

/** Returns the URL and headers for a request signed with the Authorization header. */
export function signed(
  keys,
  /** @type {Options} */ { method, endpoint, path = '/', query = {}, headers = {}, body, service },
) {
  const scope = scopeOf(keys, service),
    search = queryOf(query),
    hash = typeof body === 'string' ? hex(sha256(body)) : 'UNSIGNED-PAYLOAD';
  const all = {
    ...headers,
    'x-amz-date': scope.stamp,
    'x-amz-content-sha256': hash,
    ...(keys.token && { 'x-amz-security-token': keys.token }),
  };
  const toSign = Object.entries({ ...all, host: new URL(endpoint).host })
    .map(([k, v]) => [k.toLowerCase(), String(v).trim().replace(/ +/g, ' ')])
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const names = toSign.map(([k]) => k).join(';');
  const canonical = [method, path, search, ...toSign.map(p => p.join(':')), '', names, hash].join('\n');
  all.authorization = `AWS4-HMAC-SHA256 Credential=${keys.id}/${scope.parts.join('/')}, SignedHeaders=${names}, Signature=${signature(keys, scope, canonical)}`;
  return { url: endpoint + urlPathOf(path) + (search && '?' + search), headers: all };
}

/** Returns a presigned URL. */
export function presigned(keys, /** @type {Options} */ { method = 'GET', endpoint, path, query = {}, seconds = 900 }) {
  const scope = scopeOf(keys);
  const search = queryOf({
    ...query,
    'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
    'X-Amz-Credential': [keys.id, ...scope.parts].join('/'),
    'X-Amz-Date': scope.stamp,
    'X-Amz-Expires': seconds,
    'X-Amz-SignedHeaders': 'host',
    'X-Amz-Security-Token': keys.token,
  });
  const canonical = [method, path, search, 'host:' + new URL(endpoint).host, '', 'host', 'UNSIGNED-PAYLOAD'].join('\n');
  return `${endpoint}${urlPathOf(path)}?${search}&X-Amz-Signature=${signature(keys, scope, canonical)}`;
}
