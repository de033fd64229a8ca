using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The durable <c>sqlite</c> engine: one database in WAL mode, one writer thread with group commit, and a pool of readers.</summary>
internal sealed partial class SqliteMetadataStore : IMetadataStore
{
    private static readonly TimeSpan ReaderBusyTimeout = TimeSpan.FromSeconds(5);

    private readonly string _path;
    private readonly LockFile? _lock;
    private readonly SqliteWriter? _writer;
    private readonly SpaceReserve _reserve;
    private readonly RowCaches _caches = new();
    private readonly HotObjects _objects = new();
    private readonly CommandQueue _queue;
    private readonly SqliteCommitter? _committer;
    private readonly ClockGuard? _clock;
    private readonly bool _leavesEmptyWal;
    private long _sequenceWhenOpened;
    private readonly SqliteReaders<SqliteQueries> _readers;
    private int _disposed;

    /// <summary>Locks the directory, opens or creates the database and starts the committer (the writer thread).</summary>
    /// <param name="crashPoint">
    /// A hook for crash tests. Called with <c>commit.before</c> before every commit and with <c>commit.after</c> after it.
    /// </param>
    /// <param name="fatal">
    /// Called once with an error message when the store cannot safely continue, for example after a failed fsync. The default handler
    /// terminates the process immediately.
    /// </param>
    /// <exception cref="MetadataFormatException">The file is not a BleepStore database or is from a newer release.</exception>
    /// <exception cref="MetadataUnavailableException">Another process has locked the directory, or the file cannot be read.</exception>
    public SqliteMetadataStore(
        SqliteMetadataOptions options,
        Action<string>? crashPoint = null,
        Action<string>? fatal = null
    )
    {
        _time = options.Time;
        _clock = options.Clock;
        if (options.IsReadOnly && !Directory.Exists(options.Path))
        {
            throw MetadataFormatException.EmptyDatabase("sqlite");
        }

        _lock = MetadataFiles.LockDirectory(options.Path);
        try
        {
            _path = Path.Combine(Path.GetFullPath(options.Path), options.FileName);
            SqliteWal.Verify(_path, options.IsReadOnly, options.OnWarning);
            _readers = new SqliteReaders<SqliteQueries>(
                _path,
                static database => new SqliteQueries(database),
                options.IsReadOnly
            );
            if (options.IsReadOnly)
            {
                // Read-only mode needs no command queue or space reserve (the file that is deleted to free space when the disk fills up).
                _reserve = new SpaceReserve(Path.GetFullPath(options.Path), sizeBytes: 0, options.MeasureFreeBytes);
                _queue = new CommandQueue(limit: 0, bytesLimit: 0);
                _queue.Close(MetadataUnavailableException.ReadOnly());
                (StoreId, _sequenceWhenOpened) = ReadIdentity();
                return;
            }

            using (MetadataFiles.OpenPrivate(_path, FileMode.OpenOrCreate, FileShare.ReadWrite)) { }

            _reserve = new SpaceReserve(Path.GetFullPath(options.Path), options.ReserveBytes, options.MeasureFreeBytes);
            _reserve.Initialize();
            SqliteWal.Recover(_path);
            _queue = new CommandQueue(options.QueueLimit, options.QueueBytesLimit);
            _writer = OpenWriter(options);
            if (!_writer.HasChecksums)
            {
                _writer.Dispose();
                _writer = null;
                ChecksumProblem = ChecksumMigration.Run(_path);
                _writer = OpenWriter(options);
            }

            StoreId = _writer.ReadStoreId();
            _leavesEmptyWal = options.LeavesEmptyWal;
            _committer = new SqliteCommitter(
                _writer,
                new FilePresence(_path),
                _reserve,
                _queue,
                options,
                crashPoint ?? (static _ => { }),
                fatal ?? EndProcess
            );
        }
        catch (Exception error)
        {
            _writer?.Dispose();
            _reserve?.Dispose();
            _lock?.Dispose();
            if (error is SqliteException engine)
            {
                throw engine.IsFull || engine.IsCorruption
                    ? engine.ToPublic()
                    : new MetadataUnavailableException(
                        engine.DescribeOpening(Path.Join(options.Path, options.FileName)),
                        outcomeUnknown: false,
                        engine
                    );
            }

            throw;
        }
    }

