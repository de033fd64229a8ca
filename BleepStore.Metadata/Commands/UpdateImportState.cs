namespace BleepStore.Metadata.Commands;

/// <summary>
/// Records the start or end of an import. Returns false, and changes nothing, if a server or another import has started since this import
/// was planned.
/// </summary>
internal sealed record UpdateImportState : MetadataCommand<bool>
{
    /// <summary>The store property that holds the state.</summary>
    public const string Property = "metadata-import";

    public required string? Expected { get; init; }

    public required string Value { get; init; }

    /// <summary>The highest boot number (a counter of server starts) when the import was planned.</summary>
    public required uint ExpectedBoot { get; init; }

    /// <summary>
    /// The store id from the export, or null to keep the database's current id. An unused database takes over this id in the same
    /// transaction that saves the import state. With separate transactions, a crash could leave an empty database that has the exported
    /// store's id but no record of the unfinished import.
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
