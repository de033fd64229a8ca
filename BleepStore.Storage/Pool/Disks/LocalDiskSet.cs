using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>The disks of this node. A periodic probe takes hung, unmounted and failing disks offline, and reopens the disks that return.</summary>
internal sealed class LocalDiskSet : IDiskSet
{
    private readonly LocalDiskSettings _settings;
    private readonly DiskMounts _mounts;
    private readonly SemaphoreSlim _changes = new(1);
    private readonly CancellationTokenSource _stop = new();
    private Task _probes = Task.CompletedTask;
    private bool _isDisposed;

    private LocalDiskSet(LocalDiskSettings settings, DiskMounts mounts)
    {
        _settings = settings;
        _mounts = mounts;
        Nodes = [settings.Node];
    }

    public ImmutableArray<IDisk> Disks => _mounts.Disks;

    public ImmutableArray<string> Nodes { get; }

    /// <summary>True if no online disk has been used lately.</summary>
    public bool IsIdle => Disks.Cast<LocalDisk>().All(disk => disk.IsIdle);

    /// <summary>The directories whose disk is offline or has not been identified.</summary>
    public ImmutableArray<DiskStatus> Unusable =>
        [
            .. _mounts
                .Directories.Where(directory => !directory.IsOnline)
                .Select(directory => new DiskStatus(_settings.Node, directory.Path)
                {
                    Zone = _settings.Zone,
                    Problem = directory.Disk?.Status.Problem ?? directory.Problem,
                }),
        ];

    /// <summary>The directories that are in use although the configuration does not list them.</summary>
    public ImmutableArray<string> Unconfigured =>
        [.. _mounts.Directories.Where(directory => !directory.IsConfigured).Select(directory => directory.Path)];

    /// <summary>The paths of all directories, with symbolic links resolved.</summary>
    public ImmutableArray<string> RealPaths => [.. _mounts.Directories.Select(directory => directory.Content.RealPath)];

    /// <summary>
    /// The highest boot number on any online disk, or 0 if all disks are new. The boot number is a counter that increases with every server
    /// start.
    /// </summary>
    public uint HighestBoot => _mounts.Directories.Max(directory => directory.Session?.Root.HighestBoot) ?? 0;

    /// <summary>
    /// Returns true if the given disk is drained, which means that no blob needs it. The node forgets a drained disk that goes offline,
    /// unless the disk is in the configuration.
    /// </summary>
    public Func<DiskId, bool> IsDrained { get; set; } = static _ => false;

    /// <summary>Returns the ID of the other cluster member that a disk belongs to, or null. This node does not use such a disk.</summary>
    public Func<DiskId, string?> FindOwner
    {
        get => _mounts.FindOwner;
        set => _mounts.FindOwner = value;
    }

    /// <summary>Lists the disks that the pool still needs, on all nodes.</summary>
    public Func<IEnumerable<DiskEntry>> ListMembers
    {
        get => _mounts.ListMembers;
        set => _mounts.ListMembers = value;
    }

    /// <summary>Locks and opens the node's disks. Call <see cref="ClaimAsync"/> before the first write.</summary>
    /// <exception cref="PoolChangeException">
    /// The directories overlap, or no directory is usable. At the first start, every directory must be usable.
    /// </exception>
    /// <exception cref="IOException">Another process uses a disk, or the disks belong to another store.</exception>
    public static async ValueTask<LocalDiskSet> OpenAsync(
        LocalDiskSettings settings,
        CancellationToken cancellationToken
    )
    {
        var remembered = DiskDiscovery.ReadList(settings);
        var set = new LocalDiskSet(settings, new DiskMounts(settings, remembered));
        try
        {
            await new DiskDiscovery(settings, remembered, set._mounts).RunAsync(cancellationToken);
            set._mounts.Save();
        }
        catch (StorageFullException) when (!remembered.IsEmpty && set.Disks.Any(disk => disk.Status.IsOnline))
        {
            // The list of known disks (disks.json) could not be saved, because the metadata disk is full. Start anyway, so that clients can
            // free space. The next start saves the list.
        }
        catch
        {
            await set.DisposeAsync();
            throw;
        }

        set._probes = set.RepeatProbesAsync(set._stop.Token);
        return set;
    }

