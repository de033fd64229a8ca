using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// Resolves condition keys by <see cref="ConditionKeys"/>, when a policy asks for them. It supplies the global keys for every API. A
/// subclass supplies the keys of its service, and is asked only for those that the action has.
/// </summary>
/// <param name="caller">The caller, or null if the server acts as a service principal.</param>
/// <param name="request">The HTTP request, or null if the server acts as a service principal.</param>
internal abstract class ConditionKeyResolver(
    Caller? caller,
    IncomingRequest? request,
    StoreRegion region,
    DateTimeOffset now
) : IConditionKeys
{
    public Caller? Sender => caller;

    public Caller.Account? Account => caller as Caller.Account;

    public IncomingRequest? Request => request;

    public StoreRegion Region => region;

    public DateTimeOffset Now => now;

    /// <summary>The web identity that the caller presents, or that its session came from.</summary>
    public virtual WebIdentity? Identity => Account?.Session?.Identity;

    /// <summary>The bucket whose access log the server delivers, or null for any other request.</summary>
    public virtual BucketRecord? LoggedBucket => null;

    /// <summary>The number of the account that owns the resource, or null if it is unknown.</summary>
    public abstract string? ResourceAccount { get; }

    /// <summary>The tags of the bucket or IAM entity.</summary>
    public abstract ImmutableArray<KeyValuePair<string, string>> ResourceTags { get; }

    public ImmutableArray<string> Find(string key)
    {
        // The table comes first, so that a provider with a host name such as "aws" cannot supply the server's keys as claims.
        if (ConditionKeys.Find(key) is not { } known)
        {
            return Identity?.Find(key) ?? [];
        }

        if (known.Origin == KeyOrigin.Absent || (known.Scope == KeyScope.Action && !IsDeclared(known)))
        {
            return [];
        }

        var tag = key[known.Id.Length..];
        return known.Read is { } read ? read(this, tag) : FindOwn(known.Id, tag);
    }

    public virtual bool IsDeferred(string key) => false;

    // Behind an untrusted proxy on this host, every client has the loopback address.
    public bool IsUnreliable(string key) => request is { Origin: ClientOrigin.UntrustedProxy } && key == "aws:sourceip";

    public static ImmutableArray<string> Of(string? value) => value is null ? [] : [value];

    /// <summary>Returns the values of a tag. Condition keys are case-insensitive but S3's tag keys are not, so an exact match wins.</summary>
    public static ImmutableArray<string> ValuesOf(ImmutableArray<KeyValuePair<string, string>> tags, string name)
    {
        var exact = tags.Where(tag => tag.Key == name).Select(tag => tag.Value).ToImmutableArray();
        return exact.IsEmpty
            ? [.. tags.Where(tag => tag.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Select(tag => tag.Value)]
            : exact;
    }

    /// <summary>Returns true if the action that is being decided declares the key.</summary>
    protected abstract bool IsDeclared(ConditionKey key);

    /// <summary>Returns the values of a key that is not global.</summary>
    /// <param name="id">The key's <see cref="ConditionKey.Id"/>.</param>
    /// <param name="tag">The name of the tag, or an empty string.</param>
    protected abstract ImmutableArray<string> FindOwn(string id, string tag);
}
