using System.Collections.Concurrent;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Gateways;

namespace BleepStore.Storage.Sqlite;

/// <summary>
/// Stores objects in an exclusively locked SQLite database. Each object is split into 64 KiB blocks called frames. Each object name maps to
/// a content number, which identifies the object's frames. A copy gets the same content number, so it shares the frames of its source. The
/// <c>dead</c> table lists content that no name refers to: incomplete uploads, and deleted objects whose frames have not been purged yet.
/// </summary>
internal sealed class SqliteBlobProvider : IBlobProvider
{
    /// <summary>The <see cref="StoredBlob.Backend"/> value for this provider.</summary>
    public const string BackendName = "sqlite";

    private const int FramesPerPurge = 64;
    private const int NamesPerPage = 1000;

    // Allows 2^26 frames of 64 KiB, or 4 TiB, per object.
    public const int FrameBits = 26;

    private readonly string _path;
    private readonly PhysicalFileSystem _fileSystem = new();
    private readonly IDisposable _lock;
    private readonly SqliteDatabase _writer;
    private readonly SqliteDatabase _purger;
    private readonly ConcurrentBag<SqliteDatabase> _readers = [];
    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly Dictionary<long, int> _reads = [];
    private readonly HashSet<long> _deleted;
    private readonly long? _maxSizeBytes;
    private long _content;
    private long _usedBytes;

    /// <summary>Opens the database, creating it if needed.</summary>
    /// <param name="path">The database file. The lock file and WAL are created in the same directory.</param>
    /// <param name="mayRemove">
    /// False to keep the unreferenced data that an earlier process left behind, such as incomplete uploads, for inspection.
    /// </param>
    /// <param name="maxSizeBytes">The limit on the total size of all blobs, or null for no limit.</param>
    /// <exception cref="StoreLockedException">Another process has locked the database.</exception>
    public SqliteBlobProvider(string path, bool mayRemove, long? maxSizeBytes = null)
    {
        _path = Path.GetFullPath(path);
        _maxSizeBytes = maxSizeBytes;
        var directory = Path.GetDirectoryName(_path)!;
        _fileSystem.CreateDirectory(directory);
        _lock = _fileSystem.Lock(_path + ".lock");
        try
        {
            if (Array.Exists(BlobDatabaseSql.Counters, counter => StaleWal.Lowers(_path, counter)))
            {
                throw new InvalidDataException(StaleWal.Describe(_path));
            }

            // Create the file with owner-only permissions, which SQLite then applies to the WAL.
            (
                _fileSystem.OpenFile(_path, writable: true) ?? _fileSystem.CreateFile(_path, preallocateBytes: 0)
            ).Dispose();
            _writer = Connect(BlobDatabaseSql.Settings + BlobDatabaseSql.Schema);
            _purger = Connect(BlobDatabaseSql.PurgeSettings);
            using var names = _fileSystem.OpenDirectory(directory);
            names.Sync();
            _content = _writer.Cached(BlobDatabaseSql.MaxContentNumber).First(row => row.Int64(0));
            _usedBytes = maxSizeBytes is null
                ? 0
                : _writer.Cached("SELECT coalesce(sum(length), 0) FROM objects").First(row => row.Int64(0));
            _deleted = mayRemove
                ? [.. _writer.Cached("SELECT content FROM dead").All(int.MaxValue, row => row.Int64(0))]
                : [];
        }
        catch (Exception e)
        {
            _writer?.Dispose();
            _purger?.Dispose();
            _lock.Dispose();
            if (e is SqliteException { IsFull: false } error)
            {
                throw new IOException(error.DescribeOpening(_path), error);
            }

            throw;
        }
    }

    public string Name => BackendName;

    public string Location => _path;

    public int MaximumParts => int.MaxValue;

    public long? FreeBytes => _fileSystem.FreeBytes(Path.GetDirectoryName(_path)!);

    public async Task<string> PutAsync(NewObject target, Part content, CancellationToken cancellationToken)
    {
        await WriteAsync(
            () =>
            {
                if (!target.MustBeNew)
                {
                    Remove(target.Name);
                }

                // The control files are exempt, so that a full store still starts.
                if (target.Name is not (ProviderIdentityFile.Name or IOwnerFile.Name))
                {
                    RequireSpace(content.Length);
                }

                var number = ++_content;
                Publish(target.Name, number, content.Length);
                AddFrames(number, 0, content);
            },
            cancellationToken
        );
        return "";
    }

    public async Task<IProviderUpload> BeginUploadAsync(NewObject target, CancellationToken cancellationToken)
    {
        var number = 0L;
        await WriteAsync(
            () => _writer.Cached("INSERT INTO dead VALUES (?)").Bind(number = ++_content).Run(),
            cancellationToken
        );
        return new Upload(this, target.Name, number);
    }