    /// <summary>
    /// Durably writes this server run's boot number to every online disk. An offline disk receives the number when it returns.
    /// </summary>
    /// <param name="boot">Must exceed <see cref="HighestBoot"/>.</param>
    /// <exception cref="StorageUnavailableException">No disk is online.</exception>
    public async ValueTask ClaimAsync(uint boot, CancellationToken cancellationToken)
    {
        _mounts.Boot = boot;
        await Task.WhenAll(
            _mounts.Directories.Select(directory =>
            {
                var isOnline = directory.IsOnline;
                var claimed = directory.TryRunAsync(_mounts.Claim, cancellationToken);
                return isOnline ? claimed : Task.CompletedTask;
            })
        );
        if (!_mounts.Directories.Any(directory => directory.IsOnline))
        {
            throw new StorageUnavailableException($"No disk is writable. {Unusable.FirstOrDefault()?.Problem}");
        }
    }

    /// <summary>Adds an empty, existing directory as a new disk. Also accepts a directory that already belongs to this store.</summary>
    /// <exception cref="PoolChangeException">The directory cannot be used.</exception>
    public async ValueTask<IDisk> AddAsync(string path, CancellationToken cancellationToken) =>
        (await UseAsync(path, isReplacement: false, inspect: null, cancellationToken))!;

    /// <summary>
    /// Initializes the empty directory of an offline disk as a new disk that replaces the old one. If the paths have changed and no offline
    /// disk was last seen in the directory, the new disk replaces an offline disk that has lost its own directory.
    /// </summary>
    /// <exception cref="PoolChangeException">The directory cannot be used.</exception>
    public async ValueTask<IDisk> ReplaceAsync(string path, CancellationToken cancellationToken) =>
        (await UseAsync(path, isReplacement: true, inspect: null, cancellationToken))!;

    /// <summary>Returns the status that a directory would have as a new disk. Changes nothing.</summary>
    /// <exception cref="PoolChangeException">The directory cannot be used.</exception>
    public async ValueTask<DiskStatus> InspectAsync(
        string path,
        bool isReplacement,
        CancellationToken cancellationToken
    )
    {
        DiskStatus? status = null;
        await UseAsync(path, isReplacement, Measure, cancellationToken);
        return status!;

        void Measure(DiskDirectory directory, DiskId replaces)
        {
            var total = Volume.GetTotalBytes(directory.Path);
            var reserve = DiskSpaceBudget.ReserveOf(total, _settings.MinFree);
            var free = directory.FileSystem.FreeBytes(directory.Path);
            status = new DiskStatus(_settings.Node, directory.Path)
            {
                Zone = _settings.Zone,
                Device = DiskDevice.Of(directory.Content.RealPath),
                TotalBytes = total,
                AvailableBytes = Math.Max(0, free - reserve),
                Reserves = new DiskReserves(
                    LinkBytes: 0,
                    free > reserve ? DiskSpaceBudget.RebuildShareOf(reserve) : 0,
                    RewriteBytes: 0
                ),
                Replaces = replaces,
            };
        }
    }

    /// <summary>
    /// Starts a probe (health check) of each directory, unless its previous probe is still running. The task completes when the new probes
    /// have ended.
    /// </summary>
    public Task ProbeAsync()
    {
        ForgetRemovedDisks();
        var started = new List<Task>();
        foreach (var directory in _mounts.Directories)
        {
            if (directory.Session?.Health is { } health && health.CountProbe() >= _settings.StallProbes)
            {
                health.Fail(DescribeStall());
            }

            if (!directory.IsOnline)
            {
                _settings.Jobs?.Rest.Wake();
            }

            directory.SkippedProbes = directory.Probe.IsCompleted ? 0 : directory.SkippedProbes + 1;
            if (directory.IsHung)
            {
                // No probe can update the earlier reason, although the drive may have been mounted or exchanged since.
                _mounts.Explain(directory, $"{DescribeStall()} {DiskDirectory.DetachAdvice}");
            }

            if (directory.SkippedProbes == 0)
            {
                started.Add(directory.Probe = directory.RunAsync(_mounts.Probe));
            }
        }

        return Task.WhenAll(started);

        string DescribeStall() =>
            string.Create(
                CultureInfo.InvariantCulture,
                $"The disk has not responded for {(_settings.StallProbes * _settings.ProbeInterval).TotalSeconds} seconds."
            );
    }

