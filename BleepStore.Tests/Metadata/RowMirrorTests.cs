using System.Security.Cryptography;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Tests.Metadata.Servers;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests the row-by-row copy of a stopped store.</summary>
[Part(Parts.Services)]
public sealed class RowMirrorTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_pass_resumes_a_partial_copy_and_corrects_every_difference()
    {
        var database = (await SharedServers.GetPostgresAsync()).ConnectionString;
        await using var source = await PostgresRowStore.OpenAsync(
            database,
            SharedEngines.NewName("source"),
            Cancellation
        );
        await using var target = await PostgresRowStore.OpenAsync(
            database,
            SharedEngines.NewName("target"),
            Cancellation
        );
        await WriteAsync(
            source,
            [
                .. Enumerable.Range(0, 2500).Select(number => Row($"row{number:d4}", "value")),
                new(RowKeys.Server(1), new(new byte[1])),
            ]
        );
        await WriteAsync(
            target,
            [
                .. Enumerable.Range(0, 700).Select(number => Row($"row{number:d4}", number == 5 ? "stale" : "value")),
                .. Enumerable.Range(0, 1500).Select(number => Row($"row0700-surplus{number}", "value")),
            ]
        );
        var mirror = new RowMirror(
            source,
            target,
            new RowStoreRetryPolicy(TimeProvider.System, TestTimeout.Limit),
            static row => row
        );

        var written = 0;
        await foreach (var step in mirror.CompareAsync(Cancellation))
        {
            written += step.Changes.Count;
            await WriteAsync(target, step.Changes);
        }

        written.ShouldBe(1 + 1800 + 1500);
        var second = await mirror.CompareAsync(Cancellation).ToListAsync(Cancellation);
        (second.Sum(step => step.Changes.Count), second[^1].Rows).ShouldBe((0, 2500));
        var copied = await target.ScanAsync(
            RowKeys.First(RowKind.Server),
            RowKeys.End(RowKind.Property),
            5000,
            Cancellation
        );
        copied
            .Rows.Select(row => System.Text.Encoding.UTF8.GetString(row.Value.Span))
            .ShouldBe(Enumerable.Repeat("value", 2500));
    }

    private static KeyValuePair<RowKey, RowChange> Row(string name, string value) =>
        new(RowKeys.Property(name), new(System.Text.Encoding.UTF8.GetBytes(value)));

    // The key of the condition is one that the mirror ignores.
    private static async Task WriteAsync(PostgresRowStore store, IReadOnlyList<KeyValuePair<RowKey, RowChange>> changes)
    {
        if (changes.Count > 0)
        {
            var guard = new RowKey([0xFE, .. RandomNumberGenerator.GetBytes(16)]);
            (
                await store.TryCommitAsync(
                    new RowCommit([new(guard, Expected: null)], [.. changes, new(guard, new(new byte[1]))]),
                    Cancellation
                )
            ).ShouldBeTrue();
        }
    }
}
