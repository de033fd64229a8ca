using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>
/// Creates and removes the names of blob files, and counts the space that hard links save. All names of a file are in one directory, so each
/// directory has its own count. Calls block, and are thread-safe.
/// </summary>
internal sealed class SharedFiles(IFileSystem fileSystem, BlobDirectories directories)
{
    private readonly Tally[] _tallies = [.. Enumerable.Range(0, BlobDirectories.Count).Select(static _ => new Tally())];

    /// <summary>
    /// The additional space that the blobs would take up as separate files. Links from before the storage was opened count only after
    /// <see cref="ListAndCount"/> has seen them.
    /// </summary>
    public long SavedBytes => _tallies.Sum(static tally => Volatile.Read(ref tally.Bytes));

    /// <summary>Gives a blob's file a second name, which is not durable yet.</summary>
    /// <returns>The result of <see cref="IFileSystem.TryLink"/>.</returns>
    public bool TryLink(BlobId source, BlobId link)
    {
        if (!link.MayLinkTo(source))
        {
            throw new ArgumentException($"{link} is not an id for a link to blob {source}.", nameof(link));
        }

        var tally = TallyOf(link);
        var path = directories.PathOf(link);
        lock (tally.Lock)
        {
            if (!fileSystem.TryLink(directories.PathOf(source), path))
            {
                return false;
            }

            Interlocked.Add(ref tally.Bytes, BlobLayout.InBlocks(fileSystem.Identify(path)?.Length ?? 0));
            return true;
        }
    }

    /// <summary>Unlinks a blob's file, if it exists.</summary>
    public void Delete(BlobId id) => Unlink(id, path => fileSystem.Delete(path));

    /// <summary>Renames a file to a blob's name. Other blobs that shared the old file keep it.</summary>
    public void Replace(string temporary, BlobId id) => Unlink(id, path => fileSystem.Replace(temporary, path));

    /// <summary>Lists the blobs in a directory, and counts the space that their links save.</summary>
    public List<StoredBlob> ListAndCount(int directory)
    {
        var tally = _tallies[directory];
        lock (tally.Lock)
        {
            var blobs = directories.List(directory).ToList();
            CountLinks(tally, blobs.ConvertAll(static blob => blob.Id));
            return blobs;
        }
    }

    /// <summary>Like <see cref="ListAndCount"/>, but reads only the inodes of files that may be shared.</summary>
    public List<BlobId> ListIdsAndCount(int directory)
    {
        var tally = _tallies[directory];
        lock (tally.Lock)
        {
            var ids = directories.ListIds(directory).ToList();
            CountLinks(tally, ids);
            return ids;
        }
    }

    public FileIdentity? Identify(BlobId id) => fileSystem.Identify(directories.PathOf(id));

    /// <summary>Lists the other blobs that have the same file. Reads the directory only if the file has several names.</summary>
    public List<BlobId> ListLinks(BlobId id) => Identify(id) is { Links: > 1 } file ? ListLinks(id, file.Inode) : [];

    /// <summary>Lists the other blobs that have the given file, even if the blob itself has been deleted since.</summary>
    public List<BlobId> ListLinks(BlobId id, ulong inode) =>
        ListPossibleLinks(id).FindAll(other => Identify(other)?.Inode == inode);

    /// <summary>Lists the other blobs whose ids allow them to share a blob's file. Some may have files of their own.</summary>
    public List<BlobId> ListPossibleLinks(BlobId id) =>
        [
            .. directories
                .List((byte)id.Sequence)
                .Select(static blob => blob.Id)
                .Where(other => other != id && (other.MayLinkTo(id) || id.MayLinkTo(other))),
        ];

    private void CountLinks(Tally tally, List<BlobId> ids)
    {
        var tags = ids.Where(static id => id.IsLink).Select(static id => id.LinkTag).ToHashSet();

        // Count names, not the file's links, which include those of a backup that was made with 'cp -l'.
        var files = ids.Where(id => tags.Contains(id.LinkTag)).Select(Identify).OfType<FileIdentity>();
        var links = files.GroupBy(static file => file.Inode).SelectMany(static names => names.Skip(1));
        Volatile.Write(ref tally.Bytes, links.Sum(static file => BlobLayout.InBlocks(file.Length)));
    }

    private Tally TallyOf(BlobId id) => _tallies[(byte)id.Sequence];

    private void Unlink(BlobId id, Action<string> unlink)
    {
        var tally = TallyOf(id);
        lock (tally.Lock)
        {
            var saved =
                tally.Bytes > 0 && Identify(id) is { Links: > 1 } file
                    ? Math.Min(BlobLayout.InBlocks(file.Length), tally.Bytes)
                    : 0;
            unlink(directories.PathOf(id));
            Interlocked.Add(ref tally.Bytes, -saved);
        }
    }

    private sealed class Tally
    {
        internal long Bytes;

        public Lock Lock { get; } = new();
    }
}
