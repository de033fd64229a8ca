// Summarizes a policy. A statement becomes sentences only if they say exactly what it covers. Any other statement is shown as JSON.
import { actionsMatching, S3_ARN, targetsOf } from './policy-scope.js';

const DEEDS = {
  's3:GetObject': 'read files',
  's3:GetObjectVersion': 'read versions',
  's3:PutObject': 'write files',
  's3:DeleteObject': 'delete files',
  's3:DeleteObjectVersion': 'permanently delete versions',
  's3:ListBucket': 'list files',
  's3:ListBucketVersions': 'list versions',
  's3:GetBucketVersioning': 'view the versioning status',
  's3:ListAllMyBuckets': 'list buckets',
  's3:GetBucketLocation': 'view the region',
  's3:AbortMultipartUpload': 'abort uploads',
  's3:ListBucketMultipartUploads': 'list incomplete uploads',
  's3:ListMultipartUploadParts': 'list upload parts',
  's3:PutObjectTagging': 'tag files',
  's3:GetObjectTagging': 'read the tags of files',
  's3:DeleteObjectTagging': 'untag files',
  's3:GetObjectVersionTagging': 'read the tags of versions',
  's3:GetObjectAcl': 'read the ACLs of files',
  's3:GetObjectVersionAcl': 'read the ACLs of versions',
  's3:GetObjectAttributes': 'read the attributes of files',
  's3:GetObjectVersionAttributes': 'read the attributes of versions',
  's3:GetObjectRetention': 'view retention periods',
  's3:GetObjectLegalHold': 'view legal holds',
  's3:RestoreObject': 'restore archived files',
  's3:GetBucketObjectLockConfiguration': 'view the lock settings',
  's3:HeadBucket': 'check access',
};

// These read wrongly with the name of a bucket after them.
const DEEDS_EVERYWHERE = { ...DEEDS, 's3:CreateBucket': 'create buckets', 's3:DeleteBucket': 'delete buckets' };

