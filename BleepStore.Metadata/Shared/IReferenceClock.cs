using System.Globalization;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// A time source that is independent of this server's clock. It is either the database's clock or, in a cluster, the latest time that the
/// clocks of a majority of the nodes have reached.
/// </summary>
internal interface IReferenceClock
{
    /// <summary>Reads the time, which may be rounded down. Returns null if the database does not report it.</summary>
    /// <exception cref="RowStoreException">The request failed.</exception>
    ValueTask<DateTimeOffset?> ReadTimeAsync(CancellationToken cancellationToken);

    static DateTimeOffset? ParseHttpDate(string? header)
        => DateTimeOffset.TryParse(header, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date) ? date : null;
}
