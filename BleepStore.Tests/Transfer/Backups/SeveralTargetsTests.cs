using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Admin.Status;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>The list <c>backup.targets</c>.</summary>
public sealed class SeveralTargetsTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly TestDeployment _store;

    public SeveralTargetsTests() => _store = new TestDeployment(_directory.Join("data"));

    private BackupLanes Lanes => _store.Server.Services.GetRequiredService<BackupLanes>();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(
        "targets: [{target: /a, interval: 1d}, {target: /a/, interval: 1h}]",
        "overlaps backup.targets.0.target"
    )]
    [InlineData("target: /a/b, targets: [{target: /a, interval: 1d}]", "overlaps backup.target")]
    [InlineData("targets: [{target: 's3://a', interval: 1d}, {target: 'S3://a/b', interval: 1d}]", "overlaps")]
    [InlineData("targets: [{interval: 1d}]", "backup.targets.0.target")]
    [InlineData("targets: [{target: 'ftp://a', interval: 1d}]", "a folder or s3://")]
    [InlineData("targets: [{target: /a}]", "backup.targets.0.interval")]
    [InlineData("targets: [{target: /a, interval: 1d, region: b}]", "only to an s3:// target")]
    [InlineData("targets: [{target: 's3://a', interval: 1d, access_key_id: b}]", "secret_access_key")]
    [InlineData("targets: [{target: /a, interval: 1d, password: ' '}]", "backup.targets.0.password")]
    [InlineData("target: /a, password: ''", "backup.password")]
    [InlineData("target: /a, password: '${EMPTY}'", "backup.password")]
    public void An_unsafe_or_incomplete_list_is_rejected(string section, string message) =>
        Should.Throw<ConfigurationException>(() => Load(section)).Message.ShouldContain(message);

    [Fact]
    public void An_entry_inherits_the_password_but_no_retention()
    {
        const string entries = "{target: /ab, interval: 1h}, {target: /c, interval: 1h, password: own}";

        var backup = Load($"target: /a, interval: 1d, keep: 3, password: all, targets: [{entries}]").Backup;

        backup.All.Select(entry => (entry.Keep, entry.Password)).ShouldBe([(3, "all"), (0, "all"), (0, "own")]);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Each_target_has_its_own_credentials_password_and_status()
    {
        await using var provider = await TestServer.StartAsync(options => options.Set("server.buckets.0", "backups"));
        var broken = _directory.Join("broken");
        await File.WriteAllTextAsync(broken, "not a folder", Token);
        Add(0, broken);
        Add(1, "s3://backups/store");
        _store.Settings["backup.targets.1.endpoint_url"] = provider.Endpoint.ToString();
        _store.Settings["backup.targets.1.region"] = provider.Region;
        _store.Settings["backup.targets.1.access_key_id"] = provider.AccessKey;
        _store.Settings["backup.targets.1.secret_access_key"] = provider.SecretKey;
        _store.Settings["backup.targets.1.password"] = "off-site";

        await _store.StartAsync();
        await TestTimeout.UntilAsync(() =>
            Lanes.Listed[0].Status.HasFailed && Lanes.Listed[1].Status.LastSuccess is not null
        );
        await Task.WhenAll(Lanes.All.Select(lane => lane.Jobs.Slot.Completion));

        var (exitCode, output) = await _store.RunAsync("backup", "status", "--json");
        exitCode.ShouldBe(ExitCodes.Failure);
        var targets = JsonNode.Parse(output)!["targets"]!.AsArray();
        targets
            .Select(entry => (entry!["problem"] is null, (bool)entry["encrypted"]!))
            .ShouldBe([(false, false), (true, true)]);
        (await _store.RunAsync("backup", "status")).Output.ShouldContain("s3://backups/store (encrypted)");
        var findings = (await _store.Server.ReadOverviewAsync()).Findings!;
        findings.Single(finding => finding.Code == "backup_failed").Action.Command.ShouldBe(["backup", broken]);
        using var http = _store.Server.CreateHttpClient();
        var metrics = await http.GetStringAsync(new Uri(_store.Server.Endpoint, "/metrics"), Token);
        metrics.ShouldContain("bleepstore_backup_last_run_failed{target=\"s3://backups/store\"} 0");
        (await _store.RunAsync("backup")).Output.ShouldContain("TARGET is required");
        await _store.RunSuccessfullyAsync("backup", "s3://backups/store");
        await _store.RunSuccessfullyAsync("backup", "verify", "s3://backups/store");
        Lanes.FindProblem().ShouldNotBeNull();
        File.Delete(broken);
        await _store.RunSuccessfullyAsync("backup", broken);
        await _store.RunSuccessfullyAsync("backup", "status");
    }

    [Fact]
    public async Task A_backup_that_hangs_delays_no_other_target()
    {
        Add(0, _directory.Join("slow"), interval: "0");
        Add(1, _directory.Join("fast"), interval: "0");
        await _store.StartAsync();
        await using var slow = new InterruptedTarget();
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        slow.Writing = _ => release.Task;
        (await Lanes.Listed[0].Jobs.TryStartAsync(slow, new BackupSettings())).ShouldBeTrue();

        var (exitCode, output) = await _store.RunAsync("backup", _directory.Join("fast"));
        var isStillRunning = !Lanes.Listed[0].Jobs.Slot.Completion.IsCompleted;
        release.SetResult();

        exitCode.ShouldBe(ExitCodes.Success, output);
        isStillRunning.ShouldBeTrue();
    }

    [Fact]
    public void Each_entry_is_overdue_by_its_own_interval()
    {
        var time = new FakeTimeProvider();
        var entries = Load(
            "targets: [{target: 's3://a', interval: 7d}, {target: 's3://b', interval: 1h}]"
        ).Backup.Targets;
        var states = entries.Select(entry => new BackupStatus(entry, time)).ToList();
        states.ForEach(status => status.SetLeader(isLeader: true));

        time.Advance(TimeSpan.FromHours(3));

        var overdue = states.SelectMany(status => status.ListFindings()).ShouldHaveSingleItem();
        overdue.Message.ShouldContain("backup.targets.1.interval");
        overdue.Action.Command.ShouldBe(["backup", "s3://b"]);
    }

    private void Add(int index, string target, string interval = "1d")
    {
        _store.Settings[$"backup.targets.{index}.target"] = target;
        _store.Settings[$"backup.targets.{index}.interval"] = interval;
    }

    private BleepStoreOptions Load(string section)
    {
        var file = _directory.Join("bleepstore.yaml");
        File.WriteAllText(file, $"backup: {{{section}}}");
        return ConfigurationLoader.Load(
            file,
            new Dictionary<string, string> { ["EMPTY"] = "" },
            new Dictionary<string, SourcedValue>()
        );
    }
}
