using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Peers;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Tests.Storage;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Cluster;

/// <summary>A requested test reaches the drives of other nodes, and polling does not.</summary>
public sealed class PeerDriveTests : IAsyncLifetime
{
    private readonly FaultyFileSystem _files = new(
        new PhysicalFileSystem(new RecordingFatalErrors()),
        new RecordingFatalErrors()
    );
    private readonly StorageNodes _nodes;

    public PeerDriveTests() =>
        _nodes = new StorageNodes(2)
        {
            Jobs = new JobRunner(new FakeTimeProvider()),
            Configure = settings =>
                settings with
                {
                    ProbeInterval = TimeSpan.FromDays(1),
                    Timeout = TestTimeout.Limit,
                    FileSystemOf = path => settings.Node == "n1" ? _files : settings.FileSystemOf(path),
                },
        };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private PeerLink Link => _nodes[0].Disks.Links[0];

    public async ValueTask InitializeAsync()
    {
        await _nodes.StartAsync(0);
        await _nodes.StartAsync(1);
        await TestTimeout.UntilAsync(async () =>
        {
            await Link.PollAsync();
            return Link.IsOnline;
        });
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task A_drive_that_died_on_another_node_is_offline_after_a_test_but_not_after_a_poll()
    {
        _files.Die();
        await Link.PollAsync();
        _nodes[1].Local.Disks[0].Status.IsOnline.ShouldBeTrue();

        (await _nodes[0].Disks.TestDrivesAsync(Token)).ShouldBeEmpty();

        _nodes.RemoteDisk(from: 0, to: 1).Status.IsOnline.ShouldBeFalse();
    }

    [Fact]
    public async Task A_test_names_the_silent_drives_of_a_peer_and_fails_without_its_report()
    {
        var report = _nodes[1].Disks.Report();
        RespondWith(report);
        (await _nodes[0].Disks.TestDrivesAsync(Token)).ShouldBeEmpty();

        RespondWith(report with { SilentDrives = ["/mnt/1"] });
        (await _nodes[0].Disks.TestDrivesAsync(Token)).ShouldBe(["n1:/mnt/1"]);

        RespondWith(report with { StoreId = "other" });
        await Should.ThrowAsync<StorageUnavailableException>(() => Link.TestDrivesAsync(Token));
    }

    private void RespondWith(NodeDisks report) =>
        _nodes[1]
            .Server.MapDisks(context =>
                context.Response.WriteAsJsonAsync(
                    report,
                    DiskReportJson.Default.NodeDisks,
                    cancellationToken: context.RequestAborted
                )
            );
}
