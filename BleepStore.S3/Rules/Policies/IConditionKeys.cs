using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// Supplies request values to policy conditions and variables. Implementations must return only values that the server knows or has verified. An
/// empty result means that the key is absent.
/// </summary>
internal interface IConditionKeys
{
    /// <summary>The values of a key; empty when the request has none.</summary>
    /// <param name="key">The lowercase key, with case preserved after a slash: <c>s3:existingobjecttag/Team</c>.</param>
    ImmutableArray<string> Find(string key);

    /// <summary>Returns true if the key's value is not known yet, and a later decision will test it.</summary>
    bool IsDeferred(string key) => false;

    /// <summary>Returns true if the key's value may be wrong, so that a condition on it must count against the request.</summary>
    bool IsUnreliable(string key) => false;

    /// <summary>Where the decisions of one request share the latest comparison of each condition. Null if they share nothing.</summary>
    ConcurrentDictionary<object, (string Value, bool Matches)>? Comparisons => null;
}

/// <summary>An empty set of condition keys, for evaluating a policy without a request.</summary>
internal sealed class NoConditionKeys : IConditionKeys
{
    public static readonly NoConditionKeys Instance = new();

    public ImmutableArray<string> Find(string key) => [];
}