    /// <summary>The SQLite version and whether it is the system or bundled library, for logging.</summary>
    public static string LibraryVersion => SqliteLibrary.Version;

    /// <inheritdoc/>
    public string Engine => "sqlite";

    /// <inheritdoc/>
    public bool IsDurable => true;

    /// <inheritdoc/>
    public string StoreId { get; }

    /// <inheritdoc/>
    public long PublishedSequence => _committer?.PublishedSequence ?? _sequenceWhenOpened;

    /// <inheritdoc/>
    public long? FreeBytes => _reserve.FreeBytes - _reserve.DeficitBytes;

    /// <inheritdoc/>
    public int MaxInlineBytes => 64 << 10;

    /// <summary>
    /// Whether the disk is full. In this state, only commands that free space can run. They use the space that was gained by deleting the
    /// <see cref="SpaceReserve"/> file.
    /// </summary>
    public bool IsOutOfSpace => _reserve.IsMissing;

    /// <inheritdoc/>
    public async ValueTask<TResult> ExecuteAsync<TResult>(
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        command = _clock is null ? command : await _clock.CorrectAsync(command, cancellationToken);
        return await _queue.EnqueueAsync(command, cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<TimeBounds> CheckTimeAsync(DateTimeOffset now, CancellationToken cancellationToken) =>
        _clock?.CheckAsync(now, cancellationToken) ?? ValueTask.FromResult(new TimeBounds(now, now));

    /// <inheritdoc/>
    public ValueTask<BucketRecord?> FindBucketAsync(string bucket, CancellationToken cancellationToken) =>
        FindCachedAsync(_caches.Buckets, bucket, static (queries, name) => queries.FindBucket(name), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<BucketRecord>> ListBucketsAsync(
        string? ownerId,
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (ownerId, prefix, after, limit),
            static (queries, page) =>
                queries.ReadBuckets(page.ownerId, page.prefix, page.after).Take(page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<BucketCounters> CountAsync(long bucketId, CancellationToken cancellationToken) =>
        ReadAsync(bucketId, static (queries, id) => queries.Count(id), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<BucketUsage> GetUsageAsync(long bucketId, CancellationToken cancellationToken) =>
        ReadAsync(bucketId, static (queries, id) => queries.Usage.Get(id), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyDictionary<long, BucketUsage>> ListUsageAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            0,
            static IReadOnlyDictionary<long, BucketUsage> (queries, _) => queries.Usage.List(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<StoreCounters> CountAllAsync(CancellationToken cancellationToken) =>
        ReadAsync(0, static (queries, _) => queries.CountAll(), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ObjectRecord?> FindObjectAsync(long bucketId, string key, CancellationToken cancellationToken) =>
        ReadAsync(
            (bucketId, key),
            static (queries, row) => queries.FindObject(row.bucketId, row.key),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ObjectWithBody?> FindObjectWithBodyAsync(
        long bucketId,
        string key,
        CancellationToken cancellationToken
    ) =>
        _objects.TryFind(bucketId, key, out var cached, out var version)
        && _disposed == 0
        && !cancellationToken.IsCancellationRequested
            ? new(cached)
            : ReadAsync(
                (Objects: _objects, bucketId, key, version),
                static (queries, row) => row.Objects.Load(queries, row.bucketId, row.key, row.version),
                cancellationToken
            );

    /// <inheritdoc/>
    public ValueTask<ObjectRecord?> FindVersionAsync(
        long bucketId,
        string key,
        string versionId,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, key, versionId),
            static (queries, row) => queries.FindVersion(row.bucketId, row.key, row.versionId),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ObjectWithBody?> FindVersionWithBodyAsync(
        long bucketId,
        string key,
        string versionId,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, key, versionId),
            static (queries, row) => queries.FindVersionWithBody(row.bucketId, row.key, row.versionId),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ObjectRecord?> FindVersionAsync(
        long bucketId,
        string key,
        long order,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, key, order),
            static (queries, row) => queries.FindVersion(row.bucketId, row.key, row.order),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ObjectRecord?> FindLatestVersionAsync(
        long bucketId,
        string key,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, key),
            static (queries, row) => queries.FindLatestVersion(row.bucketId, row.key),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<VersionPage> ListVersionsAsync(
        long bucketId,
        VersionListQuery query,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, query),
            static (queries, page) => queries.ListVersions(page.bucketId, page.query),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ObjectPage> ListObjectsAsync(
        long bucketId,
        ListQuery query,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, query),
            static (queries, page) => queries.ListObjects(page.bucketId, page.query),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<UploadRecord?> FindUploadAsync(
        long bucketId,
        string key,
        string uploadId,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, key, uploadId),
            static (queries, row) => queries.FindUpload(row.bucketId, row.key, row.uploadId),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<CompletedUploadRecord?> FindCompletedUploadAsync(
        string uploadId,
        CancellationToken cancellationToken
    ) => ReadAsync(uploadId, static (queries, id) => queries.FindCompletedUpload(id), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<UploadPage> ListUploadsAsync(
        long bucketId,
        UploadListQuery query,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (bucketId, query),
            static (queries, page) => queries.ListUploads(page.bucketId, page.query),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<UploadRecord>> ListIdleUploadsAsync(
        DateTimeOffset idleSince,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (idleSince, limit),
            static (queries, page) => queries.ListIdleUploads(page.idleSince, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<PartRecord>> ListPartsAsync(
        string uploadId,
        int after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (uploadId, after, limit),
            static (queries, page) => queries.ListParts(page.uploadId, page.after, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ManifestChunk?> FindManifestChunkAsync(
        string uploadId,
        long offset,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (uploadId, offset),
            static (queries, row) => queries.FindChunkAt(row.uploadId, row.offset),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ManifestChunk?> FindManifestChunkAsync(
        string uploadId,
        int chunk,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (uploadId, chunk),
            static (queries, row) => queries.FindChunk(row.uploadId, row.chunk),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<AccountRecord?> FindAccountAsync(string accountId, CancellationToken cancellationToken) =>
        FindCachedAsync(
            _caches.Accounts,
            accountId,
            static (queries, id) => queries.FindAccount(id),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<AccountRecord?> FindAccountByEmailAsync(string email, CancellationToken cancellationToken) =>
        ReadAsync(email, static (queries, address) => queries.FindAccountByEmail(address), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<CredentialRecord?> FindCredentialAsync(string accessKey, CancellationToken cancellationToken) =>
        FindCachedAsync(
            _caches.Credentials,
            accessKey,
            static (queries, key) => queries.FindCredential(key),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<CredentialRecord>> ListCredentialsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (after, limit),
            static (queries, page) => queries.ReadCredentials(page.after).Take(page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<GarbageEntry>> ReadGarbageAsync(
        (long Sequence, int Ordinal)? after,
        long upTo,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (after, upTo, limit),
            static (queries, page) => queries.ReadGarbage(page.after, page.upTo, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<BlobOwner?> FindBlobOwnerAsync(UInt128 blobId, CancellationToken cancellationToken) =>
        ReadAsync(blobId, static (queries, id) => queries.FindBlobOwner(id), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ReadOnlyMemory<byte>?> FindInlineBodyAsync(UInt128 blobId, CancellationToken cancellationToken) =>
        ReadAsync(blobId, static (queries, id) => queries.FindInlineBody(id), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<UInt128>> ListInlineBodiesAsync(
        UInt128? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (after, limit),
            static (queries, page) => queries.ListInlineBodies(page.after, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<BlobOwner>> ListBlobOwnersAsync(
        UInt128? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (after, limit),
            static (queries, page) => queries.ListBlobOwners(page.after, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<BootRecord>> ListBootsAsync(uint node, CancellationToken cancellationToken) =>
        ReadAsync(node, static (queries, number) => queries.ListBoots(number).ToImmutableArray(), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<string>> ListBackendsAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            0,
            static (queries, _) =>
                queries
                    .ListBackendCounters()
                    .Where(row => row.Value > 0)
                    .Select(row => row.Key)
                    .Where(BackendCounters.IsBackend)
                    .ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<IReadOnlyDictionary<string, TierUsage>> ListTierUsageAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            0,
            static (queries, _) => BackendCounters.SumByTier(queries.ListBackendCounters()),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<CompressionUsage> GetCompressionUsageAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            0,
            static (queries, _) => BackendCounters.SumCompression(queries.ListBackendCounters()),
            cancellationToken
        );

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        await _scan.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _readers.Close();
        _queue.Close(new MetadataUnavailableException("The metadata store is closed.", outcomeUnknown: false));
        if (_committer is not null)
        {
            await _committer.Completion;
        }

        _readers.Dispose();
        _writer?.Dispose();
        if (_leavesEmptyWal)
        {
            ClosedFile.LeaveEmptyWal(_path);
        }

        if (_snapshotOf is null)
        {
            _reserve.Dispose();
        }

        _lock?.Dispose();
        _snapshotOf?._writer?.CountSnapshots(-1);
    }

    private ValueTask<TRow?> FindCachedAsync<TRow>(
        RowCache<TRow> cache,
        string key,
        Func<SqliteQueries, string, TRow?> read,
        CancellationToken cancellationToken
    )
        where TRow : class
    {
        if (cache.TryFind(key, out var cached) && _disposed == 0 && !cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromResult<TRow?>(cached);
        }

        return ReadAsync(
            (cache, key, read),
            static (queries, row) =>
            {
                var epoch = row.cache.Epoch;
                var found = row.read(queries, row.key);
                if (found is not null)
                {
                    row.cache.Add(row.key, found, epoch);
                }

                return found;
            },
            cancellationToken
        );
    }

    private (string StoreId, long Sequence) ReadIdentity()
    {
        using var database = SqliteDatabase.OpenReadOnly(_path, ReaderBusyTimeout);
        SqliteSchema.Check(database, _path);
        using var statement = new SqliteStatement(database, "SELECT store_id, sequence FROM meta WHERE id = 1");
        return statement.First(row => (row.Text(0), row.Int64(1)));
    }

    private ValueTask<TResult> ReadAsync<TArgument, TResult>(
        TArgument argument,
        Func<SqliteQueries, TArgument, TResult> read,
        CancellationToken cancellationToken
    ) => _readers.ReadAsync(argument, read, cancellationToken);

    // After a power loss, SQLite needs disk space to rebuild the WAL index. If the disk is full, delete the reserve file and try again.
    private SqliteWriter OpenWriter(SqliteMetadataOptions options)
    {
        try
        {
            return new SqliteWriter(_path, options, _caches, _objects);
        }
        catch (SqliteException error) when (error.IsFull && _reserve.Release())
        {
            return new SqliteWriter(_path, options, _caches, _objects);
        }
    }

    private static void EndProcess(string line)
    {
        Console.Error.WriteLine(SystemdJournal.AsError(string.Create(CultureInfo.InvariantCulture, $"fatal: {line}")));
        Console.Error.Flush();

        // Environment.Exit could deadlock on a shutdown handler that waits for the committer.
        using var process = Process.GetCurrentProcess();
        process.Kill();
    }
}
