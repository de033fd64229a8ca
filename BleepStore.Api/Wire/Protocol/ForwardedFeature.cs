using System.Collections.Immutable;

namespace BleepStore.Api.Wire.Protocol;

/// <summary>Marks a request whose client address, scheme and host came from a trusted proxy.</summary>
/// <param name="AlternateHosts">Alternate host values that the client may have signed.</param>
internal sealed record ForwardedFeature(ImmutableArray<string> AlternateHosts);
