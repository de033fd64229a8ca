// User-facing messages for API error codes.
const words = {
  AccessDenied: 'Access denied. A policy or an access setting does not allow this.',
  AccountProblem: 'This account is disabled.',
  BucketAlreadyExists: 'That name is taken. Choose another one.',
  BucketAlreadyOwnedByYou: 'You already own a bucket with that name.',
  BucketNotEmpty: 'The bucket still contains objects or versions. Empty it first.',
  EntityTooLarge: 'The upload exceeds the server’s size limit.',
  InsufficientStorage: 'The server’s disk is full. Free some space, then try again.',
  InvalidAccessKeyId:
    'Unknown or deactivated access key. Check it for typos. It may also have expired, or its user or account may be disabled.',
  InvalidBucketName: 'Use 3 to 63 lowercase letters, digits and hyphens, such as holiday-photos.',
  InvalidClientTokenId:
    'Unknown or deactivated access key. Check it for typos. It may also have expired, or its user or account may be disabled.',
  InvalidObjectState: 'The file is archived. Choose Restore from archive first.',
  InvalidTag: 'A tag is too long or contains an invalid character.',
  'KMS.NotFoundException': 'The server has no KMS key with this ID. Its keys are in encryption.kms.keys.',
  KeyTooLongError: 'That name is too long.',
  MetadataTooLarge: 'Metadata must not exceed 2 KiB in total.',
  NoSuchBucket: 'Bucket not found. It may have been deleted.',
  NoSuchKey: 'File not found. It may have been deleted or moved.',
  NoSuchVersion: 'That version no longer exists.',
  NotFound: 'Item not found. It may have been deleted or moved.',
  ProxyBodyLimit: 'A proxy rejected the upload as too large. Its request size limit must be raised.',
  QuotaExceeded:
    'The bucket’s quota is too small for this upload. Delete files or previous versions, or have the quota raised on the bucket’s Settings tab.',
  RequestTimeTooSkewed:
    'The request’s time differs from the server’s by more than 15 minutes. Either a clock is wrong, or a proxy held a slow upload.',
  SignatureDoesNotMatch:
    'The signature does not match. Either the secret key is incorrect, or a proxy changed the Host header or the path.',
  SlowDown: 'The server is busy. Try again in a moment.',
  ServiceUnavailable: 'The server is temporarily unavailable. Try again in a moment.',
  Unanswered: 'Cannot reach the server. It may have made the change before the connection was lost.',
  Unreachable: 'Cannot reach the server. Check your connection and that the server is running.',
};

const byStatus = {
  0: 'Unreachable',
  403: 'AccessDenied',
  404: 'NotFound',
  413: 'ProxyBodyLimit',
  503: 'ServiceUnavailable',
  507: 'InsufficientStorage',
};

/** Returns a user-facing message for an error. */
export function explain(error) {
  const setting = error.detail?.('PublicAccessBlock');
  if (setting)
    return `The bucket’s public access block (${setting}) prevents this. To allow it, change Public access on the Access tab.`;

  const target = error.detail?.('ArgumentName1');
  if (target) return `${error.message}: ${target}. ${error.detail('ArgumentValue1') ?? ''}`;

  const [deleted] = /\bA(?:ID|RO)A[A-Z0-9]+/.exec(`${error.message} ${error.detail?.('Detail')}`) ?? [];
  if (deleted && error.message.startsWith('Invalid principal'))
    return `The policy names a user or role that was deleted, which it shows as ${deleted}. Select “Remove deleted principals” on the bucket’s Access tab or the role’s page.`;

  // The server names the policy or setting that denied a request, if the caller may know it.
  if (error.code === 'AccessDenied' && error.message && !/^Access ?Denied\.?$/i.test(error.message))
    return `Access denied. ${error.message.replace(/^Access Denied\. /, '')}`;
  const known =
    words[error.code] ??
    (error.status === undefined || (error.message && error.code) ? undefined : words[byStatus[error.status]]);
  return known ?? error.message ?? String(error);
}

export const isAbort = error => error?.name === 'AbortError';
