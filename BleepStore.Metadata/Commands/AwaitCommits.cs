namespace BleepStore.Metadata.Commands;

/// <summary>Completes after every command that this server has already applied. Changes nothing.</summary>
internal sealed record AwaitCommits : MetadataCommand<bool>
{
    public override bool FreesSpace => true;

    public override bool Apply(IMetadataTransaction transaction) => true;
}
