// Client-side validation and templates for policies.
import keyActions from '../generated/key-actions.js'; // The server generates it from BucketKeyPolicy.
import { h } from '../lib/dom.js';
import { saying } from './editor.js';
import { isObject, several, summarize } from './policy-summary.js';

// Only these conditions can keep an Allow for everyone from counting as public.
const RESTRICTING_KEY = /^(aws:(principal(account|arn|org)|source|userid)|s3:(dataaccesspoint|.*kms-key-id))/i;
const mayRestrict = ([operator, tests]) =>
  !/not|null|ifexists|forall/i.test(operator) && Object.keys(tests ?? {}).some(key => RESTRICTING_KEY.test(key));

/**
 * Validates and summarizes a policy.
 * @param bucket  the bucket name for a bucket policy; omit it for an identity policy
 * @param trust   true for a role's trust policy
 * Returns { summary, faults, isPublic }
 */
export function explainPolicy(text, /** @type {Options} */ { bucket, trust = false } = {}) {
  let policy;
  try {
    policy = JSON.parse(text);
  } catch (e) {
    const at = /line (\d+) column (\d+)/.exec(e.message);
    return {
      faults: [
        text.trim()
          ? `${at ? `Line ${at[1]}, column ${at[2]}: ` : ''}Invalid JSON. Check the quotes, commas and brackets.`
          : 'Write a policy, or start from an example.',
      ],
    };
  }
  if (!isObject(policy) || !policy.Statement) return { faults: ['The policy must have a “Statement” list.'] };
  const faults = [],
    statements = several(policy.Statement),
    needsWho = bucket !== undefined || trust;
  if (policy.Version !== undefined && !['2012-10-17', '2008-10-17'].includes(policy.Version))
    faults.push('“Version” must be "2012-10-17".');
  for (const [i, s] of statements.entries()) {
    const name = statements.length > 1 ? `Statement ${i + 1}: ` : '',
      fault = words => faults.push(name + words);
    if (!isObject(s)) {
      fault('A statement must be a JSON object.');
      continue;
    }
    if (s.Effect !== 'Allow' && s.Effect !== 'Deny') fault('“Effect” must be "Allow" or "Deny".');
    if (!s.Action && !s.NotAction) fault('“Action” is required. For example, use "s3:GetObject".');
    if (needsWho && s.Principal === undefined && s.NotPrincipal === undefined)
      fault('“Principal” is required. Use "*" for everyone.');
    if (!needsWho && (s.Principal !== undefined || s.NotPrincipal !== undefined))
      fault('“Principal” is not allowed in an identity policy.');
    const resources = several(s.Resource ?? s.NotResource);
    if (!trust && !resources.length) fault('“Resource” is required.');
    if (bucket === undefined) continue;
    const other = resources.find(
      r =>
        !new RegExp(`^arn:aws:s3:::${bucket.replaceAll('.', '\\.')}(/|$)`).test(r) &&
        !/[*?]/.test(String(r).split('/')[0]),
    );
    if (other) fault(`“Resource” must be in this bucket, such as "arn:aws:s3:::${bucket}/*".`);
    else if (
      several(s.Action).some(a => /^s3:(Get|Put|Delete)Object/.test(a)) &&
      resources.length &&
      resources.every(r => !String(r).includes('/') && !/[*?]/.test(r))
    )
      fault(`Object actions require an object “Resource”, such as "arn:aws:s3:::${bucket}/*".`);
    else if (
      several(s.Action).includes('s3:ListBucket') &&
      resources.length &&
      resources.every(r => String(r).includes('/'))
    )
      fault(`s3:ListBucket requires the bucket as its “Resource”: "arn:aws:s3:::${bucket}".`);
  }
  const isPublic =
    bucket !== undefined &&
    statements.some(
      s =>
        isObject(s) &&
        s.Effect === 'Allow' &&
        !Object.entries(s.Condition ?? {}).some(mayRestrict) &&
        (s.Principal === '*' || several(s.Principal?.AWS).includes('*')),
    );
  return { summary: faults.length ? [] : summarize(policy, bucket), faults, isPublic };
}

/** Renders the summary of a stored policy. Takes the options of `explainPolicy`, and `warnings` to show first. */
export function policySummary(text, /** @type {Options} */ { warnings = [], ...options } = {}) {
  const { summary, faults } = explainPolicy(text, options);
  return saying([...warnings.map(warning => ({ warning })), ...(faults.length ? [{ json: text }] : summary)]);
}

