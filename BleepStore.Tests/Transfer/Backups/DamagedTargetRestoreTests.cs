using System.Security.Cryptography;
using Amazon.S3;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Memory;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Salvage;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Damages each file of a target in each way, and compares full and bucket restores with what depends on that file.</summary>
[Part(Parts.Slow)]
public sealed class DamagedTargetRestoreTests : BackupTest
{
    private const int Seed = 78;

    private readonly Random _random = new(Seed);

    // The IDs of the versions that need each file.
    private readonly Dictionary<string, HashSet<string>> _dependents = [];
    private int _restores;

    private enum Damage
    {
        Flip,
        Truncate,
        Remove,
        MakeUnreadable,
    }

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Damage_to_a_file_costs_only_what_depends_on_it_and_is_listed_exactly(bool isMirrored)
    {
        await FillAsync();
        var snapshot = (await Repository.ListSnapshotsAsync(Token))[^1];
        if (!isMirrored)
        {
            await SplitAsync();
        }

        var original = await ReadAsync(Store, Blobs, Bucket);
        var losses = 0;
        foreach (var (file, intact) in Target.Files.ToList())
        {
            foreach (var damage in Enum.GetValues<Damage>())
            {
                await ApplyAsync(damage, file, intact);
                var context = $"seed {Seed}: {damage} {file}";
                losses += Compare(original, await RestoreStoreAsync(snapshot, !isMirrored), file, context);
                Compare(original, await RestoreBucketAsync(snapshot, !isMirrored), file, context + ", bucket restore");
                Target.Reading = null;
                await Target.WriteAsync(file, intact, Token);
            }
        }

        losses.ShouldBeGreaterThan(0);
    }

    [Fact]
    public async Task A_corrupt_manifest_still_names_the_chunks_that_it_reused()
    {
        await FillAsync();
        await SplitAsync();
        var first = await Repository.ReadManifestsAsync(Token).FirstAsync(Token);
        var second = first with { Name = BackupLayout.NewRun(first.TakenAt, first.Name) };
        await Repository.WriteManifestAsync(second, Token);
        var bytes = Target.Files[BackupLayout.ManifestOf(second.Name)];
        bytes[bytes.AsSpan().IndexOf("00000003\""u8) + 8] ^= 1;

        var rebuilt = await new ManifestSalvage(Repository, isAllowed: true).ReadAsync(second.Name, _ => { }, Token);

        rebuilt.Metadata.RemoveAt(3).ShouldBe(first.Metadata.RemoveAt(3).ToArray());
        (await Repository.FindChunkAsync(rebuilt.Metadata[3], Token)).ShouldBeNull();
    }

    /// <summary>Reads a bucket's versions in listing order. The content is null if it is unreadable.</summary>
    private static async Task<List<Version>> ReadAsync(IMetadataStore metadata, IObjectStorage storage, string bucket)
    {
        var id = (await metadata.FindBucketAsync(bucket, Token))!.BucketId;
        var page = await metadata.ListVersionsAsync(id, new("", "", null, null, 1000), Token);
        var versions = new List<Version>();
        foreach (var (record, isLatest) in page.Versions)
        {
            var parts = record.UploadId is null ? [] : await metadata.ListPartsAsync(record.UploadId, 0, 10, Token);
            string? content = "";
            try
            {
                foreach (var segment in record.Segments.Concat(parts.SelectMany(part => part.Segments)))
                {
                    var blob = ContentWriter.ToBlob(segment);
                    if (segment.Kind == SegmentKind.Inline)
                    {
                        var body = await metadata.FindInlineBodyAsync(segment.BlobId, Token);
                        content += Convert.ToHexString(InlineBody.Verify(blob.Id, body!.Value, blob.Length).ToArray());
                        continue;
                    }

                    await using var stream = await storage.OpenAsync(blob, 0, blob.Length, Token)
                        ?? throw new BlobCorruptException(blob.Id, "absent");
                    content += Convert.ToHexString(await SHA256.HashDataAsync(stream, Token));
                }
            }
            catch (BlobCorruptException)
            {
                content = null;
            }

            versions.Add(new Version(record, isLatest && !record.IsDeleteMarker, content));
        }

        return versions;
    }

    /// <summary>Returns the versions that a finding names, as an operator would read it.</summary>
    private static IEnumerable<Version> Resolve(Finding finding, List<Version> original)
    {
        if (finding.Detail.Split("everything between ") is not [_, var range])
        {
            return original.Where(version =>
                version.Id == finding.Location.VersionId
                || (finding.Location.UploadId is { } id && id == version.Record.UploadId)
            );
        }

        var ends = range
            .Split(" and ")
            .Select(end => original.FindIndex(version => end.EndsWith(version.Id, StringComparison.Ordinal)))
            .ToArray();
        var last = range.EndsWith("the end of the snapshot", StringComparison.Ordinal) ? original.Count : ends[1];
        return original.Take(last).Skip(ends[0] + 1);
    }

