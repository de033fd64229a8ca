namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// Health checks. Once a query, a command, or a page scan has found a corrupt page, the store stays unhealthy until it is reopened.
/// Queries that read only intact pages keep working.
/// </summary>
internal sealed partial class SqliteMetadataStore
{
    // The health check scans a database for corruption only up to this size. A scan reads the whole file, and the WAL cannot be reset while
    // the scan runs.
    private const long MaxScanBytes = 256L << 20;
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan ScanWait = TimeSpan.FromMilliseconds(250);

    private readonly Lock _scanLock = new();
    private readonly TimeProvider _time = TimeProvider.System;
    private Task _scan = Task.CompletedTask;
    private long? _scanStartedAt;
    private volatile SqliteException? _scanCorruption;

    /// <summary>The reason why page checksums could not be added to the database at startup, or null if there was no problem.</summary>
    internal string? ChecksumProblem { get; }

    /// <inheritdoc/>
    public async ValueTask CheckHealthAsync(CancellationToken cancellationToken)
    {
        _committer?.CheckHealth();
        if (!File.Exists(_path))
        {
            // Open connections keep working on a deleted file, but everything they write is lost when the process exits.
            throw new MetadataUnavailableException(
                $"The metadata database {_path} was deleted or moved while in use.",
                outcomeUnknown: false
            );
        }

        await ReadAsync(0L, static (queries, id) => queries.Count(id), cancellationToken);

        // A scan that takes longer than ScanWait continues in the background, and a later check reports its result.
        await StartScanIfDueAsync()
            .WaitAsync(ScanWait, _time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if ((_readers.Corruption ?? _committer?.Corruption ?? _scanCorruption) is { } corruption)
        {
            throw corruption.ToPublic();
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Verifies the page checksums, the sort order of the rows, and the indexes. Checksums alone are not enough, because they cannot reveal
    /// corruption that occurred before they were added to the file.
    /// </remarks>
    public ValueTask VerifyAsync(CancellationToken cancellationToken) =>
        VerifyAsync("PRAGMA integrity_check(1)", cancellationToken);

    private async ValueTask VerifyAsync(string pragma, CancellationToken cancellationToken)
    {
        // Use a snapshot, because it opens a new connection. An existing connection might read pages from its cache and miss corruption in
        // the file.
        await using var snapshot = new SqliteMetadataStore(this);
        try
        {
            await snapshot.ReadAsync((pragma, cancellationToken), RunCheck, cancellationToken);
        }
        catch (IOException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _scanCorruption ??= snapshot._readers.Corruption;
            throw;
        }
    }

    private Task StartScanIfDueAsync()
    {
        lock (_scanLock)
        {
            if (
                !_scan.IsCompleted
                || (_scanStartedAt is { } startedAt && _time.GetElapsedTime(startedAt) < ScanInterval)
            )
            {
                return Task.CompletedTask;
            }

            _scanStartedAt = _time.GetTimestamp();
            _scan = Task.Run(ScanAsync);
            return _scan;
        }
    }

    private async Task ScanAsync()
    {
        if (new FileInfo(_path).Length <= MaxScanBytes)
        {
            await VerifyAsync("PRAGMA quick_check(1)", CancellationToken.None)
                .AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static bool RunCheck(SqliteQueries queries, (string Pragma, CancellationToken Cancellation) check) =>
        queries.Database.Verify(check.Pragma, check.Cancellation);
}
