namespace BleepStore.Metadata.Commands;

/// <summary>Records the start or end of an import. Returns false, and changes nothing, if a server or another import has started in the meantime.</summary>
internal sealed record UpdateImportState : MetadataCommand<bool>
{
    /// <summary>The store property that holds the state.</summary>
    public const string Property = "metadata-import";

    public required string? Expected { get; init; }

    public required string Value { get; init; }

    /// <summary>The highest boot number (a counter of server starts) when the import was planned.</summary>
    public required uint ExpectedBoot { get; init; }

    /// <summary>
    /// The id that an unused database adopts from the exported store, or null to keep the current id. The id changes in the same
    /// transaction as the import state. Otherwise, a crash could leave an empty database that looks like the exported store.
    /// </summary>
    public string? StoreId { get; init; }

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindProperty(Property) != Expected || transaction.HighestBoot(node: 0) != ExpectedBoot)
        {
            return false;
        }

        if (StoreId is not null)
        {
            transaction.SetStoreId(StoreId);
        }

        transaction.PutProperty(Property, Value);
        return true;
    }
}
