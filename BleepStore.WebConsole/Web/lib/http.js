// HTTP requests with UTF-8 headers. Uses XMLHttpRequest because fetch does not report upload progress.
import { say } from './notices.js';
import { parse, text as textOf } from './xml.js';

export class RequestError extends Error {
  #xml;

  constructor(status, code, message, xml) {
    super(message || code || `The server returned HTTP ${status}.`);
    this.name = 'RequestError';
    this.status = status;
    this.code = code;
    this.#xml = xml;
  }

  /** Returns the text of an additional element of an XML error, if it has that element. */
  detail(name) {
    return textOf(this.#xml, name);
  }
}

// Browsers treat header values as Latin-1, so convert to and from UTF-8 bytes.
const ASCII = /^\p{ASCII}*$/u;
const toHeader = value =>
  ASCII.test(value) ? value : Array.from(new TextEncoder().encode(value), b => String.fromCharCode(b)).join('');
function fromHeader(value) {
  if (ASCII.test(value)) return value;
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(Uint8Array.from(value, c => c.charCodeAt(0)));
  } catch {
    return value;
  }
}

// S3 returns non-ASCII metadata as RFC 2047 encoded words.
const WORD = /=\?utf-8\?([qb])\?([^?]*)\?=(?:\s+(?==\?))?/gi;
const plain = value =>
  value.replace(WORD, (_, how, text) => {
    const bytes = /b/i.test(how)
      ? atob(text)
      : text.replaceAll('_', ' ').replace(/=([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
    return fromHeader(bytes);
  });

const headersOf = xhr =>
  Object.fromEntries(
    xhr
      .getAllResponseHeaders()
      .trim()
      .split('\r\n')
      .filter(Boolean)
      .map(line => {
        const colon = line.indexOf(':');
        const name = line.slice(0, colon).toLowerCase(),
          value = fromHeader(line.slice(colon + 1).trim());
        return [name, name.startsWith('x-amz-meta-') ? plain(value) : value];
      }),
  );

let sessionCheck = async () => {};

/** Sets the function that finds out whether the server still accepts the session. It must throw if the session has ended. */
export function setSessionCheck(check) {
  sessionCheck = check;
}

export const checkSession = () => sessionCheck();

// S3, IAM and STS send AccessDenied only to a caller whom they have authenticated. The admin API also sends it for an unknown key.
const mayHaveEnded = e =>
  e instanceof RequestError &&
  (e.status === 403 ? e.detail('Code') !== 'AccessDenied' : ['ExpiredToken', 'InvalidToken'].includes(e.code));

async function rethrow(error) {
  if (mayHaveEnded(error)) await checkSession();
  throw error;
}

/** Throws the error of a response from fetch, like `request`. */
export async function requireSuccess(response) {
  if (response.ok) return;
  const { code, message } = await response.json().catch(() => ({}));
  await rethrow(new RequestError(response.status, code, message));
}

/**
 * Sends a request and parses an XML or JSON response. `asText` disables XML parsing of a successful response.
 * Rejects with a RequestError for HTTP and network errors, or an AbortError if canceled or if the session has ended.
 */
export const request = options => uncheckedRequest(options).catch(rethrow);

/** Like `request`, but does not check the session after a rejection. */
export function uncheckedRequest(/** @type {Options} */ { method, url, headers, body, progress, signal, asText }) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const xhr = new XMLHttpRequest();
    const stop = () => xhr.abort();
    const end = finish => value => {
      signal?.removeEventListener('abort', stop);
      finish(value);
    };
    [resolve, reject] = [end(resolve), end(reject)];
    xhr.open(method, url);
    for (const [name, value] of Object.entries(headers)) xhr.setRequestHeader(name, toHeader(value));
    if (progress) xhr.upload.onprogress = e => progress(e.loaded);
    xhr.onload = () => {
      const isXml =
        !!xhr.responseText && /xml/.test(xhr.getResponseHeader('Content-Type')) && !(asText && xhr.status < 300);
      const xml = isXml ? documentOf(xhr) : undefined,
        text = isXml ? undefined : xhr.responseText;
      const json = text && /json/.test(xhr.getResponseHeader('Content-Type')) ? parsed(text) : undefined;
      if (xhr.status >= 200 && xhr.status < 300 && xml?.documentElement?.tagName !== 'Error') {
        const received = headersOf(xhr);
        if (received['x-bleepstore-warning']) say(received['x-bleepstore-warning'], ['OK', () => {}]);
        resolve({ status: xhr.status, xml, json, text, headers: received });
      } else if (!xml && !json && xhr.getResponseHeader('x-amz-error-code')) {
        reject(new RequestError(xhr.status, xhr.getResponseHeader('x-amz-error-code'), text));
      } else {
        reject(
          new RequestError(xhr.status, textOf(xml, 'Code') ?? json?.code, textOf(xml, 'Message') ?? json?.message, xml),
        );
      }
    };
    const lossCode = ['PUT', 'DELETE'].includes(method) ? 'Unanswered' : 'Unreachable';
    xhr.onerror = () => reject(new RequestError(0, lossCode, `Cannot reach ${new URL(url).origin}.`));
    xhr.onabort = () => reject(new DOMException('Cancelled', 'AbortError'));
    signal?.addEventListener('abort', stop);
    xhr.send(body ?? null);
  });
}

// The browser's parser rejects the references with which S3 writes control characters in keys.
const documentOf = xhr =>
  /&#x(1?[\dA-F]|FFF[EF]);/i.test(xhr.responseText) ? parse(xhr.responseText) : xhr.responseXML;

function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns true for transient errors, such as a lost connection or a busy server. */
export const isTransient = e =>
  e instanceof RequestError &&
  (e.status === 0 || e.status === 408 || e.status === 429 || (e.status >= 500 && e.status !== 501 && e.status !== 507));

/** Resolves after a delay, or as soon as the signal is aborted. */
export const pause = (milliseconds, signal) =>
  new Promise(resolve => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve(undefined);
    };
    const timer = setTimeout(end, milliseconds);
    signal?.addEventListener('abort', end);
  });

/** Retries transient errors with exponential backoff. Calls `waits` before each delay. */
export async function withRetries(send, /** @type {Options} */ { signal, tries = 6, waits } = {}) {
  for (let count = 1; ; count++) {
    try {
      return await send();
    } catch (e) {
      if (!isTransient(e) || count === tries) throw e;
      waits?.();
      await pause(Math.min(500 * 2 ** count, 15000) * (0.75 + Math.random() / 2), signal);
      signal?.throwIfAborted();
    }
  }
}