    public Task<ProviderContent> GetAsync(
        ObjectName name,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        (long Number, long Length) found;
        lock (_reads)
        {
            // Look up the content and register the read under one lock, so that the content cannot be purged between the two steps.
            found = Read(reader => Find(reader, name.Name));
            _reads[found.Number] = _reads.GetValueOrDefault(found.Number) + 1;
        }

#pragma warning disable CA2000 // The returned ProviderContent disposes the stream.
        var stream = new SqliteFrameStream(this, found.Number, offset, Math.Min(offset + length, found.Length));
#pragma warning restore CA2000
        return Task.FromResult(new ProviderContent(stream, found.Length, stream));
    }

    public Task<ProviderObject> FindAsync(ObjectName name, CancellationToken cancellationToken) =>
        Task.FromResult(new ProviderObject(Read(reader => Find(reader, name.Name)).Length));

    public async Task<string> CopyAsync(ObjectName source, NewObject target, CancellationToken cancellationToken)
    {
        await WriteAsync(
            () =>
            {
                var (number, length) = Find(_writer, source.Name);
                RequireSpace(length);
                Publish(target.Name, number, length);
            },
            cancellationToken
        );
        return "";
    }

    public async Task DeleteAsync(ObjectName name, CancellationToken cancellationToken)
    {
        await WriteAsync(() => Remove(name.Name), cancellationToken);
        await PurgeAsync(cancellationToken);
    }

    public Task<ProviderPage> ListAsync(string? next, CancellationToken cancellationToken)
    {
        var rows = Read(reader =>
            reader
                .Cached("SELECT name, length FROM objects WHERE name > ? ORDER BY name LIMIT ?")
                .Bind(next ?? "")
                .Bind(NamesPerPage)
                .All(int.MaxValue, row => (row.Text(0), row.Int64(1)))
        );
        return Task.FromResult(new ProviderPage(rows, rows.Count < NamesPerPage ? null : rows[^1].Item1));
    }

    /// <summary>Purges unreferenced content, which includes incomplete uploads from earlier processes.</summary>
    public async Task<string?> AbortUploadsAsync(
        Func<string, DateTimeOffset?, bool> isAbandoned,
        string? next,
        CancellationToken cancellationToken
    )
    {
        await PurgeAsync(cancellationToken);
        return null;
    }

    public ProviderFault Classify(Exception exception) =>
        exception switch
        {
            ProviderRequestException e => e.Fault,
            SqliteException { IsFull: true } => new ProviderFault(FaultKind.Full, exception.Message),
            _ => new ProviderFault(FaultKind.Rejected, exception.Message),
        };

    public ValueTask DisposeAsync()
    {
        foreach (var reader in _readers)
        {
            reader.Dispose();
        }

        _purger.Dispose();
        _writer.Dispose();
        ClosedFile.LeaveEmptyWal(_path);
        _lock.Dispose();
        return ValueTask.CompletedTask;
    }

    private static (long Number, long Length) Find(SqliteDatabase connection, string name) =>
        connection
            .Cached("SELECT content, length FROM objects WHERE name = ?")
            .Bind(name)
            .First<(long, long)?>(row => (row.Int64(0), row.Int64(1)))
        ?? throw new ProviderRequestException(FaultKind.NotFound, $"{name} does not exist");

    /// <summary>Runs a query with exclusive use of a pooled connection.</summary>
    public T Read<T>(Func<SqliteDatabase, T> read)
    {
        var reader = _readers.TryTake(out var idle) ? idle : Connect(BlobDatabaseSql.PurgeSettings);
        try
        {
            return read(reader);
        }
        finally
        {
            _readers.Add(reader);
        }
    }

    private SqliteDatabase Connect(string settings)
    {
        var database = SqliteDatabase.Open(_path, busyTimeout: TimeSpan.FromSeconds(10));
        try
        {
            database.OnFailedSync = static error =>
                ProcessFatalErrors.Instance.End(new DurabilityLostException("the blob database", error));
            database.Execute(settings);
            return database;
        }
        catch
        {
            database.Dispose();
            throw;
        }
    }

    private async Task WriteAsync(Action work, CancellationToken cancellationToken)
    {
        await _writeLock.WaitAsync(cancellationToken);
        var usedBefore = _usedBytes;
        try
        {
            // The commit blocks on disk I/O.
            await Task.Run(() => _writer.RunInTransaction(work), CancellationToken.None);
        }
        catch
        {
            _usedBytes = usedBefore;
            throw;
        }
        finally
        {
            _writeLock.Release();
        }
    }

    private void RequireSpace(long length)
    {
        if (_usedBytes + length > _maxSizeBytes)
        {
            throw new ProviderRequestException(
                FaultKind.Full,
                $"storing {length} more bytes would exceed the limit of {_maxSizeBytes} bytes"
            );
        }
    }

    private void Publish(string name, long number, long length)
    {
        _writer
            .Cached("INSERT INTO objects VALUES (?, ?, ?) ON CONFLICT DO NOTHING")
            .Bind(name)
            .Bind(number)
            .Bind(length)
            .Run();
        if (_writer.Changes == 0)
        {
            throw new ProviderRequestException(FaultKind.Exists, $"{name} already exists");
        }

        _usedBytes += length;
    }

