"""Fills a running server with the contents of a format fixture, and records the responses that later releases must return."""
import base64, hashlib, http.client, json, urllib.parse
from xml.etree import ElementTree

import boto3
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials

from processes import PORT, URL, fetch, wait_until, write

KEYS = dict(aws_access_key_id='bleepstore', aws_secret_access_key='bleepstore-secret', region_name='us-east-1')
CUSTOMER_KEY = hashlib.sha256(b'the key of a customer').digest()
SSE_C = {
    'x-amz-server-side-encryption-customer-algorithm': 'AES256',
    'x-amz-server-side-encryption-customer-key': base64.b64encode(CUSTOMER_KEY).decode(),
    'x-amz-server-side-encryption-customer-key-MD5': base64.b64encode(hashlib.md5(CUSTOMER_KEY).digest()).decode(),
}
RETAIN_UNTIL = '2096-01-01T00:00:00Z'


def body(name, size):
    return (f'the bytes of {name}; '.encode() * (size // 15 + 1))[:size]


class Store:
    def __init__(self):
        self.expected = []
        self.s3 = boto3.client('s3', endpoint_url=URL, config=Config(s3={'addressing_style': 'path'}, retries={'max_attempts': 1}), **KEYS)
        self.iam = boto3.client('iam', endpoint_url=URL, config=Config(retries={'max_attempts': 1}), **KEYS)

    def expect(self, path, *contains, headers=None):
        """Sends a GET and records what later releases must return: the exact object, or fragments of a document."""
        request = AWSRequest('GET', URL + path, headers=dict(headers or {}))
        S3SigV4QueryAuth(Credentials('bleepstore', 'bleepstore-secret'), 's3', 'us-east-1', expires=60).add_auth(request)
        signed = urllib.parse.urlsplit(request.url)
        connection = http.client.HTTPConnection('127.0.0.1', PORT)
        connection.request('GET', signed.path + '?' + signed.query, headers=dict(headers or {}))
        response = connection.getresponse()
        read = response.read()
        text = read.decode(errors='replace')
        if response.status != 200 or any(piece not in text for piece in contains):
            raise SystemExit(f'{path} returned {response.status}: {text[:2000]}')
        expected = {'path': path, 'headers': headers or {}, 'contains': contains}
        if not contains:
            expected |= {'sha256': hashlib.sha256(read).hexdigest(), 'length': len(read), 'etag': response.headers['ETag'], 'type': response.headers['Content-Type'],
                     'metadata': {name.lower(): value for name, value in response.headers.items() if name.lower().startswith('x-amz-meta-')}}
        self.expected.append(expected)

    def put(self, bucket, key, size, **more):
        response = self.s3.put_object(Bucket=bucket, Key=key, Body=body(key, size), ContentType='text/plain', Metadata={'size': str(size)}, **more)
        return response.get('VersionId')

    def put_parts(self, bucket, key, sizes, **more):
        upload = self.s3.create_multipart_upload(Bucket=bucket, Key=key, ContentType='text/plain', **more)['UploadId']
        parts = [{'PartNumber': n, 'ETag': self.s3.upload_part(Bucket=bucket, Key=key, UploadId=upload, PartNumber=n, Body=body(f'{key} {n}', size))['ETag']}
                 for n, size in enumerate(sizes, 1)]
        self.s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload, MultipartUpload={'Parts': parts})


def fill_plain(store):
    s3 = store.s3
    s3.create_bucket(Bucket='plain')
    for key, size in ('empty', 0), ('inline', 1000), ('folder/pack', 9000), ('folder/file', 40000), ('ünï code+%', 10):
        store.put('plain', key, size)
        store.expect('/plain/' + urllib.parse.quote(key))
    store.put_parts('plain', 'parts', [5 << 20, 7000])
    store.expect('/plain/parts')
    s3.copy_object(Bucket='plain', Key='copy', CopySource='plain/folder/pack')
    store.expect('/plain/copy')
    s3.put_object_tagging(Bucket='plain', Key='inline', Tagging={'TagSet': [{'Key': 'colour', 'Value': 'green'}]})
    store.expect('/plain/inline?tagging', '<Key>colour</Key>', '<Value>green</Value>')
    s3.put_object_acl(Bucket='plain', Key='folder/pack', ACL='public-read')
    store.expect('/plain/folder/pack?acl', 'AllUsers', 'READ')
    for key, more in ('sse-s3-inline', 500), ('sse-s3-pack', 6000), ('sse-s3-file', 17000):
        store.put('plain', key, more, ServerSideEncryption='AES256')
        store.expect('/plain/' + key)
    store.put('plain', 'sse-kms', 700, ServerSideEncryption='aws:kms')
    store.expect('/plain/sse-kms')
    s3.put_object(Bucket='plain', Key='sse-c', Body=body('sse-c', 5000), SSECustomerAlgorithm='AES256', SSECustomerKey=CUSTOMER_KEY)
    store.expect('/plain/sse-c', headers=SSE_C)
    store.put_parts('plain', 'sse-s3-parts', [6000], ServerSideEncryption='AES256')
    store.expect('/plain/sse-s3-parts')
    upload = s3.create_multipart_upload(Bucket='plain', Key='open')['UploadId']
    for number, size in (1, 300), (2, 8000):
        s3.upload_part(Bucket='plain', Key='open', UploadId=upload, PartNumber=number, Body=body('open', size))
    store.expect(f'/plain/open?uploadId={upload}', '<PartNumber>1</PartNumber>', '<PartNumber>2</PartNumber>', '<Size>8000</Size>')
    store.expect('/plain?uploads', upload)


def fill_versions(store):
    s3 = store.s3
    s3.create_bucket(Bucket='versions')
    store.put('versions', 'key', 10)
    s3.put_bucket_versioning(Bucket='versions', VersioningConfiguration={'Status': 'Enabled'})
    ids = [store.put('versions', 'key', size) for size in (20, 7000, 30000)]
    marker = s3.delete_object(Bucket='versions', Key='key')['VersionId']
    s3.put_bucket_versioning(Bucket='versions', VersioningConfiguration={'Status': 'Suspended'})
    store.put('versions', 'other', 30)
    for version in ids + ['null']:
        store.expect(f'/versions/key?versionId={version}')
    store.expect('/versions?versions', *[f'<VersionId>{version}</VersionId>' for version in ids], f'<DeleteMarker><Key>key</Key><VersionId>{marker}</VersionId>')
    store.expect('/versions?versioning', 'Suspended')
    s3.create_bucket(Bucket='locked', ObjectLockEnabledForBucket=True)
    s3.put_object_lock_configuration(Bucket='locked', ObjectLockConfiguration={
        'ObjectLockEnabled': 'Enabled', 'Rule': {'DefaultRetention': {'Mode': 'GOVERNANCE', 'Days': 1}}})
    version = store.put('locked', 'held', 100, ObjectLockMode='COMPLIANCE', ObjectLockRetainUntilDate=RETAIN_UNTIL, ObjectLockLegalHoldStatus='ON')
    store.expect(f'/locked/held?versionId={version}')
    store.expect('/locked/held?retention', 'COMPLIANCE', '2096-01-01')
    store.expect('/locked/held?legal-hold', 'ON')
    store.expect('/locked?object-lock', 'GOVERNANCE')


def fill_documents(store):
    s3 = store.s3
    bucket = {'Bucket': 'documents'}
    s3.create_bucket(**bucket)
    s3.create_bucket(Bucket='logs')
    s3.put_bucket_tagging(**bucket, Tagging={'TagSet': [{'Key': 'team', 'Value': 'blue'}]})
    s3.put_bucket_cors(**bucket, CORSConfiguration={'CORSRules': [{'AllowedMethods': ['GET'], 'AllowedOrigins': ['https://example.com']}]})
    s3.put_bucket_policy(**bucket, Policy=json.dumps({'Version': '2012-10-17', 'Statement': [
        {'Sid': 'Everybody', 'Effect': 'Allow', 'Principal': '*', 'Action': 's3:GetObject', 'Resource': 'arn:aws:s3:::documents/*'}]}))
    s3.put_bucket_lifecycle_configuration(**bucket, LifecycleConfiguration={'Rules': [
        {'ID': 'old', 'Status': 'Enabled', 'Filter': {'Prefix': 'tmp/'}, 'Expiration': {'Days': 30000}}]})
    s3.put_bucket_encryption(**bucket, ServerSideEncryptionConfiguration={'Rules': [{'ApplyServerSideEncryptionByDefault': {'SSEAlgorithm': 'AES256'}}]})
    s3.put_bucket_website(**bucket, WebsiteConfiguration={'IndexDocument': {'Suffix': 'index.html'}})
    s3.put_bucket_acl(**bucket, ACL='public-read')
    s3.put_public_access_block(**bucket, PublicAccessBlockConfiguration={'BlockPublicAcls': True})
    s3.put_bucket_ownership_controls(**bucket, OwnershipControls={'Rules': [{'ObjectOwnership': 'ObjectWriter'}]})
    s3.put_bucket_acl(Bucket='logs', ACL='log-delivery-write')
    s3.put_bucket_logging(**bucket, BucketLoggingStatus={'LoggingEnabled': {'TargetBucket': 'logs', 'TargetPrefix': 'documents/'}})
    s3.put_bucket_notification_configuration(**bucket, NotificationConfiguration={'QueueConfigurations': [
        {'Id': 'new', 'QueueArn': 'arn:aws:sqs:us-east-1:000000000000:queue', 'Events': ['s3:ObjectCreated:*']}]})
    for name, *contains in (
            ('tagging', 'blue'), ('cors', 'https://example.com'), ('policy', 'Everybody'), ('lifecycle', '<ID>old</ID>', '30000'), ('encryption', 'AES256'),
            ('website', 'index.html'), ('acl', 'AllUsers'), ('publicAccessBlock', '<BlockPublicAcls>true'), ('ownershipControls', 'ObjectWriter'),
            ('logging', '<TargetBucket>logs'), ('notification', ':queue')):
        store.expect('/documents?' + name, *contains)


def fill_identities(store):
    iam = store.iam
    allow = json.dumps({'Version': '2012-10-17', 'Statement': [{'Effect': 'Allow', 'Action': 's3:*', 'Resource': '*'}]})
    trust = json.dumps({'Version': '2012-10-17', 'Statement': [{'Effect': 'Allow', 'Principal': {'AWS': '*'}, 'Action': 'sts:AssumeRole'}]})
    iam.create_user(UserName='alice')
    iam.create_access_key(UserName='alice')
    iam.put_user_policy(UserName='alice', PolicyName='all', PolicyDocument=allow)
    iam.create_group(GroupName='writers')
    iam.add_user_to_group(GroupName='writers', UserName='alice')
    iam.create_role(RoleName='reader', AssumeRolePolicyDocument=trust)
    policy = iam.create_policy(PolicyName='everything', PolicyDocument=allow)['Policy']['Arn']
    iam.attach_group_policy(GroupName='writers', PolicyArn=policy)
    iam.create_open_id_connect_provider(Url='https://idp.example.com', ClientIDList=['photos'], ThumbprintList=['0' * 40])


def fill_links(store):
    """Copies objects of the bucket plain, and one whose source is then deleted."""
    s3 = store.s3
    s3.create_bucket(Bucket='linked')
    for key in 'source', 'before-rename':
        store.put('linked', key, 200000)
    for key, source in ('copy', 'linked/source'), ('renamed', 'linked/before-rename'), ('parts', 'plain/parts'):
        s3.copy_object(Bucket='linked', Key=key, CopySource=source)
    s3.delete_object(Bucket='linked', Key='before-rename')
    for key in 'source', 'copy', 'renamed', 'parts':
        store.expect('/linked/' + key)


def fill_tier(store):
    """Writes to the tier, and adds a transition that the next start applies."""
    s3 = store.s3
    s3.create_bucket(Bucket='tiered')
    store.put('tiered', 'written', 30000, StorageClass='STANDARD_IA')
    store.put_parts('tiered', 'parts', [5 << 20, 7000], StorageClass='STANDARD_IA')
    store.put('tiered', 'restored', 9000, StorageClass='GLACIER')
    s3.restore_object(Bucket='tiered', Key='restored', RestoreRequest={'Days': 25000})
    store.put('tiered', 'moved', 200000)
    store.put('tiered', 'moved-sse-s3', 6000, ServerSideEncryption='AES256')
    s3.put_bucket_lifecycle_configuration(Bucket='tiered', LifecycleConfiguration={'Rules': [{
        'ID': 'move', 'Status': 'Enabled', 'Filter': {'And': {'Prefix': 'moved', 'ObjectSizeGreaterThan': 1}},
        'Transitions': [{'Date': '2020-01-01T00:00:00Z', 'StorageClass': 'STANDARD_IA'}]}]})
    for key in 'written', 'parts', 'restored', 'moved', 'moved-sse-s3':
        store.expect('/tiered/' + key)


def fill_open_uploads(store):
    """Starts two uploads whose preconditions then stop holding, and a copy in parts that has become encrypted."""
    def start(key, headers):
        def add_headers(params, **_):
            params['headers'].update(headers)

        s3.meta.events.register('before-call.s3.CreateMultipartUpload', add_headers)
        upload = s3.create_multipart_upload(Bucket='plain', Key=key)['UploadId']
        s3.meta.events.unregister('before-call.s3.CreateMultipartUpload', add_headers)
        return {'Bucket': 'plain', 'Key': key, 'UploadId': upload}

    s3 = store.s3
    s3.create_bucket(Bucket='plain')
    store.put('plain', 'if-match', 10)
    etag = s3.head_object(Bucket='plain', Key='if-match')['ETag']
    for key, value in ('if-match', etag), ('if-none-match', '*'):
        s3.upload_part(**start(key, {key: value}), PartNumber=1, Body=body(key, 300))
        store.put('plain', key, 20)
        store.expect('/plain/' + key)
    store.put('plain', 'secret', 6000, ServerSideEncryption='AES256')
    store.expect('/plain/secret')
    upload = start('secret-copy', {})
    s3.upload_part(**upload, PartNumber=1, Body=bytes(5 << 20))
    s3.upload_part_copy(**upload, PartNumber=2, CopySource='plain/secret')


def wait_for_transitions(store):
    wait_until(lambda: all(store.s3.head_object(Bucket='tiered', Key=key).get('StorageClass') for key in ('moved', 'moved-sse-s3')))


def sign_in(data):
    """Saves a session of the directory user ann, and a self-service key."""
    form = {'Action': 'AssumeRoleWithLDAPIdentity', 'Version': '2011-06-15', 'LDAPUsername': 'ann', 'LDAPPassword': 'password-of-ann'}
    response = ElementTree.fromstring(fetch(URL, urllib.parse.urlencode(form).encode()))
    session = [response.findtext('.//{*}' + name) for name in ('AccessKeyId', 'SecretAccessKey', 'SessionToken')]
    key = boto3.Session(*session, region_name='us-east-1').client('iam', endpoint_url=URL).create_access_key()['AccessKey']
    write(f'{data}/ann.json', json.dumps({'session': session, 'key': [key['AccessKeyId'], key['SecretAccessKey']]}))


def fill():
    store = Store()
    for step in fill_plain, fill_versions, fill_documents, fill_identities:
        step(store)
    return store
