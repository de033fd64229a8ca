// Code that lists a bucket with each popular client. Every value is quoted for its language, so that it can never become code.
const shell = value => (/^[\w.:/-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`);

// A JSON string with only ASCII characters is also a valid string in Python and C#.
const string = value =>
  JSON.stringify(value).replace(/[^ -~]/g, c => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);

export const credentials = (
  accessKey = 'your-access-key',
  secret = 'your-secret-key',
) => `export AWS_ACCESS_KEY_ID=${shell(accessKey)}
export AWS_SECRET_ACCESS_KEY=${shell(secret)}
unset AWS_SESSION_TOKEN`;

/**
 * Each entry is [name, installation hint, ({ endpoint, region, bucket, prefix }) => code]. The prefix may be empty.
 * @type {[string, string, Function][]}
 */
export const clients = [
  [
    'AWS CLI',
    'Run this command in the same shell.',
    ({ endpoint, region, bucket, prefix }) => `aws s3 ls ${shell(`s3://${bucket}/${prefix}`)} \\
  --endpoint-url=${shell(endpoint)} \\
  --region=${shell(region)}`,
  ],

  [
    'rclone',
    'Run this command in the same shell. It needs no configuration file.',
    ({ endpoint, region, bucket, prefix }) => `rclone lsf ${shell(`:s3:${bucket}${prefix && `/${prefix}`}`)} \\
  --s3-provider=Other \\
  --s3-env-auth \\
  --s3-endpoint=${shell(endpoint)} \\
  --s3-region=${shell(region)}`,
  ],

  [
    'boto3',
    'Install the SDK with "pip install boto3".',
    ({ endpoint, region, bucket, prefix }) => `import boto3
from botocore.config import Config

s3 = boto3.client(
    "s3",
    endpoint_url=${string(endpoint)},
    region_name=${string(region)},
    config=Config(s3={"addressing_style": "path"}),
)

for page in s3.get_paginator("list_objects_v2").paginate(Bucket=${string(bucket)}${prefix && `, Prefix=${string(prefix)}`}):
    for item in page.get("Contents", []):
        print(item["Key"])`,
  ],

  [
    '.NET',
    'Install the SDK with "dotnet add package AWSSDK.S3".',
    ({ endpoint, region, bucket, prefix }) => `using Amazon.S3;

var endpoint = ${string(endpoint)};
var region = ${string(region)};
var bucket = ${string(bucket)};

using var s3 = new AmazonS3Client(
    Environment.GetEnvironmentVariable("AWS_ACCESS_KEY_ID"),
    Environment.GetEnvironmentVariable("AWS_SECRET_ACCESS_KEY"),
    new AmazonS3Config { ServiceURL = endpoint, AuthenticationRegion = region, ForcePathStyle = true });

await foreach (var item in s3.Paginators.ListObjectsV2(new() { BucketName = bucket${prefix && `, Prefix = ${string(prefix)}`} }).S3Objects)
{
    Console.WriteLine(item.Key);
}`,
  ],
];
