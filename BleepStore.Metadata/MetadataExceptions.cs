namespace BleepStore.Metadata;

/// <summary>Thrown when the metadata store is out of space. The command was not applied. Maps to HTTP 507.</summary>
internal sealed class MetadataFullException(string message, Exception? innerException = null)
    : IOException(message, innerException);

/// <summary>Thrown when the metadata engine is overloaded. The command was not applied. Maps to the S3 SlowDown error.</summary>
internal sealed class MetadataBusyException(string message) : IOException(message);

/// <summary>Thrown when the metadata engine fails or is unreachable.</summary>
/// <param name="message">What failed.</param>
/// <param name="outcomeUnknown">
/// True if the command may have been applied. The caller must then keep any object data that it wrote for the command, because the metadata
/// may refer to that data.
/// </param>
/// <param name="innerException">The engine's error.</param>
internal sealed class MetadataUnavailableException(
    string message,
    bool outcomeUnknown,
    Exception? innerException = null
) : IOException(message, innerException)
{
    /// <summary>True when the command may have been applied.</summary>
    public bool OutcomeUnknown { get; } = outcomeUnknown;

    /// <summary>True if the command was rejected because the store is read-only, so a retry cannot succeed.</summary>
    internal bool IsReadOnly { get; private init; }

    /// <summary>True if the command exceeds a size limit of the database, so a retry cannot succeed. The message is safe to show to clients.</summary>
    internal bool IsTooLarge { get; private init; }

    internal static MetadataUnavailableException TooLarge(string message) =>
        new(message, outcomeUnknown: false) { IsTooLarge = true };

    internal static MetadataUnavailableException NotLogged(bool outcomeUnknown) =>
        new(
            "The change was rejected because the metadata has no complete copy on another disk. Run 'bleepstore disk list'.",
            outcomeUnknown
        );

    internal static MetadataUnavailableException ReadOnly() =>
        new("The metadata store is read-only.", outcomeUnknown: false) { IsReadOnly = true };
}

/// <summary>Thrown when metadata is corrupt, unrecognized or from a newer release. At startup, the server prints the message and exits.</summary>
internal sealed class MetadataFormatException(string message) : Exception(message)
{
    /// <summary>True if the database was opened in read-only mode and does not contain a BleepStore store yet.</summary>
    internal bool IsEmptyDatabase { get; init; }

    /// <summary>The <see cref="IMetadataStore.MaxSegments"/> that a store in the empty database would have, if the engine limits it.</summary>
    internal int? MaxSegments { get; private init; }

    /// <summary>Returns the failure of a read-only open, which must not create the missing store.</summary>
    internal static MetadataFormatException EmptyDatabase(string engine, int? maxSegments = null) =>
        new($"The {engine} database does not contain a store.") { IsEmptyDatabase = true, MaxSegments = maxSegments };
}