// A request for a version is another action, which reaches the same file. A Deny must name both to block it.
const VERSION_ACTIONS = {
  's3:GetObject': 's3:GetObjectVersion',
  's3:DeleteObject': 's3:DeleteObjectVersion',
  's3:ListBucket': 's3:ListBucketVersions',
  's3:PutObjectTagging': 's3:PutObjectVersionTagging',
  's3:GetObjectTagging': 's3:GetObjectVersionTagging',
  's3:DeleteObjectTagging': 's3:DeleteObjectVersionTagging',
  's3:GetObjectAcl': 's3:GetObjectVersionAcl',
  's3:GetObjectAttributes': 's3:GetObjectVersionAttributes',
};
const NEEDS = {
  file: `files, such as "${S3_ARN}BUCKET/*"`,
  bucket: `a bucket, such as "${S3_ARN}BUCKET"`,
  account: '"*"',
};
const EVERYWHERE = ['*', `${S3_ARN}*`];
const FIELDS = ['Sid', 'Effect', 'Principal', 'Action', 'Resource', 'Condition'];
const LISTINGS = ['s3:ListBucket', 's3:ListBucketVersions', 's3:ListBucketMultipartUploads'];
const PLAIN = /^[\p{L}\p{M}\p{N} ,._/=@+()!'&~*?-]*$/u;
const OCTET = '(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)';
const NETWORK = new RegExp(`^${OCTET}(\\.${OCTET}){3}(/(3[0-2]|[12]?\\d))?$`);

export const several = value => (value === undefined ? [] : [value].flat());
export const isObject = value => value !== null && typeof value === 'object' && !Array.isArray(value);
const isTextList = values => values.length > 0 && values.every(value => typeof value === 'string');
const unique = values => [...new Set(values)];
const joined = (texts, word = 'and') =>
  texts.length < 2 ? texts.join('') : `${texts.slice(0, -1).join(', ')} ${word} ${texts.at(-1)}`;

/** Returns the list, or undefined if an item is. The functions below return undefined for what they cannot put into words. */
const whole = items => (items.includes(undefined) ? undefined : items);

/** Quotes a name that could be read as a part of the sentence. */
const quoted = text => (/^$|[ ,]/.test(text) ? `“${text}”` : text);
const isPlain = (text, hasVariables) => PLAIN.test(hasVariables ? text.replaceAll('${aws:username}', '') : text);

function nameOf(principal) {
  if (principal === '*') return 'everyone';
  const account = /^(\d{12})$/.exec(principal) ?? /^arn:aws:iam::(\d{12}):root$/.exec(principal);
  if (account) return `account ${account[1]}`;
  const identity = /^arn:aws:iam::(\d{12}):(user|role)\/([\w+=.@/-]+)$/.exec(principal);
  return identity ? `${identity[2]} ${identity[3]} of account ${identity[1]}` : undefined;
}

function subjectOf({ Effect: effect, Principal: principal }) {
  if (principal === undefined) return effect === 'Allow' ? 'Can' : 'Cannot';
  const isAws = isObject(principal) && Object.keys(principal).join() === 'AWS',
    listed = several(isAws ? principal.AWS : principal),
    names = (isAws || principal === '*') && isTextList(listed) && whole(listed.map(nameOf));
  if (!names) return undefined;
  return `${effect === 'Allow' ? 'Allowed' : 'Denied'} for ${joined(names)}:`;
}

function clauseOf(operator, key, values, { hasVariables, isListing }) {
  const isNegated = operator.includes('Not'),
    texts = values.map(value => (typeof value === 'boolean' ? String(value) : value));
  if (!isTextList(texts)) return undefined;
  const [first] = texts,
    any = joined(texts.map(quoted), 'or');
  switch (`${operator} ${key.toLowerCase()}`) {
    case 'Bool aws:securetransport':
      if (texts.length > 1 || !['true', 'false'].includes(first)) return undefined;
      return first === 'true' ? 'uses TLS' : 'does not use TLS';
    case 'IpAddress aws:sourceip':
    case 'NotIpAddress aws:sourceip':
      if (!texts.every(text => NETWORK.test(text))) return undefined;
      return `${isNegated ? 'does not come' : 'comes'} from ${any}`;
    case 'DateGreaterThan aws:currenttime':
    case 'DateLessThan aws:currenttime':
      if (texts.length > 1 || new Date(first).toJSON() !== first.replace(/Z$/, '.000Z')) return undefined;
      return `is made ${operator === 'DateLessThan' ? 'before' : 'after'} ${first}`;
    case 'StringLike s3:prefix':
    case 'StringNotLike s3:prefix':
    case 'StringEquals s3:prefix':
    case 'StringNotEquals s3:prefix':
      if (!isListing || !texts.every(text => isPlain(text, hasVariables))) return undefined;
      return `has ${isNegated ? 'no' : 'a'} prefix that ${operator.endsWith('Like') ? 'matches' : 'equals'} ${any}`;
    default:
      return undefined;
  }
}

/** Returns a statement's conditions as [operator, key, values], or undefined if they are malformed. */
function conditionsOf({ Condition: condition = {} }) {
  if (!isObject(condition) || !Object.values(condition).every(isObject)) return undefined;
  return Object.entries(condition).flatMap(([operator, tests]) =>
    Object.entries(tests).map(([key, values]) => [operator, key, several(values)]),
  );
}

/** Returns the target of a resource, and the words for it. A bucket and all its files have the same words if both are listed. */
function placeOf(resource, resources, hasVariables) {
  const [, bucket, key] = /^arn:aws:s3:::([\w.-]+)(?:\/(.+))?$/.exec(resource) ?? [];
  if (!bucket) return undefined;
  if (key === undefined) return { target: 'bucket', words: `in ${bucket}` };
  if (!isPlain(key, hasVariables) || key.endsWith('/')) return undefined;
  const path = `${bucket}/${key}`,
    file = words => ({ target: 'file', words });
  if (key === '*' && resources.includes(S3_ARN + bucket)) return file(`in ${bucket}`);
  if (/^[^*?]*\/\*$/.test(path)) return file(`in ${quoted(path.slice(0, -1))}`);
  return file(`with a path that ${/[*?]/.test(key) ? 'matches' : 'equals'} ${quoted(path)}`);
}

/** Returns what an action covers, as [deed, places]. No places means everywhere. */
function deedsOf(action, statement, places) {
  const { pattern, matched } = action,
    at = target => unique(places.filter(place => place.target === target).map(place => place.words));
  if (!/[*?]/.test(pattern)) {
    const [{ name, target }] = matched,
      deeds = places.length ? DEEDS : DEEDS_EVERYWHERE,
      sibling = VERSION_ACTIONS[name],
      isPartial = statement.isDenial && sibling && !statement.names.includes(sibling);
    return [[`${deeds[name] ?? `use ${name}`}${isPartial ? ' (except by version)' : ''}`, at(target)]];
  }
  const kind = ['*', 's3:*'].includes(pattern.toLowerCase()) ? 'S3' : pattern,
    targets = ['bucket', 'file'].filter(target => matched.some(one => one.target === target));
  if (!places.length || (targets.length === 2 && at('bucket').toSorted().join() === at('file').toSorted().join()))
    return [[`perform any ${kind} action`, at('bucket')]];
  return targets
    .filter(target => at(target).length)
    .map(target => [`perform any ${target}-level ${kind} action`, at(target)]);
}

/** Returns the main clauses of a statement's sentences: one for each set of places. */
function predicatesOf(statement, hasVariables) {
  const { actions, resources } = statement,
    patterns = actions.map(action => action.pattern);
  if (!resources.length) return patterns.join() === 'sts:AssumeRole' ? ['assume the role'] : undefined;
  if (resources.includes('*') && patterns.includes('*')) return ['perform any action'];
  if (resources.includes('*') && patterns.join() === 'iam:*') return ['perform any IAM action'];
  const isEverywhere = resources.some(resource => EVERYWHERE.includes(resource)),
    places = isEverywhere ? [] : whole(resources.map(resource => placeOf(resource, resources, hasVariables)));
  if (!places || !patterns.every(pattern => /^(\*|s3:[\w*?]+)$/i.test(pattern))) return undefined;
  const groups = new Map();
  for (const [deed, words] of actions.flatMap(action => deedsOf(action, statement, places))) {
    const where = joined(words.toSorted());
    groups.set(where, [...(groups.get(where) ?? []), deed]);
  }
  return [...groups].map(([where, deeds]) => `${joined(unique(deeds))} ${where}`.trim());
}

/** Explains why an action of a statement is certain to match no request. */
function findDefect({ pattern, matched }, resources, conditions) {
  if (/^iam:/i.test(pattern) && resources.length && resources.every(resource => resource.startsWith(S3_ARN)))
    return 'it does not apply to buckets or files';
  if (!/^s3:/i.test(pattern)) return undefined;
  if (!matched.length) return 'this server has no such action';
  const targets = resources.flatMap(targetsOf);
  if (resources.length && !matched.some(({ target }) => targets.includes(target)))
    return `“Resource” must name ${NEEDS[matched[0].target]}`;
  const needsPrefix = conditions.some(
    ([operator, key]) => /^String(Like|Equals)$/.test(operator) && key.toLowerCase() === 's3:prefix',
  );
  if (needsPrefix && matched.every(({ target }) => target === 'file')) return 'only listings have an s3:prefix';
  return undefined;
}

/** Warns about resources that cover less than they seem to. */
function findResourceWarnings(live, resources, hasVariables) {
  const warnings = resources
    .filter(resource => resource.endsWith('/'))
    .map(resource => `"${resource}" does not include the files in that folder. Add * at its end.`);
  for (const resource of resources)
    if (resource.startsWith('arn:aws:s3') && !resource.endsWith('/') && !targetsOf(resource).length)
      warnings.push(`"${resource}" matches no bucket or file. Write it as "${S3_ARN}BUCKET/*".`);
  if (!hasVariables && resources.some(resource => resource.includes('${')))
    warnings.push('Policy variables are read as plain text unless “Version” is "2012-10-17".');
  const targets = resources.flatMap(targetsOf),
    hasFileAction = live.some(({ matched }) => matched.some(({ target }) => target === 'file'));
  if (hasFileAction && targets.includes('bucket') && !targets.includes('file'))
    warnings.push(`No file is covered, because “Resource” must name ${NEEDS.file}.`);
  return warnings;
}

/** A bucket policy applies only to its bucket, whatever its resource says. */
const narrowed = (resource, bucket) =>
  bucket && EVERYWHERE.includes(resource) ? [S3_ARN + bucket, `${S3_ARN}${bucket}/*`] : [resource];

/** Returns { sentences, warnings }, without sentences if the statement must be shown as JSON. */
function summarizeStatement(source, { hasVariables, hasDenial, bucket }) {
  const patterns = several(source.Action),
    resources = several(source.Resource).flatMap(resource => narrowed(resource, bucket)),
    conditions = conditionsOf(source);
  if (!isTextList([...patterns, ...resources]) || !conditions) return { warnings: [] };
  const actions = patterns.map(pattern => ({ pattern, matched: actionsMatching(pattern) })),
    defects = new Map(actions.map(action => [action, findDefect(action, resources, conditions)])),
    live = actions.filter(action => !defects.get(action)),
    names = live.flatMap(action => action.matched.map(({ name }) => name));
  const warnings = [
    ...actions
      .filter(action => defects.get(action))
      .map(action => `${action.pattern} covers nothing, because ${defects.get(action)}.`),
    ...findResourceWarnings(live, resources, hasVariables),
  ];
  if (!live.length || !Object.keys(source).every(field => FIELDS.includes(field))) return { warnings };

  const isDenial = source.Effect === 'Deny',
    isListing = names.length > 0 && names.every(name => LISTINGS.includes(name)),
    subject = subjectOf(source),
    predicates = predicatesOf({ actions: live, names, resources, isDenial }, hasVariables),
    clauses = whole(conditions.map(condition => clauseOf(...condition, { hasVariables, isListing })));
  if (!subject || !predicates?.length || !clauses) return { warnings };
  const proviso = clauses.length ? `, if the request ${clauses.join(' and ')}` : '',
    exception = hasDenial && !isDenial ? ', unless this policy denies it' : '';
  return { warnings, sentences: predicates.map(predicate => `${subject} ${predicate}${proviso}${exception}.`) };
}

/** Returns a list of { sentence, isDenial }, { json } and { warning }. Each item has the `index` of its statement. */
export function summarize(policy, bucket) {
  const statements = several(policy.Statement),
    context = {
      bucket,
      hasVariables: policy.Version === '2012-10-17',
      hasDenial: statements.some(statement => statement.Effect === 'Deny'),
    };
  return statements.flatMap((statement, index) => {
    const { sentences, warnings } = summarizeStatement(statement, context),
      label = statements.length > 1 ? `Statement ${index + 1}: ` : '',
      said = sentences?.map(sentence => ({ index, sentence, isDenial: statement.Effect === 'Deny' }));
    return [
      ...warnings.map(warning => ({ index, warning: label + warning })),
      ...(said ?? [{ index, json: JSON.stringify(statement, null, 2) }]),
    ];
  });
}
