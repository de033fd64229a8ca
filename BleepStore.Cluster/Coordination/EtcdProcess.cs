using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata.Shared;

namespace BleepStore.Cluster.Coordination;

/// <summary>Supervises the local etcd process: restarts it when it exits, and stops it when this process exits or crashes.</summary>
internal sealed class EtcdProcess : IDisposable
{
    private const string Program = "etcd";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookForLeader = TimeSpan.FromSeconds(2);

    private readonly ClusterSettings _settings;
    private readonly ClusterCertificates _certificates;
    private readonly bool _hasBlobs;
    private readonly TimeProvider _time;
    private readonly Action<string> _say;
    private readonly Action<string> _fatal;
    private readonly string _data;

    // Reused across attempts, because under load the first connection can take longer than one attempt.
    private readonly EtcdMembership _own;
    private readonly EtcdMembership _others;
    private readonly CancellationTokenSource _ended = new();
    private readonly Thread _thread;
    private volatile Process? _process;

    /// <summary>Starts etcd. A new or wiped node joins as a new member.</summary>
    /// <param name="hasBlobs">True if the node has served this store before.</param>
    /// <param name="say">Receives etcd output and membership messages.</param>
    /// <param name="fatal">Called once if the node is removed from the cluster.</param>
    public EtcdProcess(ClusterSettings settings, ClusterCertificates certificates, bool hasBlobs, TimeProvider time, Action<string> say, Action<string> fatal)
    {
        (_settings, _certificates, _hasBlobs, _time, _say, _fatal) = (settings, certificates, hasBlobs, time, say, fatal);
        _data = Path.Join(settings.Directory, "etcd");
        _own = new EtcdMembership([settings.Self], certificates);
        _others = new EtcdMembership(KnownMachines.OthersOf(settings), certificates);
        // The parent-death signal fires when the starting thread exits, so that thread must outlive etcd.
        _thread = new Thread(Run) { IsBackground = true, Name = Program };
        _thread.Start();
    }

    /// <summary>Returns true if the node has never belonged to a bootstrapped cluster.</summary>
    public static bool IsNew(ClusterSettings settings) => File.Exists(PathOfUnmade(settings)) || !Directory.Exists(Path.Join(settings.Directory, "etcd", "member", "wal"));

    /// <inheritdoc/>
    public void Dispose()
    {
        _ended.Cancel();
        if (_process is { } process)
        {
            try
            {
                using var stop = Process.Start("kill", ["-TERM", Text(process.Id)]);
                stop.WaitForExit();
                if (!_thread.Join(Patience))
                {
                    process.Kill();
                }
            }
            catch (InvalidOperationException)
            {
                // The process has already exited.
            }
        }

        _thread.Join();
        _own.Dispose();
        _others.Dispose();
        _ended.Dispose();
    }

    private static string PathOfUnmade(ClusterSettings settings) => Path.Join(settings.Directory, "unmade");

    private void Run()
    {
        var said = "";
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                using var process = new Process { StartInfo = Describe(MakeArguments()) };
                process.ErrorDataReceived += (_, line) => Say(line.Data);
                process.OutputDataReceived += (_, line) => Say(line.Data);
                process.Start();
                _process = process;
                process.BeginErrorReadLine();
                process.BeginOutputReadLine();
                WaitForEnd(process);
                _process = null;
                if (!_ended.IsCancellationRequested && Waiting.For(new ValueTask<bool>(WasRemovedAsync(_ended.Token))))
                {
                    _fatal(IMembership.TakenOut(_settings.Self));
                    return;
                }
            }
            catch (System.ComponentModel.Win32Exception)
            {
                _say("Failed to start etcd. Cluster mode requires etcd 3.4 or later; install the etcd-server package.");
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                if (said != e.Message)
                {
                    _say(said = e.Message);
                }
            }

