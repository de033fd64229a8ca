using System.Net;
using System.Text.Json.Nodes;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.Faults.Tiering;

/// <summary>Takes a pool through kills, lost drives and a restore while it compresses and expands a bucket that clients are reading.</summary>
/// <param name="executable">Another build of the server, or null for this one.</param>
internal sealed class CompressionJourney(string? executable) : IAsyncDisposable
{
    private const string Bucket = CrashClient.Bucket;
    private const int Disks = 6;

    // Seven can be converted before the first part, and a few more before each later kill.
    private const int WholeObjects = 18;
    private const int Readers = 3;
    private const int RangeBytes = 300_000;

    // In this order, each kill leaves work for the next one.
    private static readonly string[] Steps =
    [
        "compression.committed:1",
        "compression.copied:2",
        "compression.verified:2",
        "compression.committed:2",
    ];

    private readonly TieredSite _site = new() { Executable = executable };
    private readonly Dictionary<string, byte[]> _objects = new(StringComparer.Ordinal);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private CrashClient Client => _site.Bucket.Client;

    public async Task RunAsync()
    {
        var blobs = await FillAsync();
        foreach (var step in Steps)
        {
            await KillAtAsync(step, "on");
        }

        // The last kill followed a commit, which only the log on the disks now records.
        Empty("data");
        (await _site.RunAsync("disk", "restore-metadata")).ShouldContain("Every acknowledged change");
        await _site.StartAsync();
        (await CountCompressedAsync()).ShouldBeInRange(2, blobs - 1);
        await _site.RunAsync("storage", "claim", "--all");
        await ConvertUnderLoadAsync();
        (await CountCompressedAsync()).ShouldBe(blobs);

        await ReplaceDiskAsync();
        await RestoreBackupAsync();
        (await CountCompressedAsync()).ShouldBe(blobs);
        await _site.Server.StopAsync(Token);

        await KillAtAsync("compression.committed:2", "off");
        await _site.StartAsync();
        await VerifyAsync();
    }

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    /// <summary>Uploads the objects and stops the server. Returns the number of their blobs.</summary>
    private async Task<int> FillAsync()
    {
        _site.RemoveTiers();
        for (var disk = 0; disk < Disks; disk++)
        {
            _site.Settings[$"storage.disks.{disk}"] = _site.PathOf($"disk{disk}");
        }

        await _site.StartAsync();
        await Client.CreateBucketAsync(Token);
        byte[][] parts = [SeededBytes.CreateText(5 << 20, seed: 1), SeededBytes.CreateText(2 << 20, seed: 2)];
        (await Client.PutInPartsAsync("parts", parts, Token)).Expect(HttpStatusCode.OK);
        _objects["parts"] = [.. parts[0], .. parts[1]];
        for (var number = 0; number < WholeObjects; number++)
        {
            var key = $"whole{number}";
            _objects[key] = SeededBytes.CreateText(1_500_000 + number, seed: 10 + number);
            (await Client.PutAsync(key, _objects[key], Token)).Expect(HttpStatusCode.OK);
        }

        await _site.Server.StopAsync(Token);
        return parts.Length + WholeObjects;
    }

    private async Task KillAtAsync(string step, string state)
    {
        await _site.StartAsync(step);
        var (exitCode, output) = await _site.TryRunAsync("bucket", "compression", Bucket, state, "--wait");
        exitCode.ShouldNotBe(ExitCodes.Success, $"{step}: {output}");
        (await _site.Server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(128 + 9, _site.Server.Log.Tail(15));
    }

    private async Task ConvertUnderLoadAsync()
    {
        var conversion = _site.RunAsync("bucket", "compression", Bucket, "--wait");
        var readers = Enumerable.Range(0, Readers).Select(seed => ReadRangesAsync(new Random(seed), conversion));
        await Task.WhenAll([conversion, .. readers]);
        await VerifyAsync();
    }

    private async Task ReadRangesAsync(Random random, Task until)
    {
        while (!until.IsCompleted)
        {
            var (key, content) = _objects.ElementAt(random.Next(_objects.Count));
            var first = random.Next(content.Length - RangeBytes);
            var range = $"bytes={first}-{first + RangeBytes - 1}";
            var response = await Client.SendAsync("GET", $"/{Bucket}/{key}", [], Token, ("range", range));
            var body = response.Expect(HttpStatusCode.PartialContent).Body;
            body.AsSpan().SequenceEqual(content.AsSpan(first, RangeBytes)).ShouldBeTrue($"{key}, {range}");
        }
    }

    private async Task ReplaceDiskAsync()
    {
        await _site.Server.StopAsync(Token);
        Empty("disk0");
        await _site.StartAsync();
        await _site.RunAsync("disk", "replace", _site.PathOf("disk0"), "--wait", "--timeout", "100s");
        await VerifyAsync();
    }

    private async Task RestoreBackupAsync()
    {
        await _site.RunAsync("backup", _site.PathOf("backups"), "--with-root-key");
        await _site.Server.StopAsync(Token);
        Empty("data");
        for (var disk = 0; disk < Disks; disk++)
        {
            Empty($"disk{disk}");
        }

        await _site.RunAsync("restore", _site.PathOf("backups"));
        await _site.StartAsync();
        await VerifyAsync();
    }

    private async Task<int> CountCompressedAsync()
    {
        var status = JsonNode.Parse(await _site.RunAsync("bucket", "compression", Bucket, "--json"))!;
        return (int)status["store"]!["blobs"]!;
    }

    private async Task VerifyAsync()
    {
        foreach (var (key, content) in _objects)
        {
            (await Client.GetAsync(key, Token)).AsSpan().SequenceEqual(content).ShouldBeTrue(key);
        }

        await _site.RunAsync("check", "--online");
    }

    private void Empty(string name)
    {
        var path = _site.PathOf(name);
        Directory.Delete(path, recursive: true);
        Directory.CreateDirectory(path);
    }
}