    /// <summary>
    /// Probes the online disks immediately, and takes the unmounted and failed ones offline. Returns the paths of the disks that did not
    /// respond in time.
    /// </summary>
    /// <param name="testsWrites">True to also write to each disk, which reveals a disk that is read-only or frozen.</param>
    public async Task<string[]> RefreshAsync(bool testsWrites, CancellationToken cancellationToken)
    {
        var silent = await Task.WhenAll(
            _mounts
                .Directories.Where(directory => directory.IsOnline)
                .Select(async directory =>
                    await directory.TryRunAsync(open => open.Session?.Probe(testsWrites), cancellationToken)
                        ? null
                        : directory.Path
                )
        );
        return [.. silent.OfType<string>()];
    }

    public Task<string[]> TestDrivesAsync(CancellationToken cancellationToken) =>
        RefreshAsync(testsWrites: true, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        await _stop.CancelAsync();
        await _probes.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _mounts.CloseAsync();
        _stop.Dispose();
        _changes.Dispose();
    }

    /// <summary>Runs a change on a directory's thread, and reports every failure as a <see cref="PoolChangeException"/>.</summary>
    internal static async Task ChangeAsync(
        DiskDirectory directory,
        Action<DiskDirectory> change,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (!await directory.TryRunAsync(change, cancellationToken))
            {
                throw Rejection(directory, $"{DiskDirectory.NotResponding} {DiskDirectory.DetachAdvice}");
            }
        }
        catch (UnauthorizedAccessException e)
        {
            throw Rejection(
                directory,
                $"The directory is read-only, or the user that runs the server lacks write permission. {e.Message}"
            );
        }
        catch (IOException e)
        {
            throw Rejection(directory, e.Message);
        }
    }

    private static PoolChangeException Rejection(DiskDirectory directory, string problem) =>
        new($"Cannot use {directory.Path} as a new disk. {problem}");

    private async ValueTask<IDisk?> UseAsync(
        string path,
        bool isReplacement,
        Action<DiskDirectory, DiskId>? inspect,
        CancellationToken cancellationToken
    )
    {
        if (_settings.Access != DiskAccess.Serve)
        {
            throw new PoolChangeException("The disks cannot be changed, because the store is open in read-only mode.");
        }

        if (!Path.IsPathFullyQualified(path) || path.Any(char.IsControl))
        {
            throw new PoolChangeException(
                "The directory must be an absolute path on the server, without control characters."
            );
        }

        path = DiskDiscovery.Normalize(path);
        await _changes.WaitAsync(cancellationToken);
        var known = _mounts.Directories.FirstOrDefault(directory => directory.Path == path);
#pragma warning disable CA2000 // The set owns the directory once it is added.
        var target = known ?? new DiskDirectory(path, isConfigured: false, _settings);
#pragma warning restore CA2000
        try
        {
            if (known is null && isReplacement)
            {
                throw new PoolChangeException(
                    $"{path} is not the directory of one of this node's disks. If the paths have changed, give the new drive's configured path. "
                        + "To use a new directory, run 'bleepstore disk add'."
                );
            }

            // Do not cancel this step if the client disconnects, because the directory may already be partly changed.
            await ChangeAsync(
                target,
                directory => Use(directory, isReplacement, isNew: known is null, inspect),
                CancellationToken.None
            );
            return target.Disk;
        }
        finally
        {
            if (!_mounts.Directories.Contains(target))
            {
                target.Dispose();
            }

            _changes.Release();
        }
    }

    private void Use(DiskDirectory directory, bool isReplacement, bool isNew, Action<DiskDirectory, DiskId>? inspect)
    {
        directory.Session?.Probe();
        var content = directory.Examine();
        var old = _mounts.FindOffline(directory);
        var problem = directory.IsOnline
            ? $"The directory holds disk {directory.Disk!.Id}, which is online."
            : _mounts
                .Directories.Where(other => other != directory)
                .Select(other =>
                    DirectoryContent.FindOverlap(
                        (directory.Path, content.RealPath),
                        (other.Path, other.Content.RealPath)
                    )
                )
                .OfType<string>()
                .FirstOrDefault()
                ?? content.Problem
                ?? FindOfflineProblem();
        if (problem is not null)
        {
            throw Rejection(directory, directory.IsHung ? $"{problem} {DiskDirectory.DetachAdvice}" : problem);
        }

        var replaced = old?.Id;
        if (old is null && isReplacement && content.Identity is null)
        {
            old = _mounts.ListDisplaced().FirstOrDefault(disk => !IsDrained(disk.Id));
            replaced = old?.Id ?? _mounts.FindUnlocated(directory);
        }

        if (inspect is not null)
        {
            inspect(directory, replaced ?? default);
            return;
        }

        _ = directory.Session?.CloseAsync();
        directory.Session = null;
        directory.Disk = null;
        DiskDiscovery.Initialize(directory, replaced ?? default);
        if (directory.Content.Identity is { } identity)
        {
            _mounts.Save(new KnownDisk(identity.Id, directory.Path, identity.HasLegacyBlobs));
        }

        _mounts.TryOpen(directory);
        if (directory.Session is null)
        {
            _mounts.TrySave();
            throw Rejection(directory, directory.Problem);
        }

        if (content is { Identity: null, Store: null })
        {
            // A new disk cannot have lost shards.
            directory.Session.Generation.MarkChecked(recorded: 0);
        }

        if (isNew)
        {
            _mounts.Add(directory);
        }

        if (old is not null)
        {
            _mounts.Remove(old);
            if (
                _mounts.Directories.FirstOrDefault(other =>
                    other.Path == old.Known.Path && other is { IsConfigured: false, Session: null }
                ) is
                { } unused
            )
            {
                _mounts.Remove(unused);
            }
        }

        _mounts.TrySave();

        string? FindOfflineProblem()
        {
            if (old is null)
            {
                return null;
            }

            if (content.Identity is not null)
            {
                return $"The directory still holds disk {content.Identity.Id}, which is offline. Mount an empty drive there first.";
            }

            if (isReplacement)
            {
                return null;
            }

            return $"The directory belongs to disk {old.Id}, which is offline. Mount that disk, or run 'bleepstore disk replace' if this is a new drive.";
        }
    }

    // Forgets drained, offline disks that the configuration does not list. If the node kept probing their directories, it would report them
    // as unusable. It would also take over any disk that another node on the same host later created there.
    private void ForgetRemovedDisks()
    {
        if (!_changes.Wait(0, CancellationToken.None))
        {
            return;
        }

        foreach (
            var directory in _mounts.Directories.Where(directory =>
                directory is { IsConfigured: false, Probe.IsCompleted: true, Session: null }
            )
        )
        {
            if (_mounts.FindOffline(directory) is { } disk && IsDrained(disk.Id))
            {
                _mounts.Remove(disk);
                _mounts.Remove(directory);
            }
        }

        _changes.Release();
    }

    private Task RepeatProbesAsync(CancellationToken cancellationToken)
    {
        // A step must not wait for its probes, because a hung disk would stop the probes of the others. The next step reports their errors.
        var started = Task.CompletedTask;
        var job = Job.Every("disk_probes", _settings.ProbeInterval, _ =>
        {
            var previous = started;
            started = ProbeAsync();
            return previous.IsFaulted ? previous : Task.CompletedTask;
        });
        return (_settings.Jobs ?? new JobRunner(_settings.Time)).RunAsync(
            job with
            {
                InitialDelay = job.Interval,
            },
            cancellationToken
        );
    }
}
