using System.Collections.Immutable;

namespace BleepStore.S3.Rules.Policies;

/// <summary>What determines the value of a condition key.</summary>
internal enum KeyOrigin
{
    /// <summary>The key never has a value.</summary>
    Absent,

    /// <summary>The request, its connection or its time.</summary>
    Request,

    /// <summary>The caller, the resource or the server's settings.</summary>
    Store,
}

/// <summary>The actions that have a condition key.</summary>
internal enum KeyScope
{
    /// <summary>Every action of every API.</summary>
    Global,

    /// <summary>Every action of the key's service.</summary>
    Service,

    /// <summary>The actions that declare the key in <see cref="ActionKeys"/>.</summary>
    Action,
}

/// <summary>The values with which a condition on a key makes a grant to everyone non-public.</summary>
internal enum PublicLimit
{
    /// <summary>No value does.</summary>
    None,

    /// <summary>Values without wildcards or variables.</summary>
    FixedValue,

    /// <summary>ARNs whose account has no wildcard or variable.</summary>
    FixedAccount,

    /// <summary>ARNs with an account, and without wildcards or variables.</summary>
    FixedArn,

    /// <summary>Fixed IDs, and all sessions of a fixed role.</summary>
    FixedPrincipal,

    /// <summary>Networks that are narrow enough.</summary>
    Network,
}

/// <summary>One row of <see cref="ConditionKeys"/>.</summary>
/// <param name="Name">The name as AWS spells it. The name of a tag key ends with the slash that precedes the tag's name.</param>
/// <param name="Description">The source of the value, or the reason that there is none. The manual shows this text.</param>
internal sealed record ConditionKey(string Name, KeyScope Scope, KeyOrigin Origin, string Description)
{
    /// <summary>The normalized name.</summary>
    public string Id { get; } = Normalize(Name);

    /// <summary>Returns a global key's values, given the name of the tag. Null if the key is absent, or if its service resolves it.</summary>
    public Func<ConditionKeyResolver, string, ImmutableArray<string>>? Read { get; init; }

    /// <summary>How AWS lets the key restrict a grant to everyone.</summary>
    public PublicLimit Limit { get; init; }

    /// <summary>True if an anonymous client can send any value. Unlike on AWS, the key then restricts no grant, despite its <see cref="Limit"/>.</summary>
    public bool IsChosenByAnonymous { get; init; }

    /// <summary>The value that every anonymous client has. Unlike on AWS, a condition that accepts this value restricts no grant.</summary>
    public string? AnonymousValue { get; init; }

    /// <summary>True for the keys of a listing's parameters.</summary>
    public bool IsListParameter { get; init; }

    /// <summary>False for the keys of IAM and STS, which no S3 request has.</summary>
    public bool AppliesToS3 =>
        !Id.StartsWith("iam:", StringComparison.Ordinal) && !Id.StartsWith("sts:", StringComparison.Ordinal);

    /// <summary>
    /// Lowercases a condition key up to the first slash. The tag name after the slash keeps its case, as in
    /// <c>s3:existingobjecttag/Team</c>.
    /// </summary>
    public static string Normalize(string key)
    {
        var slash = key.IndexOf('/', StringComparison.Ordinal);
        return slash < 0 ? key.ToLowerInvariant() : key[..slash].ToLowerInvariant() + key[slash..];
    }
}
