// Compares contents, to find out whether a request whose response was lost has stored a file.
import { RequestError, requireSuccess } from '../lib/http.js';

const unreachable = e => {
  throw e instanceof TypeError ? new RequestError(0, 'Unreachable') : e;
};

/** Opens a file's content as a stream. The browser decodes any Content-Encoding. */
export async function openContent(s3, /** @type {Options} */ { bucket, key, version }, signal) {
  const response = await fetch(await s3.link(bucket, key, { version }), { signal, cache: 'no-store' }).catch(
    unreachable,
  );
  await requireSuccess(response);
  return response.body;
}

/** Resolves to true if two streams have the same bytes. */
export async function haveSameBytes(first, second) {
  const sides = [first, second].map(stream => ({ reader: stream.getReader(), rest: new Uint8Array() }));
  try {
    for (;;) {
      for (const side of sides)
        while (side.rest?.length === 0) side.rest = (await side.reader.read().catch(unreachable)).value;
      const [a, b] = sides.map(side => side.rest);
      if (!a || !b) return !a && !b;
      const length = Math.min(a.length, b.length);
      for (let i = 0; i < length; i++) if (a[i] !== b[i]) return false;
      for (const side of sides) side.rest = side.rest.subarray(length);
    }
  } finally {
    for (const { reader } of sides) reader.cancel().catch(() => {});
  }
}

/** Turns the error of a file that is missing or unreadable into undefined, because such a file proves nothing. */
export function unlessUnreadable(error) {
  if (![400, 403, 404].includes(error.status)) throw error;
  return undefined;
}
