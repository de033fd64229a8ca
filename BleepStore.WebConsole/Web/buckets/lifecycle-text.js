// Says in plain words what lifecycle rules do, and what they delete for good. It uses neither the page nor the network.
import { bytes, count, utcDay, visible } from '../lib/format.js';

const quoted = text => `“${visible(text)}”`;
const isFolder = prefix => prefix.endsWith('/');
const startText = prefix => (isFolder(prefix) ? `in ${visible(prefix)}` : `whose path starts with ${quoted(prefix)}`);

export const deletesFiles = rule => !!(rule.days || rule.date);
export const deletesVersions = rule =>
  !!(rule.oldDays || rule.keep || rule.markerDays || (rule.allVersions && rule.days));
export const deletes = rule => rule.isOn && (deletesFiles(rule) || deletesVersions(rule));

function filesOf({ prefix, tags, larger, smaller }) {
  const tests = [
    ...tags.map(([key, value]) => `with the tag ${quoted(`${key}: ${value}`)}`),
    larger !== undefined && `larger than ${bytes(larger)}`,
    smaller !== undefined && `smaller than ${bytes(smaller)}`,
  ].filter(Boolean);
  return ['files', prefix && startText(prefix), tests.join(' and ')].filter(Boolean).join(' ');
}

const describeTransition = ({ isOld, days = 0, date, keep, to }, which) =>
  isOld
    ? `Moves noncurrent versions of ${which} to ${to} after ${count(days, 'day')}${keep ? `, except the newest ${keep}` : ''}.`
    : `Moves ${which} to ${to} ${date ? `starting ${utcDay(date)}` : `${count(days, 'day')} after upload`}.`;

/** Describes a rule with one sentence per action. */
export function sentences(rule) {
  const which = filesOf(rule);

  // A comma keeps the filter apart from the number of days.
  const before = which === 'files' || which.endsWith('/') ? which : `${which},`;
  return [
    ...rule.transitions.map(transition => describeTransition(transition, which)),
    rule.days &&
      `Deletes ${rule.allVersions ? 'all versions of ' : ''}${before} ${count(rule.days, 'day')} after upload.`,
    rule.date && `Deletes ${which} starting ${utcDay(rule.date)}.`,
    rule.oldDays &&
      `Removes noncurrent versions of ${which} after ${count(rule.oldDays, 'day')}${rule.keep ? `, but keeps the newest ${rule.keep}` : ''}.`,
    !rule.oldDays && rule.keep && `Removes noncurrent versions of ${which}, but keeps the newest ${rule.keep}.`,
    rule.markerDays && `Removes all versions of ${before} ${count(rule.markerDays, 'day')} after their deletion.`,
    rule.uploadDays &&
      `Aborts uploads ${rule.prefix ? `to ${visible(rule.prefix)} ` : ''}that are incomplete after ${count(rule.uploadDays, 'day')}.`,
    rule.markers && `Removes expired delete markers for ${which}.`,
  ].filter(Boolean);
}

/** Returns a warning if the rule covers more than its filter suggests, or undefined. */
export function describeReach({ prefix, tags, larger, smaller }) {
  if (!prefix && !tags.length && !larger && smaller === undefined)
    return 'This rule covers every file in this bucket, including all future uploads.';
  if (!prefix || isFolder(prefix)) return undefined;
  return `The prefix is not a folder, so it matches ${quoted(`${prefix}/a`)}, and also ${quoted(`${prefix}-archive/a`)}.`;
}

/** True if some file could match both rules. */
function overlap(a, b) {
  const sharesPaths = a.prefix.startsWith(b.prefix) || b.prefix.startsWith(a.prefix);
  const hasOtherTag = a.tags.some(([key, value]) => b.tags.some(([k, v]) => k === key && v !== value));
  const sharesSizes =
    Math.max(a.larger ?? -1, b.larger ?? -1) + 1 < Math.min(a.smaller ?? Infinity, b.smaller ?? Infinity);
  return sharesPaths && !hasOtherTag && sharesSizes;
}

/**
 * Returns { isFinal, lines }: whether the rule deletes anything for good, by itself or with the bucket's other rules, and the explanation.
 * `versioning` is the bucket's status, or undefined if it is unknown.
 */
export function describeLoss(rule, others, versioning) {
  const final = (...lines) => ({ isFinal: true, lines: [...lines, 'These deletions cannot be undone.'] });
  if (versioning === undefined) return final('You cannot see whether versioning is on.');
  const completes = other =>
    (deletesFiles(rule) && deletesVersions(other)) || (deletesVersions(rule) && deletesFiles(other));
  const partners = others.filter(other => other.isOn && overlap(rule, other) && completes(other));
  const notes = partners.map(other => `The rule ${quoted(other.id ?? '')} also applies: ${sentences(other).join(' ')}`);
  if (partners.length) return final(...notes, 'Together, the rules delete files and then remove their versions.');
  if (deletesVersions(rule)) return final('Versioning does not keep the versions that this rule removes.');
  if (versioning !== 'Enabled') return final(`Versioning is ${versioning ? 'suspended' : 'off'}.`);
  return { isFinal: false, lines: ['Versioning is on, so a deleted file is kept as a noncurrent version.'] };
}