            _ended.Token.WaitHandle.WaitOne(Pause);
        }
    }

    /// <summary>Waits for etcd to exit. Marks the cluster as bootstrapped once the member has seen a leader.</summary>
    private void WaitForEnd(Process process)
    {
        while (File.Exists(PathOfUnmade(_settings)) && !process.WaitForExit(LookForLeader))
        {
            if (Waiting.For(new ValueTask<bool>(_own.HasLeaderAsync(_ended.Token))))
            {
                File.Delete(PathOfUnmade(_settings));
            }
        }

        process.WaitForExit();
    }

    private static ProcessStartInfo Describe(IReadOnlyList<string> arguments)
        => new(OperatingSystem.IsLinux() ? "setpriv" : Program, OperatingSystem.IsLinux() ? ["--pdeathsig", "KILL", Program, .. arguments] : arguments)
        {
            UseShellExecute = false,
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        };

    private string[] MakeArguments()
    {
        var isRecovering = new RowFolder(_settings.ReplicaDirectory).IsRecovering;
        var (members, isNew) = (_settings.All.Select(peer => $"{EtcdMembership.NameOf(peer)}={Text(peer.EtcdPeer)}").ToImmutableArray(), true);
        if (!Directory.Exists(Path.Join(_data, "member", "wal")))
        {
            // Files left by a failed start would block the next one.
            if (Directory.Exists(_data))
            {
                Directory.Delete(_data, recursive: true);
            }

            (members, isNew) = isRecovering ? ([$"{EtcdMembership.NameOf(_settings.Self)}={Text(_settings.Self.EtcdPeer)}"], true) : Waiting.For(new ValueTask<(ImmutableArray<string>, bool)>(JoinAsync(members, _ended.Token)));
            Directory.CreateDirectory(_settings.Directory);
            if (isNew)
            {
                File.WriteAllText(PathOfUnmade(_settings), "");
            }
        }

        // Recovery drops all other members.
        string[] alone = isRecovering ? ["--force-new-cluster"] : [];
        var (authority, certificate, key) = _certificates.Write(Path.Join(_settings.Directory, "tls"));
        return
        [
            "--name", EtcdMembership.NameOf(_settings.Self),
            "--data-dir", _data,
            "--initial-cluster", string.Join(',', members),
            "--initial-cluster-state", isNew ? "new" : "existing",
            "--listen-peer-urls", Listen(_settings.Self.EtcdPeer), "--initial-advertise-peer-urls", Text(_settings.Self.EtcdPeer),
            "--listen-client-urls", Listen(_settings.Self.EtcdClient), "--advertise-client-urls", Text(_settings.Self.EtcdClient),
            "--peer-client-cert-auth", "--peer-trusted-ca-file", authority, "--peer-cert-file", certificate, "--peer-key-file", key,
            "--client-cert-auth", "--trusted-ca-file", authority, "--cert-file", certificate, "--key-file", key,
            "--election-timeout", Text(_settings.ElectionTimeoutMs), "--heartbeat-interval", Text(_settings.HeartbeatIntervalMs), "--pre-vote",
            // Automatic compaction is off because only the nodes know which commits they still need.
            "--quota-backend-bytes", "8589934592", "--auto-compaction-retention", "0",
            // etcd keeps this many entries in memory, plus 5,000.
            "--snapshot-count", "1000",
            "--max-request-bytes", "16777216",
            "--logger", "zap", "--log-level", "error",
            .. alone,
        ];
    }

    /// <summary>Returns true if this node is no longer in the member list.</summary>
    private async Task<bool> WasRemovedAsync(CancellationToken cancellationToken)
    {
        // The peers may have changed since startup.
        using var others = new EtcdMembership(KnownMachines.OthersOf(_settings), _certificates);
        return await others.FindAsync(cancellationToken) is { Length: > 0 } members && members.All(member => member.Peer.EtcdPeer != _settings.Self.EtcdPeer);
    }

    /// <summary>
    /// Determines the initial member list. A wiped member has lost its Raft votes and log, so it is removed and added under a new identity, which
    /// requires a quorum. A node that was never a member waits to be added.
    /// </summary>
    private async Task<(ImmutableArray<string> Members, bool IsNew)> JoinAsync(ImmutableArray<string> configured, CancellationToken cancellationToken)
    {
        if (_settings.Others.IsEmpty)
        {
            return (configured, true);
        }

        if (await _others.FindAsync(cancellationToken) is not { } known)
        {
            await RequireAllNewAsync(cancellationToken);
            return _hasBlobs
                ? throw new IOException($"This node has served the store before, but {_settings.Directory} is empty on every node. Restore it from a backup on one node.")
                : (configured, true);
        }

        var address = _settings.Self.EtcdPeer;
        if (known.FirstOrDefault(member => member.Peer.Id == _settings.Self.Id && member.Peer.EtcdPeer != address) is { } namesake)
        {
            throw new IOException(IMembership.NameIsTaken(namesake.Peer, _settings.Self));
        }

        var former = known.FirstOrDefault(member => member.Peer.EtcdPeer == address);
        if (former is { HasServed: false, Peer.Id.Length: > 0 })
        {
            // The cluster is bootstrapping, and this node is an initial member.
            return (NamesOf(known), true);
        }

        // The marker lets a node that crashed between removal and re-adding finish the replacement.
        var replacing = Path.Join(_settings.Directory, "replacing");
        if (former is null && !File.Exists(replacing))
        {
            throw new IOException(IMembership.NotAdded(_settings.Self));
        }

        if (former is { HasServed: true })
        {
            _say($"etcd: this node's data directory was emptied; rejoining as a new member in place of {former.Number:x}");
            Directory.CreateDirectory(_settings.Directory);
            await File.WriteAllTextAsync(replacing, "", cancellationToken);
            await _others.RemoveAsync(former, cancellationToken);
            former = null;
        }

        if (former is null)
        {
            await _others.AddAsync(_settings.Self, cancellationToken);
            File.Delete(replacing);
        }

        var members = await _others.FindAsync(cancellationToken) ?? throw new IOException("Lost contact with the other cluster nodes.");
        return (NamesOf(members), false);

        ImmutableArray<string> NamesOf(ImmutableArray<ClusterMember> machines)
            => [.. machines.Select(member => $"{EtcdMembership.NameOf(member.Peer.EtcdPeer == address ? _settings.Self : member.Peer)}={EtcdMembership.TextOf(member.Peer.EtcdPeer)}")];
    }

    /// <summary>
    /// Allows bootstrap only if every node is reachable and new. Otherwise, a wiped node could start an empty cluster under its old identity and
    /// cause data loss.
    /// </summary>
    private async Task RequireAllNewAsync(CancellationToken cancellationToken)
    {
        foreach (var peer in KnownMachines.OthersOf(_settings))
        {
            using var client = new PeerClient(peer, _certificates, _time);
            try
            {
                if (!(await client.FindStateAsync(cancellationToken)).IsNew)
                {
                    throw new IOException($"Waiting for the existing cluster to become available: {peer.Addr} is already a member.");
                }
            }
            catch (HttpRequestException e)
            {
                throw new IOException($"Waiting for {peer.Addr}: all nodes must be reachable to bootstrap a cluster.", e);
            }
        }
    }

    private void Say(string? line)
    {
        // etcd logs every Raft vote regardless of the log level.
        if (!string.IsNullOrWhiteSpace(line) && !line.Contains(" INFO: ", StringComparison.Ordinal))
        {
            _say($"etcd: {line}");
        }
    }

    private string Listen(Uri url) => string.Create(CultureInfo.InvariantCulture, $"https://{_settings.BindHost}:{url.Port}");

    private static string Text(Uri url) => url.GetLeftPart(UriPartial.Authority);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
