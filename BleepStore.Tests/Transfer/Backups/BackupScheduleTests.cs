using System.Text.Json.Nodes;
using BleepStore.Maintenance.Settings;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Scheduled backups, their monitoring, and long durations.</summary>
public sealed class BackupScheduleTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_failing_schedule_is_reported_until_its_own_target_works()
    {
        using var bed = new BackupFixture();
        await File.WriteAllTextAsync(bed.Target, "not a folder", Token);
        await using var server = await bed.Source.StartAsync(options =>
            options.Set("backup.target", bed.Target + "/").Set("backup.interval", "1d")
        );
        await TestTimeout.UntilAsync(() => server.Services.GetRequiredService<BackupStatus>().HasFailed);
        await server.Services.GetRequiredService<BackupJobs>().Slot.Completion;

        (
            await bed.Source.RunAsync("backup", bed.Target + "-elsewhere", "--url", server.AdminEndpoint!.ToString())
        ).ExitCode.ShouldBe(0);
        JsonNode.Parse(await GetAsync(server, "/health"))!["status"]!.ToString().ShouldBe("degraded");
        (await GetAsync(server, "/metrics")).ShouldContain("\nbleepstore_backup_last_run_failed 1");

        File.Delete(bed.Target);
        await bed.BackUpAsync(server);
        server.Services.GetRequiredService<BackupStatus>().FindProblem().ShouldBeNull();
        (await GetAsync(server, "/metrics")).ShouldContain("\nbleepstore_backup_age_seconds ");
    }

    [Fact]
    public async Task The_longest_durations_work_and_a_restart_recovers_the_backup_age()
    {
        using var bed = new BackupFixture();
        for (var start = 0; start < 2; start++)
        {
            await using var server = await bed.Source.StartAsync(options =>
            {
                options.Set("backup.target", bed.Target);
                foreach (
                    var key in new[]
                    {
                        "backup.interval",
                        "scrub.interval",
                        "server.shutdown_timeout",
                        "limits.upload_lease",
                        "queue.retry_delay",
                    }
                )
                {
                    options.Set(key, "36500d");
                }
            });
            await TestTimeout.UntilAsync(() =>
                server.Services.GetRequiredService<BackupStatus>().LastSuccess is not null
            );
            await IntegrityFixture.PutAsync(server.Client, "a");
            await server.StopAsync(Token);
        }

        Directory.GetFiles(Path.Combine(bed.Target, "snapshots")).ShouldHaveSingleItem();
    }

    [Fact]
    public async Task Stale_metadata_disables_the_schedule_and_pruning()
    {
        using var bed = new BackupFixture();
        await bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        var stale = await File.ReadAllBytesAsync(bed.Source.Database, Token);
        await bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "b"));
        await File.WriteAllBytesAsync(bed.Source.Database, stale, Token);

        (await bed.Source.RunAsync("backup", bed.Target, "--keep", "1")).Output.ShouldContain("ownership");
        await using var server = await bed.Source.StartAsync(options =>
            options.Set("backup.target", bed.Target).Set("backup.interval", "1d")
        );
        await TestTimeout.UntilAsync(() => server.Services.GetRequiredService<BackupStatus>().HasFailed);
        await server.Services.GetRequiredService<BackupJobs>().Slot.Completion;
        Directory.Exists(bed.Target).ShouldBeFalse();
        await bed.BackUpAsync(server);
    }

    [Fact]
    public async Task A_wiped_target_fails_the_schedule_until_a_manual_backup()
    {
        using var fixture = new BackupFixture();
        await using (var first = await fixture.Source.StartAsync())
        {
            await fixture.BackUpAsync(first);
        }

        Directory.Delete(fixture.Target, recursive: true);
        await using var server = await fixture.Source.StartAsync(options =>
            options.Set("backup.target", fixture.Target + "/").Set("backup.interval", "1d")
        );
        var (status, slot) = (
            server.Services.GetRequiredService<BackupStatus>(),
            server.Services.GetRequiredService<BackupJobs>().Slot
        );
        await TestTimeout.UntilAsync(() => status.HasFailed);
        await slot.Completion;
        slot.Run!.Failure.ShouldNotBeNull().ShouldContain("bleepstore backup");
        status.LastSuccess.ShouldNotBeNull();
        Directory.Exists(fixture.Target).ShouldBeFalse();
        await fixture.BackUpAsync(server);
        status.FindProblem().ShouldBeNull();
    }

    [Fact]
    public void Only_the_leader_reports_an_overdue_backup()
    {
        var time = new FakeTimeProvider();
        var status = new BackupStatus(
            new BackupOptions
            {
                Target = "/backups",
                Interval = TimeSpan.FromDays(60),
                Keep = 0,
                Rate = 0,
            },
            time
        );
        status.SetLeader(isLeader: true);
        time.Advance(TimeSpan.FromDays(120));
        status.FindProblem().ShouldBeNull();
        time.Advance(TimeSpan.FromHours(1));
        status.FindProblem().ShouldNotBeNull();
        status.SetLeader(isLeader: false);
        status.FindProblem().ShouldBeNull();
    }

    [Fact]
    public async Task A_timeout_beyond_the_timer_limit_expires_on_time()
    {
        var time = new ObservedTimeProvider();
        var wait = time.WaitAsync(new TaskCompletionSource().Task, TimeSpan.FromDays(60), Token);
        time.Advance(TimeSpan.FromDays(60) - TimeSpan.FromSeconds(1));
        await TestTimeout.UntilAsync(() => time.WaitingTimers == 1);
        wait.IsCompleted.ShouldBeFalse();
        time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TimeoutException>(() => wait);
    }

    private static async Task<string> GetAsync(TestServer server, string path)
    {
        using var http = server.CreateHttpClient();
        return await http.GetStringAsync(new Uri(server.Endpoint, path), Token);
    }
}
