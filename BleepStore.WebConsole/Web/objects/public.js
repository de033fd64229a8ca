// Copies a public file's URL, and makes a folder public or private by editing one statement of the bucket policy.
import { findRestriction } from '../buckets/access.js';
import { copyable } from '../buckets/examples.js';
import { read, update } from '../buckets/place.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { input } from '../lib/forms.js';
import { attempt, copyValue, say } from '../lib/notices.js';
import { literal } from '../panels/policies.js';

const VERSION = '2012-10-17';
export const several = value => [value ?? []].flat();
export const isForEveryone = s =>
  s.Effect === 'Allow' && (s.Principal === '*' || several(s.Principal?.AWS).includes('*'));

export function policyOf(found) {
  const policy = JSON.parse(found?.text ?? '{}');
  return { ...policy, Version: policy.Statement ? policy.Version : VERSION, Statement: several(policy.Statement) };
}

export const copyUrl = attempt(({ s3, bucket }, item) => copyValue(s3.publicUrl(bucket, item), 'URL copied'));

export const askPublic = attempt(async (place, prefix) => {
  const { bucket } = place,
    resource = `arn:aws:s3:::${bucket}/${literal(prefix)}*`;
  const isOwn = s =>
    isForEveryone(s) &&
    !s.Condition &&
    `${several(s.Action)}` === 's3:GetObject' &&
    `${several(s.Resource)}` === resource;
  const overlaps = pattern => {
    const start = pattern.split(/[*?]/)[0];
    return pattern.startsWith(resource.slice(0, -1)) || (start !== pattern && resource.startsWith(start));
  };
  const { Statement: statements } = policyOf(await read(place, 'policy')),
    isPublic = statements.some(isOwn),
    restriction = await findRestriction(place);
  const hasOthers = statements.some(
    s => !isOwn(s) && isForEveryone(s) && (s.NotResource || several(s.Resource).some(overlaps)),
  );
  const exception = statements.some(s => s.Effect === 'Deny') ? ', except where the bucket policy denies it' : '';
  const change = current => {
    const policy = policyOf(current),
      kept = policy.Statement.filter(s => !isOwn(s));
    if (policy.Version !== VERSION && literal(prefix) !== prefix)
      throw new Error(`A folder name with *, ? or $ needs a bucket policy of version ${VERSION}.`);
    policy.Statement = isPublic
      ? kept
      : [...kept, { Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: resource }];
    return policy.Statement.length ? JSON.stringify(policy) : undefined;
  };
  const send = async () => {
    // The server would accept the statement, but the folder would stay private.
    const obstacle = !isPublic && (await findRestriction(place));
    if (obstacle) throw new Error(obstacle);
    return update(place, 'policy', change);
  };
  const isDone = await ask(
    {
      title: !isPublic
        ? `Make ${prefix} public?`
        : restriction
          ? `Public access to ${prefix} is blocked`
          : `${prefix} is public`,
      text:
        (isPublic && restriction) ||
        `Anyone who can reach this server ${isPublic ? 'can' : 'will be able to'} read the files in this folder and its subfolders without credentials${exception}. This does not include listing them.`,
      action: isPublic ? 'Remove public access' : 'Make public',
      look: isPublic ? 'main' : 'danger',
      send,
    },
    copyable(
      'Address',
      input({
        class: 'code',
        readonly: true,
        value: place.s3.publicUrl(bucket, { key: prefix }),
      }),
      'Add a file name to this address.',
    ),
    hasOthers &&
      h(
        'p',
        { class: 'fault' },
        'Another statement in the bucket policy may also give everyone access to files in this folder. Change it on the Access tab.',
      ),
  );
  if (!isDone) return;
  place.changed();
  say(
    !isPublic
      ? `${prefix} is now public`
      : hasOthers
        ? 'Statement removed. Another one may still allow public access.'
        : `Public access to ${prefix} removed`,
  );
});
