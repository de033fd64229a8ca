using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>A customer managed or AWS managed IAM policy.</summary>
/// <param name="Path">Begins and ends with a slash.</param>
/// <param name="Document">The JSON document of the default version.</param>
internal sealed record ManagedPolicy(
    string Arn,
    string Name,
    string Id,
    string Path,
    string Document,
    DateTimeOffset CreatedAt
)
{
    public const string ViewerArn = AwsPrefix + "BleepStoreViewer";
    public const string AdministratorArn = AwsPrefix + "BleepStoreAdministrator";

    private const string AwsPrefix = "arn:aws:iam::aws:policy/";
    private const string ViewerActions =
        "\"admin:ViewServer\",\"admin:ServerInfo\",\"admin:ServerTrace\",\"admin:ListTier\",\"admin:GetBucketQuota\"";

    /// <summary>The AWS managed policies relevant to this server: https://docs.aws.amazon.com/aws-managed-policy/latest/reference/policy-list.html</summary>
    public static readonly ImmutableArray<ManagedPolicy> AwsManaged =
    [
        CreateAwsManaged(
            "AdministratorAccess",
            "ANPAIWMBCKSKIEE64ZLYK",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}"""
        ),
        CreateAwsManaged(
            "AmazonS3FullAccess",
            "ANPAIFIR6V6BVTRAHWINE",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]}"""
        ),
        CreateAwsManaged(
            "AmazonS3ReadOnlyAccess",
            "ANPAIZTJ4DXE7G6AGAE6M",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:Get*","s3:List*","s3:Describe*"],"Resource":"*"}]}"""
        ),
        CreateAwsManaged(
            "BleepStoreAdministrator",
            "ANPABLEEPSTOREADMINIS",
            $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":[{{ViewerActions}},"admin:OperateServer"],"Resource":"*"}]}"""
        ),
        CreateAwsManaged(
            "BleepStoreViewer",
            "ANPABLEEPSTOREVIEWER2",
            $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":[{{ViewerActions}}],"Resource":"*"}]}"""
        ),
        CreateAwsManaged(
            "IAMFullAccess",
            "ANPAI7XKCFMBPM3QQRRVQ",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"iam:*","Resource":"*"}]}"""
        ),
        CreateAwsManaged(
            "IAMReadOnlyAccess",
            "ANPAJKSO7NDY4T57MWDSQ",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["iam:Get*","iam:List*"],"Resource":"*"}]}"""
        ),
    ];

    /// <summary>The number of identities that the policy is attached to.</summary>
    public int Attachments { get; init; }

    /// <summary>The version number of the default version, which is the one in effect.</summary>
    public int DefaultVersion { get; init; } = 1;

    /// <summary>All versions, in no particular order.</summary>
    public ImmutableArray<PolicyVersion> Versions { get; init; } = [new(1, Document, CreatedAt)];

    public string? Description { get; init; }

    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    public PolicyDocument Compiled =>
        field ??= PolicyDocument.Parse(Document, PolicyKind.Identity) with
        {
            IsServerRole = RoleOf(Arn) != ServerRole.None,
        };

    /// <summary>Returns the server role that attaching a policy grants.</summary>
    public static ServerRole RoleOf(string arn) =>
        arn switch
        {
            AdministratorArn => ServerRole.Administrator,
            ViewerArn => ServerRole.Viewer,
            _ => ServerRole.None,
        };

    /// <summary>Returns the server role whose policy has a name, in any case.</summary>
    public static ServerRole RoleNamed(string name) =>
        AwsManaged
            .Where(policy => policy.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(policy => RoleOf(policy.Arn))
            .FirstOrDefault();

    /// <summary>Returns the AWS managed policy with the given ARN, or null.</summary>
    public static ManagedPolicy? FindAwsManaged(string arn) =>
        arn.StartsWith(AwsPrefix, StringComparison.Ordinal)
            ? AwsManaged.FirstOrDefault(policy => policy.Arn == arn)
            : null;

    /// <summary>Returns the name from a customer managed policy ARN, or null for an AWS managed policy.</summary>
    public static string? FindCustomerManagedName(string arn) =>
        FindAwsManaged(arn) is null ? IdentityArn.TryParse(arn)?.Name : null;

    public static ManagedPolicy Of(IdentityRecord record) =>
        new(IdentityArn.Of(record), record.Name, record.Id, record.Path, record.Document ?? "", record.CreatedAt)
        {
            Attachments = record.References,
            DefaultVersion = PolicyHistory.Of(record).DefaultNumber,
            Versions = PolicyHistory.Of(record).Others.Add(PolicyHistory.DefaultOf(record)),
            Description = record.Description,
            Tags = record.Tags,
        };

    private static ManagedPolicy CreateAwsManaged(string name, string id, string document) =>
        new(AwsPrefix + name, name, id, "/", document, new DateTimeOffset(2015, 2, 6, 18, 40, 0, TimeSpan.Zero));
}
