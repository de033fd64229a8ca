// Shared context and requests for the bucket settings pages.
import { edit, pretty } from '../panels/editor.js';
import { nothing } from '../panels/panels.js';

/** Loads the bucket's usage and the user's permissions on it. */
export const placeOf = async ({ s3, session, signal }, bucket) => ({ s3, session, bucket, signal, ...(await session.permissions(signal, bucket)) });

/** The placeholder for users who cannot read any of the settings. */
export const hidden = () => nothing('lock', 'You do not have permission to view these settings', 'Ask your administrator for access.');

/** Reads a bucket configuration. Returns undefined if it is not set. */
export async function read({ s3, bucket, signal }, name) {
  try {
    return await s3.read({ bucket, query: { [name]: '' }, signal });
  } catch (e) {
    if (e.status === 404 && e.code !== 'NoSuchBucket') return undefined;
    throw e;
  }
}

/** Writes a bucket configuration, or deletes it if `document` is undefined. */
export async function write({ s3, bucket, headers }, name, document) {
  await s3.send(document === undefined ? 'DELETE' : 'PUT', { bucket, query: { [name]: '' }, headers, body: document === undefined ? undefined : `${document}` });
  return true;
}

/** Returns a menu item that opens the XML editor. `empty` is the template for a new configuration. `accepts` can resolve to false to keep editing. */
export const wholeDocument = (place, name, xml, empty, title, accepts = () => true) => [
  'Edit XML',
  'text',
  () =>
    edit({
      title,
      label: 'Document',
      hint: 'Use the S3 XML format. The server validates the document when you save.',
      text: xml ? pretty(xml.documentElement) : empty,
      send: async text => (await accepts(text)) && write(place, name, text),
    }),
];
