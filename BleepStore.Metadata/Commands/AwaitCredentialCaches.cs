namespace BleepStore.Metadata.Commands;

/// <summary>
/// Changes nothing, and completes once no server has an outdated copy of an access key in its cache. Returns whether the key exists.
/// </summary>
internal sealed record AwaitCredentialCaches : MetadataCommand<bool>
{
    public required string AccessKey { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction) => transaction.FindCredential(AccessKey) is not null;
}
