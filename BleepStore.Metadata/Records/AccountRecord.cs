using System.Text.Json.Serialization;

namespace BleepStore.Metadata.Records;

/// <summary>An account: the owner of buckets and objects.</summary>
/// <param name="Id">Canonical id.</param>
/// <param name="DisplayName">The name shown in listings and ACLs.</param>
/// <param name="Email">The email address that ACL grants can use to identify the account, if any.</param>
internal sealed record AccountRecord(string Id, string DisplayName, string? Email);

/// <summary>How a credential was created. The numeric values are persisted.</summary>
internal enum CredentialOrigin
{
    /// <summary>Defined in the server's configuration, from which every startup updates it.</summary>
    Configuration = 1,

    /// <summary>Created through the admin API and kept until explicitly deleted.</summary>
    Admin = 2,

    /// <summary>Defined by <c>bleepstore config apply</c>, and kept until that command prunes it.</summary>
    Applied = 3,
}

/// <summary>Who changes the status of an access key, from the lowest rank to the highest. The numeric values are persisted.</summary>
internal enum KeyAuthority
{
    /// <summary>Not recorded. The key is active, or was disabled by an earlier release, an import or a key rotation in the configuration.</summary>
    None = 0,

    /// <summary>The key's own user, who may not manage the keys of other users.</summary>
    Owner = 1,

    /// <summary>An administrator of the key's account.</summary>
    Administrator = 2,

    /// <summary>The admin API, or an administrator of the root account.</summary>
    Operator = 3,

    /// <summary>Marks a configured key whose owner was removed from the configuration, after all of the owner's keys were disabled.</summary>
    Configuration = 4,

    /// <summary>Like <see cref="Configuration"/>, for a key that was already disabled through an API. Restoring its entry does not enable it.</summary>
    ConfigurationAfterRevocation = 5,
}

/// <summary>An access key. Its secret is encrypted with the root key (the store's master encryption key) and never stored in plaintext.</summary>
internal sealed record CredentialRecord
{
    public required string AccessKey { get; init; }

    public required ReadOnlyMemory<byte> WrappedSecret { get; init; }

    public required string AccountId { get; init; }

    /// <summary>The principal id within the account. For the account root, this is the account id.</summary>
    public required string PrincipalId { get; init; }

    public required string DisplayName { get; init; }

    /// <summary>Whether the access key has full permissions in its account.</summary>
    public bool IsAccountRoot { get; init; }

    /// <summary>
    /// True for the access key of the store's root user. Only this key may use the admin API without a policy that allows it.
    /// </summary>
    public bool IsStoreRoot { get; init; }

    public bool Active { get; init; } = true;

    /// <summary>Who disabled the key. A lower authority cannot enable it. Earlier releases ignore this value.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal KeyAuthority DisabledBy { get; init; }

    public CredentialOrigin Origin { get; init; }

    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>
    /// An optional policy document that further restricts this key and its sessions. A request is denied unless this policy also allows it.
    /// </summary>
    public string? Policy { get; init; }

    /// <summary>The time at which the key stops working, or null if it does not expire.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>An optional label.</summary>
    public string? Name { get; init; }

    /// <summary>An optional description of the key's purpose.</summary>
    public string? Description { get; init; }

    /// <summary>
    /// True if the key was imported from another system and has not been changed locally. A later import may update such a key.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsImported { get; init; }

    /// <summary>True if an import created the key, even if it has been changed since.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WasImported { get; init; }

    /// <summary>For a key that an OpenID Connect user created, the serialized role session that the key acts as; otherwise null.</summary>
    public string? RoleSession { get; init; }
}
