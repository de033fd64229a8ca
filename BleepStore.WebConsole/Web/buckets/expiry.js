// Counts what a lifecycle rule would delete, and asks for confirmation.
import { confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { bytes, count, number } from '../lib/format.js';
import { deletesFiles, deletesVersions, describeLoss, describeReach, sentences } from './lifecycle-text.js';

const MOST_LISTED = 100_000,
  DAY = 86_400_000;

const fits = (rule, { size }) => !(size <= rule.larger) && !(size >= rule.smaller);
const after = (row, days) => Date.parse(row.modified) + days * DAY;

/** Returns the times at which the rule's actions remove a noncurrent version. A version becomes noncurrent when its successor is written. */
function removalsOf(rule, row, { current, newer, rank }) {
  return [
    (rule.oldDays || rule.keep) && rank > (rule.keep ?? 0) && fits(rule, row) && after(newer, rule.oldDays ?? 0),
    rule.allVersions && rule.days && !current.isMarker && fits(rule, current) && after(current, rule.days),
    rule.markerDays && current.isMarker && after(current, rule.markerDays),
  ].filter(Boolean);
}

/** Counts the files and noncurrent versions that match the rule's prefix and sizes. Listings have no tags. */
async function measure({ s3, bucket, signal }, rule) {
  const files = { count: 0, bytes: 0, due: 0 },
    versions = { count: 0, bytes: 0, due: 0 },
    now = Date.now();
  const add = (total, row, times) => {
    if (row.isMarker || !times.length) return;
    total.count++;
    total.bytes += row.size;
    if (Math.min(...times) <= now) total.due++;
  };
  let listed = 0,
    current,
    newer,
    rank;
  const everything = [{ isFolder: true, key: rule.prefix }];
  for await (const page of s3.listRecursively(bucket, everything, { versions: deletesVersions(rule), signal })) {
    if (listed >= MOST_LISTED) return { files, versions, isPartial: true };
    listed += page.length;
    for (const row of page) {
      if (row.isLatest === false) {
        rank += row.isMarker ? 0 : 1;
        add(versions, row, removalsOf(rule, row, { current, newer, rank }));
      } else {
        current = row;
        rank = 0;
        if (fits(rule, row)) add(files, row, [rule.date ? Date.parse(rule.date) : after(row, rule.days)]);
      }
      newer = row;
    }
  }
  return { files, versions, isPartial: false };
}

async function describe(place, rule) {
  try {
    const { files, versions, isPartial } = await measure(place, rule);
    const sentence = (total, noun) =>
      isPartial && !total.count
        ? `The rule applies to no ${noun} in the first ${number(MOST_LISTED)} entries. The rest were not checked.`
        : `The rule applies to ${isPartial ? 'at least ' : ''}${count(total.count, noun)} (${bytes(total.bytes)}) today. ` +
          (total.due
            ? `${number(total.due)} ${total.due === 1 ? 'is' : 'are'} old enough to be deleted within a day.`
            : isPartial
              ? ''
              : 'None is old enough yet.');
    return [
      deletesFiles(rule) && sentence(files, 'file'),
      deletesVersions(rule) && sentence(versions, 'noncurrent version'),
      rule.tags.length > 0 && 'These numbers ignore the tag filter, so fewer files may match.',
    ].filter(Boolean);
  } catch (e) {
    if (e.status !== 403) throw e;
    return ['You do not have permission to list the files that this rule applies to.'];
  }
}

/** Resolves to true if the user accepts what the rules delete. `all` are the bucket's rules after the change, which include them. */
export async function confirmDeletions(place, rules, all) {
  if (!rules.length) return true;
  const versioning = await place.s3.versioning(place.bucket, place.signal).catch(() => undefined),
    parts = [];
  for (const rule of rules) {
    const reach = describeReach(rule),
      { isFinal, lines } = describeLoss(
        rule,
        all.filter(other => other !== rule),
        versioning,
      );
    parts.push(
      h('p', {}, h('strong', {}, sentences(rule).join(' '))),
      reach && h('p', { class: 'fault' }, reach),
      (await describe(place, rule)).map(text => h('p', {}, text)),
      h('p', { class: isFinal ? 'fault' : 'soft' }, lines.join(' ')),
    );
  }
  return !!(await confirm({ title: 'Delete files automatically?', action: 'Save and delete' }, parts));
}
