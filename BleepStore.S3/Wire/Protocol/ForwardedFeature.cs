using System.Collections.Immutable;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>Marks a request whose client address, scheme and host were taken from the headers of a trusted proxy.</summary>
/// <param name="AlternateHosts">Other Host header values that the client may have signed before the proxy rewrote the header.</param>
internal sealed record ForwardedFeature(ImmutableArray<string> AlternateHosts);
