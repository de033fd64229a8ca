using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Names the things that can be declared, as plans, logs and warnings show them.</summary>
internal static class Subjects
{
    private const string BucketPrefix = "bucket ";
    private const string RulesPrefix = "replication of ";

    public static string Account(string id) => $"account {id}";

    public static string Bucket(string name) => BucketPrefix + name;

    public static bool IsBucket(string subject) => subject.StartsWith(BucketPrefix, StringComparison.Ordinal);

    public static string Replication(string bucket) => RulesPrefix + Bucket(bucket);

    public static string Key(string accessKey) => $"access key {accessKey}";

    public static string Target(string name) => $"target {name}";

    public static string Identity(string rootId, string account, IdentityKind kind, string name)
    {
        var qualified = account == rootId ? name : $"{account}/{name}";
        return kind switch
        {
            IdentityKind.User => $"user {qualified}",
            IdentityKind.Group => $"group {qualified}",
            IdentityKind.Role => $"role {qualified}",
            IdentityKind.Policy => $"policy {qualified}",
            IdentityKind.OidcProvider => $"provider {qualified}",
            IdentityKind.AccountRoot => Account(account),
            _ => Target(name),
        };
    }

    /// <summary>Returns the user or account that owns a key.</summary>
    public static string OwnerOf(string rootId, CredentialRecord key) =>
        Identity(
            rootId,
            key.AccountId,
            key.IsAccountRoot ? IdentityKind.AccountRoot : IdentityKind.User,
            key.PrincipalId
        );

    /// <summary>Returns the subject whose entry declares this one: the bucket for its replication rules, and otherwise the subject itself.</summary>
    public static string EntryOf(string subject) =>
        subject.StartsWith(RulesPrefix, StringComparison.Ordinal) ? subject[RulesPrefix.Length..] : subject;

    /// <summary>Joins the first names of a list that may be long.</summary>
    public static string Abbreviate(IReadOnlyCollection<string> subjects, int limit = 50) =>
        string.Join(", ", subjects.Take(limit)) + (subjects.Count > limit ? $" and {subjects.Count - limit} more" : "");
}
