using System.Xml.Linq;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Wire;

/// <summary>Unexpected content anywhere in an XML request body is an error that names its place, in both compatibility modes.</summary>
public sealed class StrictXmlTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    private const string Tag = "<Tag><Key>k</Key><Value>v</Value></Tag>";
    private const string Grant =
        "<Grant><Grantee xmlns:xsi='http://www.w3.org/2001/XMLSchema-instance' xsi:type='CanonicalUser'>"
        + "<ID>{owner}</ID><DisplayName>a</DisplayName></Grantee><Permission>READ</Permission></Grant>";

    private static readonly string[] Repeatable =
    [
        "Rule",
        "CORSRule",
        "AllowedMethod",
        "AllowedOrigin",
        "Tag",
        "Grant",
        "Object",
        "Part",
        "RoutingRule",
        "Event",
        "QueueConfiguration",
        "FilterRule",
    ];

    [Theory]
    [InlineData(
        "PUT",
        "?lifecycle",
        "<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration>"
            + "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>"
            + "<Rule><Status>Enabled</Status><Filter><And><Prefix>a</Prefix>"
            + Tag
            + "</And></Filter>"
            + "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?lifecycle",
        "<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>a</Prefix><Expiration><Date>2099-01-01</Date></Expiration></Rule></LifecycleConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?cors",
        "<CORSConfiguration><CORSRule><ID>a</ID><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin><MaxAgeSeconds>1</MaxAgeSeconds></CORSRule></CORSConfiguration>"
    )]
    [InlineData("PUT", "?tagging", "<Tagging><TagSet>" + Tag + "</TagSet></Tagging>")]
    [InlineData("PUT", "/key?tagging", "<Tagging><TagSet>" + Tag + "</TagSet></Tagging>")]
    [InlineData(
        "PUT",
        "?versioning",
        "<VersioningConfiguration><Status>Enabled</Status><MfaDelete>Disabled</MfaDelete></VersioningConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?acl",
        "<AccessControlPolicy><Owner><ID>{owner}</ID><DisplayName>a</DisplayName></Owner><AccessControlList>"
            + Grant
            + "</AccessControlList></AccessControlPolicy>"
    )]
    [InlineData(
        "PUT",
        "?logging",
        "<BucketLoggingStatus><LoggingEnabled><TargetBucket>{bucket}</TargetBucket><TargetPrefix>a</TargetPrefix><TargetGrants>"
            + Grant
            + "</TargetGrants><TargetObjectKeyFormat><SimplePrefix/></TargetObjectKeyFormat></LoggingEnabled></BucketLoggingStatus>"
    )]
    [InlineData(
        "PUT",
        "?notification",
        "<NotificationConfiguration><QueueConfiguration><Id>a</Id><Queue>arn:aws:sqs:us-east-1:000000000000:scan</Queue><Event>s3:ObjectCreated:*</Event>"
            + "<Filter><S3Key><FilterRule><Name>prefix</Name><Value>a</Value></FilterRule></S3Key></Filter></QueueConfiguration></NotificationConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?website",
        "<WebsiteConfiguration><IndexDocument><Suffix>a</Suffix></IndexDocument><ErrorDocument><Key>b</Key></ErrorDocument><RoutingRules><RoutingRule>"
            + "<Condition><KeyPrefixEquals>a</KeyPrefixEquals></Condition><Redirect><HostName>a</HostName></Redirect></RoutingRule></RoutingRules></WebsiteConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?encryption",
        "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
            + "<BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?ownershipControls",
        "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>"
    )]
    [InlineData(
        "PUT",
        "?publicAccessBlock",
        "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"
    )]
    [InlineData(
        "PUT",
        "?requestPayment",
        "<RequestPaymentConfiguration><Payer>BucketOwner</Payer></RequestPaymentConfiguration>"
    )]
    [InlineData("PUT", "?accelerate", "<AccelerateConfiguration><Status>Enabled</Status></AccelerateConfiguration>")]
    [InlineData(
        "PUT",
        "?object-lock",
        "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
    )]
    [InlineData(
        "PUT",
        "/key?retention",
        "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2099-01-01T00:00:00Z</RetainUntilDate></Retention>"
    )]
    [InlineData("PUT", "/key?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")]
    [InlineData(
        "POST",
        "?delete",
        "<Delete><Quiet>true</Quiet><Object><Key>key</Key><VersionId>null</VersionId></Object></Delete>"
    )]
    [InlineData(
        "POST",
        "/key?uploadId={upload}",
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>9dd4e461268c8034f5c8564e155c67a6</ETag></Part></CompleteMultipartUpload>"
    )]
    [InlineData("PUT", "-new", "<CreateBucketConfiguration><Tags>" + Tag + "</Tags></CreateBucketConfiguration>")]
    public async Task Every_element_rejects_unexpected_content(string method, string suffix, string document)
    {
        var bucket = await fixture.CreateBucketAsync();
        foreach (var server in (TestServer[])[fixture.Aws, fixture.Minio])
        {
            var target = $"/{bucket}{suffix}".Replace(
                "{upload}",
                await PrepareAsync(server, bucket),
                StringComparison.Ordinal
            );
            var valid = document
                .Replace("{owner}", server.AccessKey, StringComparison.Ordinal)
                .Replace("{bucket}", bucket, StringComparison.Ordinal);
            foreach (var (body, place) in Mutate(valid, isMinio: server == fixture.Minio))
            {
                var response = await server.SendAsync(method, target, body);
                response.Outcome.ShouldStartWith("400 Malformed", customMessage: body);
                response.Elements("Message")[0].ShouldContain(place, Case.Sensitive, body);
            }

            (await server.SendAsync(method, target, XElement.Parse(valid).ToString())).Outcome.ShouldBeOneOf(
                "200",
                "204"
            );
        }
    }

    [Theory]
    [InlineData(
        "<Filter>tmp/</Filter>",
        "LifecycleConfiguration/Rule[2]/Filter must not contain the text 'tmp/'; it can contain Prefix, Tag,"
    )]
    [InlineData(
        "<Filter><And>tmp/</And></Filter>",
        "LifecycleConfiguration/Rule[2]/Filter/And must not contain the text 'tmp/'"
    )]
    [InlineData("<Filter Prefix='tmp/'/>", "Filter (line 1) must not have the attribute Prefix='tmp/'.")]
    [InlineData(
        "<Prefix><Value>tmp/</Value></Prefix>",
        "LifecycleConfiguration/Rule[2]/Prefix must be a value, but contains the element Value."
    )]
    public async Task A_misplaced_prefix_does_not_select_the_whole_bucket(string filter, string message)
    {
        const string Action = "<Status>Enabled</Status><Expiration><Days>1</Days></Expiration>";
        var target = $"/{await fixture.CreateBucketAsync()}?lifecycle";
        foreach (var server in (TestServer[])[fixture.Aws, fixture.Minio])
        {
            var response = await server.SendAsync(
                "PUT",
                target,
                $"<LifecycleConfiguration><Rule><Filter/>{Action}</Rule><Rule>{filter}{Action}</Rule></LifecycleConfiguration>"
            );

            response.Elements("Message")[0].ShouldContain(message);
            (await server.SendAsync("GET", target)).Status.ShouldBe(404);
        }
    }

    // Enables Object Lock, stores an object, and returns the ID of an upload that has one part.
    private static async Task<string> PrepareAsync(TestServer server, string bucket)
    {
        await server.SendAsync(
            "PUT",
            $"/{bucket}?versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        );
        await server.SendAsync(
            "PUT",
            $"/{bucket}?object-lock",
            "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
        );
        await server.SendAsync("PUT", $"/{bucket}/key", "x");
        var upload = (await server.SendAsync("POST", $"/{bucket}/key?uploads")).Elements("UploadId")[0];
        await server.SendAsync("PUT", $"/{bucket}/key?partNumber=1&uploadId={upload}", "x");
        return upload;
    }

    private static IEnumerable<(string Body, string Place)> Mutate(string document, bool isMinio)
    {
        foreach (var (index, original) in XElement.Parse(document).DescendantsAndSelf().Index())
        {
            // MinIO mode ignores the extra fields of a part, but not a misspelled checksum.
            var child = isMinio && original.Name.LocalName == "Part" ? "ChecksumStray" : "Stray";
            List<Action<XElement>> changes =
            [
                element => element.Add(new XElement(child)),
                element => element.SetAttributeValue("stray", "1"),
            ];
            if (original.HasElements || original.IsEmpty)
            {
                changes.Add(element => element.Add("stray"));
            }

            if (original.Parent is not null && !Repeatable.Contains(original.Name.LocalName, StringComparer.Ordinal))
            {
                changes.Add(element => element.AddAfterSelf(new XElement(element)));
            }

            foreach (var change in changes)
            {
                var root = XElement.Parse(document);
                change(root.DescendantsAndSelf().ElementAt(index));

                // A repeated element can be reported as an error in its parent.
                yield return (
                    root.ToString(),
                    changes.Count > 2 && change == changes[^1]
                        ? (original.Parent ?? original).Name.LocalName
                        : original.Name.LocalName
                );
            }
        }
    }
}
