using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Copies;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>What the review says when one object moves between two bucket policies.</summary>
public sealed class AccessReviewTests
{
    private const string Exposed = "makes versions public that were private";
    private const string Read = "'Effect':'Allow','Action':'s3:GetObject'";
    private const string List = "'Effect':'Allow','Action':'s3:ListBucket'";
    private const string Deny = "|'Effect':'Deny','Action':'s3:GetObject','Condition':";

    [Theory]
    [InlineData(AclRules.AllUsers, AclPermission.ReadAcp, true)]
    [InlineData(AclRules.AuthenticatedUsers, AclPermission.Read, true)]
    [InlineData(AclRules.AllUsers, AclPermission.FullControl, false)]
    internal void A_public_policy_exposes_an_object_unless_its_ACL_let_everyone_read_it(
        string group,
        AclPermission permission,
        bool isExposed
    ) =>
        Review("", Read, new AclGrant(GranteeKind.Group, group, permission))
            .Contains(Exposed, StringComparison.Ordinal)
            .ShouldBe(isExposed);

    [Theory]
    [InlineData("", Read + Deny + "{'StringNotEquals':{'aws:ResourceTag/env':'prod'}}", Exposed)]
    [InlineData("", Read + Deny + "{'StringNotEquals':{'aws:ResourceAccount':'111122223333'}}", Exposed)]
    [InlineData(Read + ",'Condition':{'DateLessThan':{'aws:CurrentTime':'2020-01-01T00:00:00Z'}}", Read, Exposed)]
    [InlineData(List + ",'Condition':{'StringLike':{'s3:prefix':'public/*'}}", List, "list keys that were private")]
    [InlineData("", "'Effect':'Allow','Action':'s3:ListBucketVersions'", "list keys that were private")]
    [InlineData("", "'Effect':'Allow','Action':'s3:DeleteObjectVersion'", "overwrite or delete protected")]
    [InlineData("'Effect':'Allow','Action':'s3:PutObject'", "", "can no longer upload")]
    [InlineData(List, "", "can no longer list")]
    public void A_change_of_public_access_is_reported_and_an_equal_policy_is_not(
        string before,
        string after,
        string finding
    )
    {
        Review(before, after).ShouldContain(finding);
        Review(before, before).ShouldBeEmpty();
        Review(after, after).ShouldBeEmpty();
    }

    private static string Review(string before, string after, params AclGrant[] grants)
    {
        var review = new AccessReview(CreateScope(before), CreateScope(after), [], TimeProvider.System.GetUtcNow());
        var version = new ObjectRecord
        {
            Key = "private/key",
            Acl = new AccessControlList("111122223333", [.. grants]),
        };
        review.Add(version, new AdaptedAcl(version.Acl, []), isCurrent: true);
        return string.Join('\n', review.ListFindings().Select(finding => finding.Message));
    }

    /// <summary>Returns a bucket with a tag, and with a policy for everyone from statements that are separated by a bar.</summary>
    private static AccessScope CreateScope(string statements)
    {
        var bucket = ImportedAcl.CreateBucket("box") with { OwnerId = "111122223333" };
        var settings = bucket.Configurations.Add(
            "tagging",
            "<Tagging><TagSet><Tag><Key>env</Key><Value>prod</Value></Tag></TagSet></Tagging>"
        );
        if (statements.Length > 0)
        {
            var list = statements.Split('|').Select(text => "{'Principal':'*','Resource':'*'," + text + "}");
            settings = settings.Add("policy", ("{'Statement':[" + string.Join(',', list) + "]}").Replace('\'', '"'));
        }

        return new AccessScope(bucket with { Configurations = settings }, IgnoresPublicAcls: false);
    }
}
