using BleepStore.Metadata;
using BleepStore.Metadata.Commands;

namespace BleepStore.Maintenance.Ownership;

/// <summary>
/// The stored record that a copy of an embedded database does not own its gateway storage, although it has a valid token (ADR 24). The copy
/// keeps its tokens, so that a claim can still tell whether the original has run since. Only <see cref="IsActive"/> is thread-safe.
/// </summary>
internal sealed class GatewayHold(IMetadataStore metadata, TimeProvider time)
{
    public const string Property = "gateway_hold";

    private const string Held = "copied";

    private bool _isKnown;
    private volatile bool _isActive;

    /// <summary>Whether the hold existed when it was last read or changed.</summary>
    public bool IsActive => _isActive;

    /// <summary>Returns whether the hold exists. It begins only at this server's startup, so its absence is read once.</summary>
    public async ValueTask<bool> ReadAsync(CancellationToken cancellationToken)
    {
        if (!_isKnown || _isActive)
        {
            _isActive = await metadata.FindPropertyAsync(Property, cancellationToken) is not null;
            _isKnown = true;
        }

        return _isActive;
    }

    public async ValueTask SetAsync(bool isActive, CancellationToken cancellationToken)
    {
        var update = new UpdateProperty
        {
            Time = time.GetUtcNow(),
            Name = Property,
            Expected = isActive ? null : Held,
            Value = isActive ? Held : null,
        };
        await metadata.ExecuteAsync(update, cancellationToken);
        _isActive = isActive;
    }
}
