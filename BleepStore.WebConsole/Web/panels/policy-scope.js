// What the actions and resources of a policy can apply to: files, buckets or the account. A test compares the lists with the server's.
const FILE_ACTIONS = `
  AbortMultipartUpload BypassGovernanceRetention DeleteObject DeleteObjectTagging DeleteObjectVersion
  DeleteObjectVersionTagging GetObject GetObjectAcl GetObjectAttributes GetObjectLegalHold GetObjectRetention
  GetObjectTagging GetObjectTorrent GetObjectVersion GetObjectVersionAcl GetObjectVersionAttributes
  GetObjectVersionForReplication GetObjectVersionTagging GetObjectVersionTorrent InitiateReplication
  ListMultipartUploadParts ObjectOwnerOverrideToBucketOwner PutObject PutObjectAcl PutObjectLegalHold
  PutObjectRetention PutObjectTagging PutObjectVersionAcl PutObjectVersionTagging ReplicateDelete ReplicateObject
  ReplicateTags RestoreObject UpdateObjectEncryption ListObjectAnnotations ListObjectVersionAnnotations`;
const BUCKET_ACTIONS = `
  CreateBucket CreateBucketMetadataTableConfiguration CreateSession DeleteBucket
  DeleteBucketMetadataTableConfiguration DeleteBucketPolicy DeleteBucketWebsite GetAccelerateConfiguration
  GetAnalyticsConfiguration GetBucketAbac GetBucketAcl GetBucketCORS GetBucketLocation GetBucketLogging
  GetBucketMetadataTableConfiguration GetBucketNotification GetBucketObjectLockConfiguration
  GetBucketOwnershipControls GetBucketPolicy GetBucketPolicyStatus GetBucketPublicAccessBlock GetBucketRequestPayment
  GetBucketTagging GetBucketVersioning GetBucketWebsite GetEncryptionConfiguration GetIntelligentTieringConfiguration
  GetInventoryConfiguration GetLifecycleConfiguration GetMetricsConfiguration GetReplicationConfiguration ListBucket
  ListBucketMultipartUploads ListBucketVersions PauseReplication PutAccelerateConfiguration PutAnalyticsConfiguration
  PutBucketAbac PutBucketAcl PutBucketCORS PutBucketLogging PutBucketNotification PutBucketObjectLockConfiguration
  PutBucketOwnershipControls PutBucketPolicy PutBucketPublicAccessBlock PutBucketRequestPayment PutBucketTagging
  PutBucketVersioning PutBucketWebsite PutEncryptionConfiguration PutIntelligentTieringConfiguration
  PutInventoryConfiguration PutLifecycleConfiguration PutMetricsConfiguration PutReplicationConfiguration
  UpdateBucketMetadataInventoryTableConfiguration UpdateBucketMetadataJournalTableConfiguration ListTagsForResource
  TagResource UntagResource ForceDeleteBucket HeadBucket ListenBucketNotification`;
const ACCOUNT_ACTIONS = `
  CreateAccessPoint CreateJob DeleteAccessPoint GetAccountPublicAccessBlock ListAccessPoints ListAllMyBuckets ListJobs
  PutAccountPublicAccessBlock DescribeJob ListenNotification`;

export const S3_ARN = 'arn:aws:s3:::';

const ANYTHING = ['file', 'bucket', 'account'];
const ACTIONS = Object.entries({ file: FILE_ACTIONS, bucket: BUCKET_ACTIONS, account: ACCOUNT_ACTIONS }).flatMap(
  ([target, names]) => names.match(/\w+/g).map(name => ({ name: `s3:${name}`, target })),
);

/** Matches wildcards without a regular expression, which a pattern with many asterisks could stall. */
function matches(pattern, text) {
  let ends = [0];
  for (const character of pattern) {
    if (!ends.length) return false;
    ends =
      character === '*'
        ? Array.from({ length: text.length - ends[0] + 1 }, (_, i) => ends[0] + i)
        : ends.filter(at => at < text.length && (character === '?' || character === text[at])).map(at => at + 1);
  }
  return ends.includes(text.length);
}

/** Returns the S3 actions that a pattern matches, as { name, target }. */
export const actionsMatching = pattern =>
  ACTIONS.filter(({ name }) => matches(pattern.toLowerCase(), name.toLowerCase()));

/** Returns the targets that a resource may match. Any other target is certain not to match. */
export function targetsOf(resource) {
  const [fixed] = resource.split(/[*?$]/),
    isLiteral = fixed === resource;
  if (S3_ARN.startsWith(fixed) && fixed !== S3_ARN) return isLiteral ? [] : ANYTHING;
  if (!fixed.startsWith(S3_ARN)) return [];
  const path = resource.slice(S3_ARN.length);
  if (isLiteral && /^([^/]*\/)?$/.test(path)) return [];
  if (path.split('$')[0].includes('/')) return ['file'];
  if (isLiteral) return ['bucket'];
  return fixed === S3_ARN ? ANYTHING : ['file', 'bucket'];
}
