using System.Collections.Concurrent;
using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata;

/// <summary>
/// Tracks active readers so that garbage collection never deletes data in use. A reader, such as a GetObject request, protects data by
/// pinning it. Pins do not rely on clocks. They use sequence numbers, which the store assigns to metadata commands (writes) in increasing
/// order.
/// <para>
/// A reader calls <see cref="Enter"/> before its first query and passes the published sequence, the number of the latest visible command.
/// This pins everything that later commands delete. The reader then looks up its records. Before any slow I/O, it calls
/// <see cref="Registration.KeepOnly"/> to narrow the pin to the content it needs. It may keep that pin indefinitely.
/// </para>
/// <para>
/// The garbage collector reads the published sequence, then <see cref="Oldest"/>, then <see cref="Held"/>, in that order. It may collect
/// data that was deleted at or before sequence <see cref="Oldest"/>, unless <see cref="Held"/> reports that data as pinned.
/// </para>
/// <para>
/// To see why this is safe, consider a blob deleted at sequence S. A reader can have found the blob only if it entered at a sequence below
/// S. If that reader has not narrowed its pin, <see cref="Oldest"/> is below S, so the blob is kept. If the reader has narrowed its pin and
/// still needs the blob, <see cref="Held"/> reports the blob. There is no gap between these two cases, because a reader records the content
/// that it needs before it releases its sequence number. A reader that enters after the collector's check sees sequence S or later and
/// cannot find the blob.
/// </para>
/// <para>
/// A backup is a long-running reader. While it reads the metadata snapshot, it pins all blobs with a <see cref="HeldContent.Others"/>
/// predicate. After that, it pins only the blobs that it has yet to copy. A backup therefore does not protect blobs that were deleted
/// before it started, were written after its snapshot, or have already been copied. The registry's memory use does not depend on the number
/// of blobs that a predicate pins.
/// </para>
/// </summary>
internal sealed class ReaderRegistry
{
    private const int MaxReportedPins = 2000;

    private readonly ConcurrentDictionary<long, Registration> _readers = new();
    private long _lastId;

    /// <summary>The pins that other servers reported in their latest heartbeats, or null if the store is not shared.</summary>
    public ReadersElsewhere? Elsewhere { get; set; }

    /// <summary>Registers a reader at <paramref name="publishedSequence"/>. Dispose the registration when the read is complete.</summary>
    public Registration Enter(long publishedSequence)
    {
        var id = Interlocked.Increment(ref _lastId);
        var registration = new Registration(this, id, publishedSequence);
        _readers[id] = registration;
        return registration;
    }

    /// <summary>
    /// Returns the lowest sequence pinned on any server, capped at <paramref name="published"/>. Garbage up to that sequence can be deleted unless
    /// <see cref="Held"/> reports it as pinned.
    /// </summary>
    public long Oldest(long published) =>
        Elsewhere is { } elsewhere ? Math.Min(OldestHere(published), elsewhere.Oldest) : OldestHere(published);

    /// <summary>Returns the lowest sequence pinned in this process, capped at <paramref name="published"/>.</summary>
    public long OldestHere(long published)
    {
        var oldest = published;
        foreach (var (_, reader) in _readers)
        {
            oldest = Math.Min(oldest, reader.Sequence);
        }

        return oldest;
    }

    /// <summary>Returns the content that readers have pinned. Call this after <see cref="Oldest"/>.</summary>
    public HeldContents Held()
    {
        HeldContents? held = null;
        foreach (var (_, reader) in _readers)
        {
            if (reader.Content is { } content)
            {
                (held ??= new HeldContents()).Add(content, reader.Since);
            }
        }

        foreach (var server in Elsewhere?.Servers ?? [])
        {
            (held ??= new HeldContents()).Add(
                new HeldContent { Blobs = server.HeldBlobs, Uploads = server.HeldUploads },
                since: 0
            );
        }

        return held ?? HeldContents.None;
    }

    /// <summary>
    /// Returns this process's pins for a heartbeat. Call this after <see cref="OldestHere"/>. A reader that uses a predicate or has too many pins is
    /// left out of the lists. To protect its data, <paramref name="oldest"/> is lowered to the sequence at which that reader entered.
    /// </summary>
    public (ImmutableArray<UInt128> Blobs, ImmutableArray<string> Uploads) NamedHere(ref long oldest)
    {
        var blobs = ImmutableArray.CreateBuilder<UInt128>();
        var uploads = ImmutableArray.CreateBuilder<string>();
        foreach (var (_, reader) in _readers)
        {
            if (reader.Content is not { } content)
            {
                continue;
            }

            if (
                content.Others is not null
                || blobs.Count + uploads.Count + content.Blobs.Length + content.Uploads.Length > MaxReportedPins
            )
            {
                oldest = Math.Min(oldest, reader.Since);
                continue;
            }

            blobs.AddRange(content.Blobs);
            uploads.AddRange(content.Uploads);
        }

        return (blobs.DrainToImmutable(), uploads.DrainToImmutable());
    }

    /// <summary>A reader's registration, which ends on disposal. Not thread-safe.</summary>
    public sealed class Registration : IDisposable
    {
        private readonly ReaderRegistry _registry;
        private readonly long _id;
        private long _sequence;
        private HeldContent? _content;

        internal Registration(ReaderRegistry registry, long id, long sequence)
        {
            _registry = registry;
            _id = id;
            Since = sequence;
            _sequence = sequence;
        }

        /// <summary>The sequence at which the reader registered.</summary>
        internal long Since { get; }

        /// <summary>
        /// This reader needs any data that is deleted after this sequence number. The value is <see cref="long.MaxValue"/> after
        /// <see cref="KeepOnly"/>.
        /// </summary>
        internal long Sequence => Volatile.Read(ref _sequence);

        internal HeldContent? Content => Volatile.Read(ref _content);

        /// <summary>
        /// Narrows the pin to the given content. The method can be called again to narrow the pin further. A repeated call may add content
        /// only if another reader currently has that content pinned.
        /// </summary>
        public void KeepOnly(HeldContent content)
        {
            if (ReferenceEquals(content, HeldContent.None))
            {
                Dispose();
                return;
            }

            // Record the pinned content before releasing the sequence number. The garbage collector reads the sequence number first and the
            // content second, so it always sees at least one of the two protections.
            Volatile.Write(ref _content, content);
            Volatile.Write(ref _sequence, long.MaxValue);
        }

        /// <inheritdoc/>
        public void Dispose() => _registry._readers.TryRemove(_id, out _);
    }
}

/// <summary>The data that readers on the other servers of a shared store still need.</summary>
/// <param name="AsOf">
/// The store's sequence number at the time when the list of servers was read. Servers that join later cannot read data deleted at or before
/// this sequence.
/// </param>
/// <param name="Servers">The other servers.</param>
internal sealed record ReadersElsewhere(long AsOf, ImmutableArray<ServerRecord> Servers)
{
    /// <summary>The other servers no longer need data deleted at or before this sequence, unless they have pinned it explicitly.</summary>
    public long Oldest => Servers.Aggregate(AsOf, static (oldest, server) => Math.Min(oldest, server.OldestSequence));
}