/** Says what a summary cannot know. */
export const summaryLimits = (...more) =>
  h(
    'p',
    { class: 'hint' },
    ['A summary describes one policy. A Deny in any other policy overrides it.', ...more].join(' '),
  );

export const policyText = statements => JSON.stringify({ Version: '2012-10-17', Statement: statements }, null, 2);

/** Escapes the characters that a policy would read as wildcards or variables. */
export const literal = text => text.replace(/[*?$]/g, '$${$&}');

/** Returns the statements for one bucket or folder. "bleepstore bucket create --key" builds the same policy. */
export function bucketStatements(bucket, /** @type {Options} */ { writes, owns, prefix = '', expires }) {
  const whole = `arn:aws:s3:::${bucket}`,
    folder = literal(prefix),
    files = `${whole}/${folder}*`,
    actions = writes ? keyActions.write : keyActions.read;
  return [
    { Effect: 'Allow', Action: actions.bucket, Resource: whole },
    {
      Effect: 'Allow',
      Action: actions.listing,
      Resource: whole,
      ...(prefix && { Condition: { StringLike: { 's3:prefix': `${folder}*` } } }),
    },
    { Effect: 'Allow', Action: actions.files, Resource: files },
    writes && {
      Effect: 'Allow',
      Action: ['s3:PutObjectAcl'],
      Resource: files,
      Condition: { StringEquals: { 's3:x-amz-acl': keyActions.privateAcls } },
    },
    owns && { Effect: 'Allow', Action: keyActions.owner, Resource: whole },
    expires && {
      Effect: 'Deny',
      Action: '*',
      Resource: '*',
      Condition: { DateGreaterThan: { 'aws:CurrentTime': expires.toISOString().replace(/\.\d+/, '') } },
    },
  ].filter(Boolean);
}

/** Bucket policy templates. */
export const bucketExamples = (bucket, account) => {
  const [whole, files, user] = [
    `arn:aws:s3:::${bucket}`,
    `arn:aws:s3:::${bucket}/*`,
    `arn:aws:iam::${account}:user/NAME`,
  ];
  return [
    [
      'Public read access to all files',
      policyText([{ Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: files }]),
    ],
    [
      'Public read access to one folder',
      policyText([{ Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: `${whole}/public/*` }]),
    ],
    [
      'Read access for one user',
      policyText([
        {
          Effect: 'Allow',
          Principal: { AWS: user },
          Action: ['s3:GetObject', 's3:ListBucket'],
          Resource: [whole, files],
        },
      ]),
    ],
    [
      'Read and write access for one user',
      policyText([
        {
          Effect: 'Allow',
          Principal: { AWS: user },
          Action: ['s3:ListBucket', ...keyActions.write.files],
          Resource: [whole, files],
        },
      ]),
    ],
    [
      'Require TLS',
      policyText([
        {
          Effect: 'Deny',
          Principal: '*',
          Action: 's3:*',
          Resource: [whole, files],
          Condition: { Bool: { 'aws:SecureTransport': 'false' } },
        },
      ]),
    ],
    [
      'Restrict access to one network',
      policyText([
        {
          Effect: 'Deny',
          Principal: '*',
          Action: 's3:*',
          Resource: [whole, files],
          Condition: { NotIpAddress: { 'aws:SourceIp': '192.168.0.0/16' } },
        },
      ]),
    ],
  ];
};

/** Identity policy templates. */
export const identityExamples = () => {
  const [whole, files] = ['arn:aws:s3:::BUCKET', 'arn:aws:s3:::BUCKET/*'];
  return [
    ['Read and write one bucket', policyText(bucketStatements('BUCKET', { writes: true }))],
    [
      'Read one bucket',
      policyText([{ Effect: 'Allow', Action: ['s3:GetObject', 's3:ListBucket'], Resource: [whole, files] }]),
    ],
    [
      'Upload only',
      policyText([{ Effect: 'Allow', Action: ['s3:PutObject', 's3:AbortMultipartUpload'], Resource: files }]),
    ],
    [
      'One folder for each user',
      policyText([
        {
          Effect: 'Allow',
          Action: 's3:ListBucket',
          Resource: whole,
          Condition: { StringLike: { 's3:prefix': '${aws:username}/*' } },
        },
        { Effect: 'Allow', Action: keyActions.write.files, Resource: `${whole}/\${aws:username}/*` },
      ]),
    ],
    ['Read everything', policyText([{ Effect: 'Allow', Action: ['s3:Get*', 's3:List*'], Resource: '*' }])],
  ];
};
