using System.Net;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>
/// Clients that write, delete, read and list a few hot keys through all nodes, and check the history. They use <see cref="CrashClient.Bucket"/>,
/// whose versioning state may change, and a versioned bucket of their own.
/// </summary>
/// <param name="pause">The delay after each request.</param>
internal sealed class HistoryClients(CrashClient[] nodes, int seed, TimeSpan pause)
{
    public const string VersionedBucket = "versions";

    private const int Workers = 6;
    private const int KeptGroups = 8;

    private static readonly TimeSpan FailurePause = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly List<KeyGroup> _groups = [];
    private readonly Dictionary<bool, KeyGroup> _current = [];
    private int _groupCount;
    private int _runs;

    public HistoryRecorder Recorder { get; } = new(nodes);

    public int Answered => Recorder.Answered.Values.Sum();

    public static async Task CreateBucketsAsync(CrashClient client, CancellationToken cancellationToken)
    {
        var versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"u8.ToArray();
        await client.CreateBucketAsync(cancellationToken);
        (await client.SendAsync("PUT", $"/{VersionedBucket}", [], cancellationToken)).Expect(HttpStatusCode.OK);
        (await client.SendAsync("PUT", $"/{VersionedBucket}?versioning", versioning, cancellationToken)).Expect(
            HttpStatusCode.OK
        );
    }

    /// <summary>Runs until canceled.</summary>
    public Task RunAsync(CancellationToken end)
    {
        var first = seed + (Workers * _runs++);
        return Task.WhenAll(
            Enumerable
                .Range(0, Workers)
                .Select(worker => Task.Run(() => WorkAsync(new Random(first + worker), end), CancellationToken.None))
        );
    }

    /// <summary>Runs until canceled, and meanwhile abandons the requests that take longer than the timeout.</summary>
    public async Task RunAsync(TimeSpan requestTimeout, CancellationToken end)
    {
        Recorder.RequestTimeout = requestTimeout;
        await RunAsync(end);
        Recorder.RequestTimeout = TestTimeout.Limit;
    }

    /// <summary>
    /// Sends the same conditional write through all nodes at once, first with If-None-Match and then with If-Match. The nodes must be serving,
    /// so that exactly one write succeeds. Returns a description of any other result.
    /// </summary>
    public async Task<string?> RaceAsync()
    {
        foreach (var group in new[] { AddGroup(isVersioned: false), AddGroup(isVersioned: true) })
        {
            var expected = KeyRequest.Absent;
            for (var race = 0; race < 2; race++)
            {
                var answers = await Task.WhenAll(
                    nodes.Select((_, node) => Recorder.WriteAsync(node, group, key: 0, isDelete: false, expected))
                );
                var winners = answers.OfType<KeyRequest.Write>().ToArray();
                if (winners.Length != 1)
                {
                    return $"{winners.Length} writes of {group.Bucket}/{group.NameOf(0)} succeeded on the condition {expected}.";
                }

                expected = winners[0].Version.Value;
            }
        }

        return null;
    }

    /// <summary>
    /// Lists every group once more, and describes the first violation in the history. Then deletes the older groups, so that a long run has a
    /// bounded size. The clients must have stopped, and the nodes must be serving.
    /// </summary>
    public async Task<string?> CheckAsync()
    {
        foreach (var (index, group) in _groups.Index().ToArray())
        {
            var node = index % nodes.Length;
            var entries = await Recorder.ListAsync(node, group, group.IsVersioned)
                ?? await Recorder.ListAsync((node + 1) % nodes.Length, group, group.IsVersioned);
            if (entries is null)
            {
                return $"Two nodes failed to list {group.Bucket}/{group.Prefix}.";
            }

            if (group.FindViolation() is { } violation)
            {
                return violation;
            }

            if (!_current.ContainsValue(group) && !_groups.TakeLast(KeptGroups).Contains(group))
            {
                _groups.Remove(group);
                await Recorder.DiscardAsync(node, group, entries);
            }
        }

        return null;
    }

    private async Task WorkAsync(Random random, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            var node = random.Next(nodes.Length);
            var key = random.Next(KeyGroup.Size);
            var isVersioned = random.Next(2) == 0;
            var isAnswered =
                random.Next(100) < 45
                    ? await WriteAsync(node, BeginWrite(isVersioned, key), key, random)
                    : await ReadAsync(node, ChooseGroupToRead(isVersioned, random), key, random);
            await Task.Delay(isAnswered ? pause : pause + FailurePause, CancellationToken.None);
        }
    }

    private async Task<bool> WriteAsync(int node, KeyGroup group, int key, Random random)
    {
        bool isAnswered;
        if (random.Next(4) == 0 && group.FindRecentId(key, random) is { } id)
        {
            isAnswered = await Recorder.RemoveAsync(node, group, key, id);
        }
        else
        {
            int? expected = random.Next(2) == 0 ? group.GetLastValue(key) : null;

            // A delete cannot have If-None-Match.
            var isDelete = random.Next(4) == 0 && expected != KeyRequest.Absent;
            isAnswered = await Recorder.WriteAsync(node, group, key, isDelete, expected) is not null;
        }

        if (isAnswered)
        {
            group.SettleWrite(key);
        }

        return isAnswered;
    }

    private async Task<bool> ReadAsync(int node, KeyGroup group, int key, Random random) =>
        random.Next(10) switch
        {
            < 2 => await Recorder.ListAsync(node, group, hasVersions: false) is not null,
            < 5 when group.IsVersioned => await Recorder.ListAsync(node, group, hasVersions: true) is not null,
            < 7 when group.FindRecentId(key, random) is { } id => await Recorder.ReadVersionAsync(node, group, key, id),
            _ => await Recorder.ReadAsync(node, group, key),
        };

    private KeyGroup BeginWrite(bool isVersioned, int key)
    {
        lock (_gate)
        {
            while (!GetCurrent(isVersioned).TryBeginWrite(key))
            {
                _current.Remove(isVersioned);
            }

            return _current[isVersioned];
        }
    }

    // Earlier groups are read too, because a write with an unknown outcome can still take effect there, and a fault can undo others.
    private KeyGroup ChooseGroupToRead(bool isVersioned, Random random)
    {
        lock (_gate)
        {
            var current = GetCurrent(isVersioned);
            return random.Next(5) == 0 ? _groups[random.Next(_groups.Count)] : current;
        }
    }

    private KeyGroup GetCurrent(bool isVersioned)
    {
        if (!_current.TryGetValue(isVersioned, out var group))
        {
            group = AddGroup(isVersioned);
            _current[isVersioned] = group;
        }

        return group;
    }

    private KeyGroup AddGroup(bool isVersioned)
    {
        lock (_gate)
        {
            var group = new KeyGroup(
                isVersioned ? VersionedBucket : CrashClient.Bucket,
                $"history/{_groupCount++}/",
                isVersioned
            );
            _groups.Add(group);
            return group;
        }
    }
}
