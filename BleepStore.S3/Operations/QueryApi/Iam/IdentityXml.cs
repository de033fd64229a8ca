using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>Serializes users, groups, roles and managed policies as IAM XML.</summary>
internal static class IdentityXml
{
    public static void User(S3XmlWriter document, IdentityRecord user)
    {
        document.Element("Path", user.Path);
        document.Element("UserName", user.Name);
        document.Element("UserId", user.Id);
        document.Element("Arn", IdentityArn.Of(user));
        document.Time("CreateDate", user.CreatedAt);
        State(document, user);
    }

    public static void UserWithTags(S3XmlWriter document, IdentityRecord user)
    {
        User(document, user);
        Tags(document, user);
    }

    public static void Group(S3XmlWriter document, IdentityRecord group)
    {
        document.Element("Path", group.Path);
        document.Element("GroupName", group.Name);
        document.Element("GroupId", group.Id);
        document.Element("Arn", IdentityArn.Of(group));
        document.Time("CreateDate", group.CreatedAt);
        State(document, group);
    }

    /// <summary>Writes a role without its description or maximum session duration.</summary>
    public static void RoleWithoutSettings(S3XmlWriter document, IdentityRecord role)
    {
        document.Element("Path", role.Path);
        document.Element("RoleName", role.Name);
        document.Element("RoleId", role.Id);
        document.Element("Arn", IdentityArn.Of(role));
        document.Time("CreateDate", role.CreatedAt);
        document.Element("AssumeRolePolicyDocument", IamConventions.Escape(role.Document ?? ""));
    }

    public static void Role(S3XmlWriter document, IdentityRecord role)
    {
        RoleWithoutSettings(document, role);
        document.Optional("Description", role.Description);
        document.Element("MaxSessionDuration", role.MaxSessionSeconds);
    }

    public static void RoleWithTags(S3XmlWriter document, IdentityRecord role)
    {
        Role(document, role);
        Tags(document, role);
    }

    public static void Policy(S3XmlWriter document, ManagedPolicy policy)
    {
        document.Element("PolicyName", policy.Name);
        document.Element("PolicyId", policy.Id);
        document.Element("Arn", policy.Arn);
        document.Element("Path", policy.Path);
        document.Element("DefaultVersionId", IamNames.VersionIdOf(policy.DefaultVersion));
        document.Element("AttachmentCount", policy.Attachments);
        document.Element("PermissionsBoundaryUsageCount", 0);
        document.Element("IsAttachable", true);
        document.Time("CreateDate", policy.CreatedAt);
        document.Time("UpdateDate", policy.Versions.Max(version => version.CreatedAt));
    }

    /// <summary>Writes a managed policy, including its description and tags. ListPolicies omits both.</summary>
    public static void PolicyWithTags(S3XmlWriter document, ManagedPolicy policy)
    {
        Policy(document, policy);
        document.Optional("Description", policy.Description);
        Tags(document, policy.Tags);
    }

    /// <summary>Writes an identity's tags, omitting the element if there are none.</summary>
    public static void Tags(S3XmlWriter document, IdentityRecord identity)
    {
        if (!identity.Tags.IsEmpty)
        {
            Tags(document, identity.Tags);
        }
    }

    // AWS has none of these elements, and its SDKs ignore them. The console shows them.
    private static void State(S3XmlWriter document, IdentityRecord identity)
    {
        document.Optional("Status", identity.IsDisabled ? "Disabled" : null);
        document.Optional("DirectoryName", identity.Directory?.Dn);
        document.Optional("DirectorySuspension", identity.Directory?.Suspension);
        document.Optional("Description", identity.Description);
        if (identity.InlinePolicies.Values.Select(PolicyExpiry.Find).Min() is { } end)
        {
            document.Time("Expiration", end);
        }
    }

    private static void Tags(S3XmlWriter document, ImmutableArray<KeyValuePair<string, string>> tags) =>
        document.Members("Tags", tags, static (xml, tag) =>
        {
            xml.Element("Key", tag.Key);
            xml.Element("Value", tag.Value);
        });
}