    private void AddFrames(long number, long first, Part content)
    {
        foreach (var frame in content.Frames)
        {
            _writer
                .Cached("INSERT OR REPLACE INTO frames VALUES (?, ?)")
                .Bind((number << FrameBits) + first++)
                .Bind(frame.Span)
                .Run();
        }
    }

    private void Remove(string name)
    {
        var removed = _writer
            .Cached("DELETE FROM objects WHERE name = ? RETURNING content, length")
            .Bind(name)
            .First<(long Number, long Length)?>(row => (row.Int64(0), row.Int64(1)));
        _usedBytes -= removed?.Length ?? 0;
        if (
            removed?.Number is { } number
            && _writer.Cached("SELECT count(*) FROM objects WHERE content = ?").Bind(number).First(row => row.Int64(0))
                == 0
        )
        {
            MarkUnreferenced(number);
        }
    }

    private void MarkUnreferenced(long number)
    {
        _writer.Cached("INSERT OR IGNORE INTO dead VALUES (?)").Bind(number).Run();
        lock (_reads)
        {
            _deleted.Add(number);
        }
    }

    /// <summary>Purges deleted content that has no active readers, in small batches to avoid blocking other writers.</summary>
    private async Task PurgeAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _writeLock.WaitAsync(cancellationToken);
            try
            {
                long? number;
                lock (_reads)
                {
                    number = _deleted
                        .Where(content => !_reads.ContainsKey(content))
                        .Select(content => (long?)content)
                        .FirstOrDefault();
                }

                if (number is null)
                {
                    return;
                }

                await Task.Run(() => PurgeSome(number.Value), CancellationToken.None);
            }
            finally
            {
                _writeLock.Release();
            }
        }
    }

    private void PurgeSome(long number)
    {
        try
        {
            DeleteFrames(number);
        }
        catch (SqliteException e) when (e.IsFull)
        {
            // Zeroing the frames needs space in the WAL, and deletes must work on a full disk.
            _purger.Execute("PRAGMA secure_delete = FAST");
            try
            {
                DeleteFrames(number);
            }
            finally
            {
                _purger.Execute(BlobDatabaseSql.PurgeSettings);
            }
        }
    }

    private void DeleteFrames(long number)
    {
        var first = number << FrameBits;
        var isDone = false;
        _purger.RunInTransaction(() =>
        {
            _purger
                .Cached(
                    "DELETE FROM frames WHERE place IN (SELECT place FROM frames WHERE place >= ? AND place < ? LIMIT ?)"
                )
                .Bind(first)
                .Bind(first + (1L << FrameBits))
                .Bind(FramesPerPurge)
                .Run();
            isDone = _purger.Changes < FramesPerPurge;
            if (isDone)
            {
                _purger.Cached("DELETE FROM dead WHERE content = ?").Bind(number).Run();
            }
        });
        if (isDone)
        {
            lock (_reads)
            {
                _deleted.Remove(number);
            }
        }
    }

    /// <summary>Releases a stream's reference to its content so that the content can be purged.</summary>
    public void EndRead(long number)
    {
        lock (_reads)
        {
            _reads[number]--;
            if (_reads[number] == 0)
            {
                _reads.Remove(number);
            }
        }
    }

    private sealed class Upload(SqliteBlobProvider provider, string name, long number) : IProviderUpload
    {
        private long _framesPerPart;
        private long _length;
        private int _parts;

        public async Task AddAsync(int part, Part content, bool isLast, CancellationToken cancellationToken)
        {
            _framesPerPart = part == 1 ? content.Frames.Count() : _framesPerPart;
            await provider.WriteAsync(
                () =>
                {
                    provider.RequireSpace(_length);
                    provider.AddFrames(number, (part - 1) * _framesPerPart, content);
                },
                cancellationToken
            );
            _length += part > _parts ? content.Length : 0;
            _parts = part;
        }

        public async Task<string> CompleteAsync(CancellationToken cancellationToken)
        {
            await provider.WriteAsync(
                () =>
                {
                    provider._writer.Cached("DELETE FROM dead WHERE content = ?").Bind(number).Run();
                    if (provider._writer.Changes == 0)
                    {
                        throw new ProviderRequestException(
                            FaultKind.NotFound,
                            $"the upload of {name} is no longer active"
                        );
                    }

                    provider.RequireSpace(_length);
                    provider.Publish(name, number, _length);
                },
                cancellationToken
            );
            return "";
        }

        public async Task AbortAsync(CancellationToken cancellationToken)
        {
            await provider.WriteAsync(
                () =>
                {
                    if (
                        provider
                            ._writer.Cached("SELECT count(*) FROM objects WHERE content = ?")
                            .Bind(number)
                            .First(row => row.Int64(0)) == 0
                    )
                    {
                        provider.MarkUnreferenced(number);
                    }
                },
                cancellationToken
            );
            await provider.PurgeAsync(cancellationToken);
        }
    }
}
