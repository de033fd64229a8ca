using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>The settings of an OpenID Connect provider that an account trusts.</summary>
/// <param name="Url">The issuer URL, which must exactly match the token's issuer claim.</param>
internal sealed record OidcProvider(string Url)
{
    /// <summary>The accepted token audiences.</summary>
    public ImmutableArray<string> ClientIds { get; init; } = [];

    /// <summary>SHA-1 thumbprints (40 lowercase hex digits) of certificates trusted in addition to the system CAs.</summary>
    public ImmutableArray<string> Thumbprints { get; init; } = [];
}
