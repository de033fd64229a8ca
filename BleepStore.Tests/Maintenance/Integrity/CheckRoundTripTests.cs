using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>Scrub, fsck and the orphan scan query a remote database per page of objects, not per object.</summary>
[Part(Parts.Slow)]
public sealed class CheckRoundTripTests
{
    private const int PerKind = 130;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_kind_of_object_needs_its_own_request()
    {
        using var engine = new ObservedEngine();
        await using var metadata = engine.Open();
        await using var host = await S3TestHost.StartAsync(
            TestEngines.Memory,
            metadata,
            services => services.RemoveAll<IHostedService>().AddSingleton(InlineLimit.Create(100, 100)),
            domains: []
        );
        var bucket = await TestBucket.CreateAsync(host);
        await bucket.SetVersioningAsync("Enabled");
        await Parallel.ForAsync(
            0,
            PerKind,
            new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = Token },
            async (index, _) =>
            {
                await bucket.PutAsync($"{index}-inline", "small");
                await bucket.PutAsync($"{index}-blob", TestBucket.Bytes(200));
                await bucket.PutInPartsAsync($"{index}-multipart", [TestBucket.Bytes(200)]);
            }
        );
        var (database, time, readers, reader) = (
            engine.Connections[0],
            TimeProvider.System,
            new ReaderRegistry(),
            new ObjectReader(metadata, host.Storage)
        );

        // Lookups are combined only while an earlier request is in flight, so the database needs some latency.
        database.BeforeResponse = _ => Task.Delay(40, Token);
        Func<CheckRun, ValueTask>[] checks =
        [
            run =>
                new Scrubber(metadata, reader, readers, time).RunAsync(
                    new ScrubSettings(WithChecksums: true),
                    run,
                    _ => { },
                    Token
                ),
            run =>
                new Fsck(metadata, host.Storage, reader, readers, time).RunAsync(
                    new FsckSettings(new NodeBoot(0, 2)),
                    run,
                    Token
                ),
        ];
        foreach (var check in checks)
        {
            var run = new CheckRun("check", time.GetUtcNow());
            database.Take();
            await check(run);
            run.Findings().ShouldBeEmpty();
            run.GetTotals().Blobs.ShouldBe(3 * PerKind);
            database.Requests.ShouldBeLessThan(PerKind, database.Take());
        }

        (
            await host
                .Services.GetRequiredService<OrphanScanner>()
                .ScanAsync(_ => true, Token)
                .SelectMany(orphans => orphans)
                .CountAsync(Token)
        ).ShouldBe(0);
        database.Requests.ShouldBeLessThan(PerKind);
    }
}