    private int Compare(
        List<Version> original,
        (List<Version> Versions, CheckRun Run) restored,
        string file,
        string context
    )
    {
        context += "\n" + string.Join('\n', restored.Run.Findings());
        var back = restored.Versions.Where(version => version.Content is not null).ToDictionary(version => version.Id);
        var lost = original.Select(version => version.Id).Except(back.Keys).ToList();
        lost.Except(_dependents.GetValueOrDefault(file, [])).ShouldBeEmpty(context);
        foreach (var version in original.Where(version => back.ContainsKey(version.Id)))
        {
            back[version.Id].Content.ShouldBe(version.Content, context);
            back[version.Id].IsCurrent.ShouldBe(version.IsCurrent, context);
        }

        var listed = restored.Run.Findings().SelectMany(finding => Resolve(finding, original));
        listed.Select(version => version.Id).Distinct().ShouldBe(lost, ignoreOrder: true, context);
        return lost.Count;
    }

    private async Task FillAsync()
    {
        await Server.Client.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        for (var run = 0; run < 2; run++)
        {
            await IntegrityFixture.PutPartsAsync(Server.Client, "multipart", 1, 1);
            HashSet<string> versions = [(await GetRecordAsync("multipart")).VersionId];
            await PutAsync($"k{_random.Next(4)}", length: 100, _random.Next());
            for (var count = 0; count < 4; count++)
            {
                versions.Add(await PutAsync($"k{_random.Next(4)}", _random.Next(5000, 90_000), _random.Next()));
            }

            await Server.Client.DeleteObjectAsync(Bucket, $"k{_random.Next(4)}", Token);
            await BackUpAsync();
            _dependents[FilesIn(BackupLayout.Packs).Except(_dependents.Keys).Single()] = versions;
        }
    }

    private async Task SplitAsync()
    {
        var version = "";
        foreach (var (file, rows) in await SnapshotSurgery.SplitAsync(Repository, rowsPerChunk: 3))
        {
            _dependents[file] = [];
            foreach (var row in rows.Where(row => row.Record is ObjectRecord or ManifestChunk or PartRecord))
            {
                version = (row.Record as ObjectRecord)?.VersionId ?? version;
                _dependents[file].Add(version);
            }
        }
    }

    private async Task ApplyAsync(Damage damage, string file, byte[] intact)
    {
        var position = _random.Next(intact.Length);
        switch (damage)
        {
            case Damage.Flip:
                var flipped = intact.ToArray();
                flipped[position] ^= (byte)(1 << _random.Next(8));
                await Target.WriteAsync(file, flipped, Token);
                break;
            case Damage.Truncate:
                await Target.WriteAsync(file, intact.AsMemory(0, position), Token);
                break;
            case Damage.Remove:
                await Target.DeleteAsync(file, Token);
                break;
            default:
                Target.Reading = (name, _) =>
                    name == file ? throw new MediaErrorException("Injected.") : Task.CompletedTask;
                break;
        }
    }

    private async Task<(List<Version> Versions, CheckRun Run)> RestoreStoreAsync(string snapshot, bool allowsPartial)
    {
        var repository = Repository;
        var run = new CheckRun("restore", TimeProvider.System.GetUtcNow());
        var manifest = await new ManifestSalvage(repository, allowsPartial).ReadAsync(snapshot, run.Report, Token);
        var survey = await SnapshotSurvey.RunAsync(repository, manifest, Token);
        var settings = new SalvageSettings(
            Server.Services.GetRequiredService<RootKey>(),
            Server.AccessKey,
            Server.SecretKey,
            Server.Region
        );
        await using var metadata = new MemoryMetadataStore();
        await using var storage = new MemoryObjectStorage();
        var restore = new StoreRestore(repository, metadata, storage, StorageTiers.None, TimeProvider.System)
        {
            Salvage = allowsPartial ? new SnapshotSalvage(survey, settings, run.StartedAt) : null,
        };
        await restore.RunAsync(manifest, run, Token);
        return (await ReadAsync(metadata, storage, Bucket), run);
    }

    private async Task<(List<Version> Versions, CheckRun Run)> RestoreBucketAsync(string snapshot, bool allowsPartial)
    {
        var bucket = $"copy-{++_restores}";
        var run = new CheckRun("restore", TimeProvider.System.GetUtcNow());
        var settings = new BucketRestoreSettings(
            Bucket,
            Snapshot: snapshot,
            ToBucket: bucket,
            AllowsPartial: allowsPartial
        );
        var report = new BucketRestoreReport(Target.Name, isDryRun: false);
        await Server.Services.GetRequiredService<BucketRestore>().RunAsync(Target, settings, report, run, Token);
        return (await ReadAsync(Store, Blobs, bucket), run);
    }

    private sealed record Version(ObjectRecord Record, bool IsCurrent, string? Content)
    {
        public string Id => Record.VersionId;
    }
}
