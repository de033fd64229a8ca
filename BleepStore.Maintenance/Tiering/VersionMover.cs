using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Notifications;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Tiering;

/// <summary>A version and the place where it belongs.</summary>
/// <param name="Tier">The name of the destination tier, or null for primary storage.</param>
internal sealed record VersionMove(
    BucketRecord Bucket,
    ObjectRecord Version,
    bool IsCurrent,
    string? Tier,
    string StorageClass
)
{
    /// <summary>The lifecycle configuration that requires the move, or null for a recall.</summary>
    public string? Rules { get; init; }

    /// <summary>Set if the data is compressed or expanded instead. Its place and its class then stay the same.</summary>
    public IConversion? Conversion { get; init; }

    /// <summary>Checks whether a segment has yet to move. Inline data stays in the metadata.</summary>
    public bool Includes(Segment segment) => segment.Kind == SegmentKind.Blob && segment.Tier != Tier;
}

/// <summary>
/// Moves one version between primary storage and the tiers. Each commit switches to a verified copy and releases the old blob, so the
/// version is complete at all times. A multipart version moves part by part, and an interrupted move continues with the remaining parts.
/// Its first part moves last, together with the storage class.
/// </summary>
internal sealed class VersionMover(
    IMetadataStore metadata,
    SegmentCopier copier,
    ContentWriter writer,
    PartReader parts,
    BlobIdSource ids,
    ReaderRegistry readers,
    EventIntents events,
    StorageTiers tiers,
    CorruptionReporter corruption,
    ICrashPoints crashPoints,
    TimeProvider time
)
{
    private const int PartsPerPage = 1000;

    // Each blob adds two rows to a commit, and some databases allow only 100.
    private const int BlobsPerCommit = 8;

    /// <summary>Returns false if nothing had to move, or if the version or the rules have changed in the meantime.</summary>
    /// <exception cref="IOException">The move failed. The version is still intact.</exception>
    public async Task<bool> MoveAsync(VersionMove move, MoveBudget budget, CancellationToken cancellationToken)
    {
        // The record from the listing is not pinned, so its data may be gone.
        using var pin = readers.Enter(metadata.PublishedSequence);
        var version = await metadata.FindVersionAsync(
            move.Bucket.BucketId,
            move.Version.Key,
            move.Version.Order,
            cancellationToken
        );
        if (version is null || !await IsStillDueAsync(move, version, cancellationToken))
        {
            return false;
        }

        pin.KeepOnly(HeldContent.Of(version));
        move = move with { Version = version };
        try
        {
            var steps = await PlanAsync(move, cancellationToken);
            if (move.Rules is not null)
            {
                RequireAvailable(steps);
            }

            return (steps.Count > 0 || move.StorageClass != version.StorageClass)
                && await MoveAllButFirstAsync(move, steps, budget, cancellationToken)
                && await FinishAsync(
                    move,
                    steps.FirstOrDefault() ?? new Step(PartNumber: 0, []),
                    budget,
                    cancellationToken
                );
        }
        catch (BlobCorruptException e)
        {
            await corruption.ReportAsync(
                e,
                move.Conversion is null ? "tier move" : "compression",
                move.Bucket.Name,
                version.Key
            );
            throw;
        }
    }

    /// <summary>Enumerates the parts of a multipart version in order.</summary>
    public async IAsyncEnumerable<PartRecord> ListPartsAsync(
        string uploadId,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var after = 0;
        var count = PartsPerPage;
        while (count == PartsPerPage)
        {
            var page = await parts.ListAsync(uploadId, after, PartsPerPage, cancellationToken);
            foreach (var part in page)
            {
                yield return part;
                after = part.PartNumber;
            }

            count = page.Length;
        }
    }

    // The commit checks this too. Checking first avoids a useless copy.
    private async ValueTask<bool> IsStillDueAsync(
        VersionMove move,
        ObjectRecord version,
        CancellationToken cancellationToken
    ) =>
        version.StorageClass == move.Version.StorageClass
        && (
            move.Rules is null
            || (
                version.Tags.SequenceEqual(move.Version.Tags)
                && (
                    await metadata.FindBucketAsync(move.Bucket.Name, cancellationToken)
                )?.Configurations.GetValueOrDefault(ExpireObjects.Configuration) == move.Rules
            )
        );

    private async ValueTask<List<Step>> PlanAsync(VersionMove move, CancellationToken cancellationToken)
    {
        var steps = Split(partNumber: 0, move.Version.Segments).ToList();
        if (move.Version.UploadId is not { } uploadId)
        {
            return steps;
        }

        var count = 0;
        await foreach (var part in ListPartsAsync(uploadId, cancellationToken))
        {
            steps.AddRange(Split(part.PartNumber, part.Segments));
            count++;
        }

        return count == move.Version.PartCount
            ? steps
            : throw new InvalidDataException(
                $"The metadata has {count} of the version's {move.Version.PartCount} parts. Run 'bleepstore check'."
            );

        IEnumerable<Step> Split(int partNumber, ImmutableArray<Segment> segments) =>
            segments
                .Where(segment => move.Conversion?.Includes(segments) ?? move.Includes(segment))
                .Chunk(BlobsPerCommit)
                .Select(chunk => new Step(partNumber, chunk));
    }

    // Each read from an unavailable tier can wait for a timeout, which would delay the versions that come from elsewhere.
    private void RequireAvailable(List<Step> steps)
    {
        foreach (
            var name in steps
                .SelectMany(step => step.Segments)
                .Select(segment => segment.Tier)
                .OfType<string>()
                .Distinct(StringComparer.Ordinal)
        )
        {
            if (tiers.Require(name) is { IsOwned: false, Problem: var problem })
            {
                throw new StorageUnavailableException($"Tier {name} is unavailable. {problem}");
            }
        }
    }

    private async Task<bool> MoveAllButFirstAsync(
        VersionMove move,
        List<Step> steps,
        MoveBudget budget,
        CancellationToken cancellationToken
    )
    {
        var isRejected = false;
        if (steps.Count > 1)
        {
            await Parallel.ForEachAsync(
                steps.Skip(1).TakeWhile(_ => !isRejected),
                new ParallelOptions
                {
                    MaxDegreeOfParallelism = MoveBudget.LargeCopies,
                    CancellationToken = cancellationToken,
                },
                async (step, token) =>
                {
                    if (await CommitAsync(move, step, storageClass: null, intent: null, budget, token))
                    {
                        crashPoints.Hit("tier.part_moved");
                    }
                    else
                    {
                        isRejected = true;
                    }
                }
            );
        }

        return !isRejected;
    }

    private async Task<bool> FinishAsync(
        VersionMove move,
        Step step,
        MoveBudget budget,
        CancellationToken cancellationToken
    )
    {
        // This throws if the backlog of an event target is full, so it precedes the copy.
        var intent = move.Rules is null ? null : events.ForServer(type: null, TransitionEventData.Name, move.Bucket);
        intent = intent is null ? null : TransitionEventData.AddTo(intent, move.StorageClass);
        if (!await CommitAsync(move, step, move.StorageClass, intent, budget, cancellationToken))
        {
            return false;
        }

        crashPoints.Hit("tier.moved");
        events.OnCommitted(intent);
        return true;
    }

    private async Task<bool> CommitAsync(
        VersionMove move,
        Step step,
        string? storageClass,
        EventIntent? intent,
        MoveBudget budget,
        CancellationToken cancellationToken
    )
    {
        if (move.Conversion is { } conversion)
        {
            return await ConvertAsync(move, step, conversion, cancellationToken);
        }

        var copies = new List<SegmentCopy>();
        try
        {
            foreach (var source in step.Segments)
            {
                var copy = await budget.RunAsync(
                    source.Length,
                    onWritten => copier.CopyAsync(source, CreateAddress(move), budget, onWritten, cancellationToken),
                    cancellationToken
                );
                copies.Add(new SegmentCopy(source.BlobId, copy));
            }
        }
        catch
        {
            await writer.DiscardAsync(Written());
            throw;
        }

        var command = CreateCommand(move, step) with
        {
            Copies = [.. copies],
            StorageClass = storageClass,
            Rules = move.Rules,
            IsNoncurrent = move.Rules is not null && !move.IsCurrent,
            Event = intent,
        };
        return (await writer.CommitAsync(metadata, command, Written(), cancellationToken)).IsDone;

        WrittenContent Written() => new([.. copies.Select(copy => copy.Copy)], default);
    }

    private async Task<bool> ConvertAsync(
        VersionMove move,
        Step step,
        IConversion conversion,
        CancellationToken cancellationToken
    )
    {
        // A slow clock must not shorten the time for which the source is kept.
        var now = time.GetUtcNow();
        var lag = (await metadata.CheckTimeAsync(now, cancellationToken)).Latest - now;
        var source = step.Segments.Single();
        var copy = await conversion.ConvertAsync(source, CreateAddress(move), cancellationToken);
        var command = CreateCommand(move, step) with
        {
            Time = time.GetUtcNow() + lag,
            Compression = BucketCompression.Of(move.Bucket) ?? BucketCompression.Expanding,
        };
        command = copy is null
            ? command with
            {
                Incompressible = source.BlobId,
            }
            : command with
            {
                Copies = [new SegmentCopy(source.BlobId, copy)],
            };
        var written = copy is null ? WrittenContent.Empty : new WrittenContent([copy], default);
        if (!(await writer.CommitAsync(metadata, command, written, cancellationToken)).IsDone)
        {
            return false;
        }

        conversion.OnCommitted(source, copy);
        return true;
    }

    private MoveVersion CreateCommand(VersionMove move, Step step) =>
        new()
        {
            Time = time.GetUtcNow(),
            Bucket = move.Bucket.Name,
            BucketId = move.Bucket.BucketId,
            Version = move.Version,
            PartNumber = step.PartNumber,
        };

    // A gateway may name a blob after its key only if the blob is a whole current object.
    private BlobAddress CreateAddress(VersionMove move) =>
        new(
            move.Bucket.Name,
            move.Version.Key,
            ids.Next(),
            IsPart: !move.IsCurrent || move.Version.Segments.Length != 1
        )
        {
            Tier = move.Tier,
        };

    /// <summary>The blobs that one commit replaces.</summary>
    private sealed record Step(int PartNumber, Segment[] Segments);
}
