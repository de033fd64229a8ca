// Shared context and requests for the bucket settings pages.
import { jsonText, saveEdit } from '../lib/edits.js';
import { edit, pretty } from '../panels/editor.js';
import { nothing } from '../panels/panels.js';

/** Loads the bucket's usage and the user's permissions on it. */
export const placeOf = async ({ s3, session, signal }, bucket) => ({
  s3,
  session,
  bucket,
  signal,
  ...(await session.permissions(signal, bucket)),
});

/** The placeholder for users who cannot read any of the settings. */
export const hidden = () =>
  nothing(
    'lock',
    'You do not have permission to view these settings',
    'Your policies or the bucket’s policy do not allow it.',
  );

/** Reads a bucket configuration. Returns undefined if it is not set. */
export async function read(/** @type {Options} */ { s3, bucket, signal }, name) {
  try {
    return await s3.read({ bucket, query: { [name]: '' }, signal });
  } catch (e) {
    if (e.status === 404 && e.code !== 'NoSuchBucket') return undefined;
    throw e;
  }
}

const textOf = found => (found?.xml ? pretty(found.xml.documentElement) : jsonText(found?.text));

// A lifecycle configuration has one setting in a header, which a write without that header resets.
const MINIMUM_SIZE = 'x-amz-transition-default-minimum-object-size';

/**
 * Writes the configuration that `change` makes of the current one, or deletes it if the result is undefined.
 * @param {Options} edit  Has `seen`, `textOf` and `wanted`, as for `saveEdit`. Omit it if the change replaces nothing
 */
export const update = (place, name, change, edit = { textOf: () => '' }) =>
  saveEdit({
    ...edit,
    read: () => read(place, name),
    write(current) {
      const document = change(current),
        minimum = current?.headers[MINIMUM_SIZE],
        request = { bucket: place.bucket, query: { [name]: '' } };
      if (document === undefined) return place.s3.write('DELETE', request);
      return place.s3.write('PUT', {
        ...request,
        headers: minimum && { [MINIMUM_SIZE]: minimum },
        body: `${document}`,
      });
    },
  });

/** Replaces the whole configuration that `read` returned as `seen`, or deletes it if `document` is undefined. */
export const replace = (place, name, seen, document) =>
  update(place, name, () => document, { seen, textOf, wanted: document === undefined ? '' : undefined });

/**
 * Returns a function (old, make) that adds, changes or removes one rule, and keeps the other rules as they are now.
 * `old` is undefined for a new rule. `make` takes the current rules and returns the rule to save; omit it to remove `old`.
 * @param rulesOf     xml => the rules, each with its `node` and an optional `id`
 * @param documentOf  (rules, xml) => the configuration
 * @param seen        the result of `read` that the page shows
 */
export const ruleSaver =
  (place, name, { rulesOf, documentOf }, seen) =>
  (old, make) => {
    const find = rules =>
      old && (rules.find(rule => rule.node.isEqualNode(old.node)) ?? rules.find(rule => rule.id && rule.id === old.id));
    const change = current => {
      const rules = rulesOf(current?.xml),
        found = find(rules),
        made = make ? [make(rules)] : [];
      return documentOf(
        found ? rules.flatMap(rule => (rule === found ? made : [rule])) : [...rules, ...made],
        current?.xml,
      );
    };
    const ruleText = configuration => {
      const found = find(rulesOf(configuration?.xml));
      return found ? pretty(found.node) : '';
    };
    return update(place, name, change, { seen, textOf: ruleText, wanted: make ? undefined : '' });
  };

/**
 * Returns a menu item that opens the XML editor. `empty` is the template for a new configuration.
 * @param {(text: string) => any} accepts  Can resolve to false to keep editing
 * @returns {[string, string, () => Promise<any>]}
 */
export const wholeDocument = (place, name, seen, empty, title, accepts = () => true) => [
  'Edit XML',
  'text',
  () =>
    edit({
      title,
      label: 'Document',
      hint: 'Use the S3 XML format. The server validates the document when you save.',
      text: textOf(seen) || empty,
      send: async text => (await accepts(text)) && replace(place, name, seen, text),
    }),
];
