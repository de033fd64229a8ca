// Warns before a rename, move or deletion of something that the bucket policy makes public by name. The policy does not follow the files.
import { findRestriction } from '../buckets/access.js';
import { read } from '../buckets/place.js';
import { h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { count, visible } from '../lib/format.js';
import { literal } from '../panels/policies.js';
import { MARKS_PER_REQUEST } from './marks.js';
import { isTooLong, parentOf } from './plan.js';
import { isForEveryone, policyOf, several } from './public.js';

const SAMPLED_FILES = 50;

/**
 * Returns the warning's `element`, which fills itself, and `wasShown`.
 * A form must stay open if `wasShown` resolves to false, which means that the warning appeared only after the form was submitted.
 */
export function publicNameWarning(place, items) {
  const element = h('p', { class: 'fault', role: 'alert' });
  const filled = (place.may('GetBucketPolicy') ? checkPolicy(place, items) : checkFiles(place, items))
    .catch(e => `Failed to check whether the old name is public. ${explain(e)}`)
    .then(text => {
      element.textContent = text ?? '';
    });
  async function wasShown() {
    const before = element.textContent;
    await filled;
    return element.textContent === before;
  }
  return { element, wasShown };
}

/** Returns the warning for a deletion, or undefined. */
export const findPublicNote = (place, items) =>
  place.may('GetBucketPolicy') ? checkPolicy(place, items, 'To end that, edit the policy') : checkNames(place, items);

// Without the policy, a folder is singled out if a new file would be public in it, but not next to it.
async function checkNames({ s3, bucket }, items) {
  const folders = items.filter(item => item.isFolder && !isTooLong(`${item.key}any`)).slice(0, MARKS_PER_REQUEST / 2);
  const names = folders.flatMap(({ key }) => [key, parentOf(key)]).map(key => ({ key: `${key}any`, planned: true }));
  const marks = names.length ? await s3.marks(bucket, names) : [];
  const named = folders.find((_, i) => marks[2 * i].public && !marks[2 * i + 1].public);
  return (
    named &&
    `The name ${visible(named.key)} stays public, also for files that are stored there later. Ask the bucket’s owner to check the policy.`
  );
}

async function checkPolicy(place, items, advice = 'The policy does not follow the files, so edit it') {
  const { Statement: statements } = policyOf(await read({ s3: place.s3, bucket: place.bucket }, 'policy'));
  const patterns = statements.filter(isForEveryone).flatMap(s => several(s.Resource));
  const named = items.filter(item => patterns.some(pattern => names(pattern, place.bucket, item)));
  if (!named.length || (await findRestriction(place))) return undefined;
  const subject = named.length === 1 ? visible(named[0].key) : count(named.length, 'item');
  const where = named.some(item => item.isFolder) ? 'files in ' : '';
  return `The bucket policy allows public access to ${where}${subject}. The old name stays public, also for files that are stored there later. ${advice} on the Access tab.`;
}

/** True if a resource pattern singles out the item or something in it. A pattern for the whole parent folder does not. */
function names(pattern, bucket, { key, isFolder }) {
  const arnOf = path => `arn:aws:s3:::${bucket}/${literal(path)}`;
  const arn = arnOf(key);
  if (isFolder ? pattern.startsWith(arn) : pattern === arn) return true;
  const start = pattern.slice(0, -1);
  const parent = arnOf(parentOf(key));
  return pattern.endsWith('*') && arn.startsWith(start) && start.length > parent.length;
}

// Without the policy, only the marks of the files show that a folder may be public.
async function checkFiles({ s3, bucket }, items) {
  for (const { key } of items.filter(item => item.isFolder)) {
    const { rows } = await s3.list(bucket, key, { delimiter: '', max: SAMPLED_FILES });
    if ((await s3.marks(bucket, rows)).some(marks => marks.public))
      return `${visible(key)} contains public files. If the bucket policy names this folder, the old name stays public, because the policy does not follow the files. Ask the bucket’s owner to check the policy.`;
  }
  return undefined;
}
