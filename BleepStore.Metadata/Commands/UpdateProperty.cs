namespace BleepStore.Metadata.Commands;

/// <summary>
/// Compares and swaps a store property, a small named value that describes this database. Returns false, and changes nothing, if the property does
/// not have the expected value.
/// </summary>
/// <seealso cref="IMetadataStore.FindPropertyAsync"/>
internal sealed record UpdateProperty : MetadataCommand<bool>
{
    public required string Name { get; init; }

    /// <summary>The value that the property must have, or null if it must not exist.</summary>
    public required string? Expected { get; init; }

    /// <summary>The new value, or null to delete the property.</summary>
    public required string? Value { get; init; }

    /// <summary>Always true, because startup and garbage collection update properties and must work on a full disk.</summary>
    public override bool FreesSpace => true;

    internal override void AddPrefetchHints(IPrefetchHints rows) => rows.Property(Name);

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindProperty(Name) != Expected)
        {
            return false;
        }

        transaction.PutProperty(Name, Value);
        return true;
    }
}
