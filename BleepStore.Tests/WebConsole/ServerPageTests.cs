using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Integrity;
using BleepStore.Tests.Admin.Disks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>The page of the server: state, configuration, metrics, checks and backups.</summary>
[Part(Parts.Clients)]
public sealed class ServerPageTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    [Fact]
    public async Task State_configuration_and_metrics_are_shown()
    {
        await SignInAsync("#/server/");
        await Page.GetByRole(AriaRole.Region, new() { Name = "Backlogs" }).GetByText("Pending events").WaitForAsync();

        await Page.GetByRole(AriaRole.Link, new() { Name = "Metrics" }).ClickAsync();
        var chart = Page.GetByRole(
            AriaRole.Img,
            new() { NameRegex = new(@"^Requests: All \d", RegexOptions.None, TestTimeout.Limit) }
        );
        await chart.WaitForAsync();
        (await Page.GetByLabel("Time", new() { Exact = true }).InputValueAsync()).ShouldBe("60");
        await chart.Locator("path[d^=M]").WaitForAsync(new() { State = WaitForSelectorState.Attached });

        await Page.GetByRole(AriaRole.Link, new() { Name = "Jobs" }).ClickAsync();
        await Row("garbage_collection").GetByText("OK", new() { Exact = true }).WaitForAsync();

        await Page.GetByRole(AriaRole.Link, new() { Name = "Configuration" }).ClickAsync();
        await Page.GetByLabel("Find a setting").FillAsync("auth.secret");
        await Row("auth.secret_key").GetByText("Hidden").WaitForAsync();
    }

    [Fact]
    public async Task Two_stopped_nodes_are_one_problem_whose_effects_unfold()
    {
        const string Findings = """
            [{"code":"node_unreachable","severity":"error","servers":[],"message":"Node b is down.","action":{"text":"Start it."}},
            {"code":"node_unreachable","severity":"error","servers":[],"message":"Node c is down.","action":{"text":"Start it."}},
            {"code":"disk_offline","caused_by":"node_unreachable","severity":"error","servers":[],
            "message":"<b>d1</b> is offline.","action":{"text":"Replace it."}}]
            """;
        var response = await Page.RunAndWaitForResponseAsync(() => SignInAsync("#/server/"), "**/admin/overview*");
        var overview = JsonNode.Parse(await response.TextAsync())!;
        overview["findings"] = JsonNode.Parse(Findings);
        await Page.RouteAsync("**/admin/overview*", route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = overview.ToJsonString() })
        );

        await Page.GetByRole(AriaRole.Link, new() { Name = "Jobs", Exact = true }).ClickAsync();
        await Row("garbage_collection").WaitForAsync();
        await Page.GoBackAsync();

        var problem = Page.GetByRole(AriaRole.Region, new() { Name = "Problems" }).GetByRole(AriaRole.Listitem);
        (await problem.InnerTextAsync()).ShouldMatch(
            @"Node b is down\.\s+Node c is down\.\s+Start it\.\s+1 effect\s*$"
        );
        await problem.GetByText("1 effect").ClickAsync();
        await problem.GetByText("<b>d1</b> is offline.").WaitForAsync();
        (await FindBarriersAsync("effects")).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_failing_job_is_shown_with_its_error_as_text()
    {
        const string Body = """
            {"jobs":[{"name":"backup","state":"ok","last_success":null,"consecutive_failures":0,"failed_items":0,"last_error":null},
            {"name":"repair","state":"failing","last_success":null,"consecutive_failures":4,"failed_items":2,"last_error":"<b>bad</b>","last_failure":"2026-01-02T03:04:05Z"}]}
            """;
        await Page.RouteAsync("**/admin/jobs*", route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = Body })
        );

        await SignInAsync("#/server/jobs");

        await Page.GetByRole(AriaRole.Heading, new() { Name = "1 job needs attention" }).WaitForAsync();
        (
            await Page.Locator(".tabs").EvaluateAsync<bool>("strip => strip.scrollHeight > strip.clientHeight")
        ).ShouldBeFalse();
        (await Page.Locator("tbody tr").First.InnerTextAsync()).ShouldMatch(
            @"(?s)Rebuilds missing.*repair.*4 failures in a row \(2 failed items\).*<b>bad</b>.*Failing"
        );
    }

    [Fact]
    public async Task Checks_run_and_report_their_findings()
    {
        // Other tests write to the shared server, which can leave a check incomplete.
        await using var store = new PoolDeployment(disks: 2, "1+1");
        await store.StartAsync();
        Console = store.Server.AdminEndpoint!;
        await SignInAsync("#/server/checks", store.Server.AccessKey, store.Server.SecretKey);
        await Button("Start: Consistency check").ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Consistency check Done" }).WaitForAsync();
        await Button("Start: Scrub").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Start" }).ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Scrub Done" }).WaitForAsync();
        await Page.GetByText("no damage found").First.WaitForAsync();

        store.Unmount(store.Disks[1]);
        var checks = store.Server.Services.GetRequiredService<IntegrityChecks>();
        await TestTimeout.UntilAsync(() => checks.OfflineDisks.Length > 0, "the disk to go offline");
        await Button("Start: Consistency check").ClickAsync();
        await Page.GetByText("These disks are offline and were not checked").WaitForAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Consistency check Incomplete" }).WaitForAsync();
    }

    [Fact]
    public async Task A_failed_poll_is_unknown_and_is_retried()
    {
        await Page.RouteAsync("**/admin/fsck*", route => route.AbortAsync());
        await SignInAsync("#/server/checks");
        var unknown = Page.GetByRole(AriaRole.Heading, new() { Name = "Consistency check Unknown" });
        await unknown.WaitForAsync();

        await Page.UnrouteAllAsync();

        await unknown.WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }

    [Fact]
    public async Task Undelivered_events_are_shown_and_can_be_discarded()
    {
        await S3.PutBucketNotificationAsync(
            new PutBucketNotificationRequest
            {
                BucketName = Bucket,
                QueueConfigurations =
                [
                    new QueueConfiguration
                    {
                        Id = "new",
                        Queue = $"arn:aws:sqs:us-east-1:000000000000:{ConsoleFixture.Closed}",
                        Events = [EventType.ObjectCreatedAll],
                    },
                ],
            },
            Token
        );
        await PutAsync("<b>1</b>.txt");
        await SignInAsync("#/server/events");
        await Page.GetByRole(AriaRole.Heading, new() { Name = $"{ConsoleFixture.Closed} Ready" }).WaitForAsync();
        var letter = Page.GetByRole(AriaRole.Listitem).Filter(new() { HasText = $"{Bucket}/<b>1</b>.txt" });

        // The page does not refresh itself, and the event may not have been rejected yet.
        await TestTimeout.UntilAsync(async () =>
        {
            await Page.GotoAsync($"{Console}console/#/server/checks");
            await Button("Start: Scrub").WaitForAsync();
            await Page.GotoAsync($"{Console}console/#/server/events");
            await Page.Locator(".line:not([aria-busy=true])").Filter(new() { HasText = "Dead letters" }).WaitForAsync();
            return await letter.IsVisibleAsync();
        });
        await letter
            .GetByRole(AriaRole.Button, new() { NameRegex = new("^Drop", RegexOptions.None, TestTimeout.Limit) })
            .ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Drop" }).ClickAsync();
        await letter.WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }

    [Fact]
    public async Task Each_backup_target_has_its_own_status()
    {
        const string Status = """
            {"backup":{"state":"idle"},"targets":[
              {"target":"/local","schedule":{"target":"/local","interval":"6h"},"encrypted":false,"problem":"The drive is gone."},
              {"target":"s3://far","schedule":{"target":"s3://far","interval":"1d"},"encrypted":true}]}
            """;
        await Page.RouteAsync("**/admin/backup", route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = Status })
        );

        await SignInAsync("#/server/backups");

        await Page.GetByRole(AriaRole.Heading, new() { Name = "/local Failing" }).WaitForAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "s3://far On" }).WaitForAsync();
        await Page.GetByText("The drive is gone.").WaitForAsync();
    }

    [Fact]
    public async Task A_backup_can_be_started_from_the_server_page()
    {
        var folder = Directory.CreateTempSubdirectory("bleepstore-console-backup-");
        try
        {
            await SignInAsync("#/server/backups");
            await Button("Start: Back up now").ClickAsync();
            await Dialog.GetByLabel("Destination", new() { Exact = true }).FillAsync("backup");
            await Dialog.GetByRole(AriaRole.Button, new() { Name = "Start" }).ClickAsync();
            await Dialog.GetByText("target must be the absolute path of a folder").WaitForAsync();
            await Dialog.GetByLabel("Destination", new() { Exact = true }).FillAsync(folder.FullName);

            // Other tests store SSE-S3 objects, whose key only an encrypted target can hold under this server's root secret.
            await Dialog.GetByLabel("Backup password").FillAsync("the password of this backup");
            await Dialog.GetByLabel("Repeat it").FillAsync("the password of this backup");
            await Dialog.GetByRole(AriaRole.Button, new() { Name = "Start" }).ClickAsync();
            await Page.GetByRole(AriaRole.Heading, new() { Name = "Back up now Done" }).WaitForAsync();
            folder.GetFileSystemInfos().ShouldNotBeEmpty();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
