using BleepStore.Api.CommandLine;
using BleepStore.Api.Startup;
using BleepStore.Tests.Events.Brokers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Api.CommandLine;

/// <summary>Runs <c>cluster replace</c> against a scripted admin API.</summary>
public sealed class ClusterReplaceCommandTests
{
    [Theory]
    [InlineData("follower", ExitCodes.Failure, 0)]
    [InlineData("unreachable", ExitCodes.Success, 1)]
    public async Task The_address_of_another_member_is_reported_and_removes_no_running_node(string state, int exitCode, int expectedChanges)
    {
        var changes = 0;
        await using var admin = await HttpReceiver.StartAsync(context =>
        {
            var isChange = !HttpMethods.IsGet(context.Request.Method);
            Interlocked.Add(ref changes, isChange ? 1 : 0);
            var body = isChange ? """{"state":"removed","waiting_for":[]}"""
                : context.Request.Path != "/admin/cluster/nodes" ? """{"plan":null}"""
                : $$"""[{"id":"b","addr":"127.0.0.2:9100","state":"leader"},{"id":"c","addr":"127.0.0.3:9100","state":"{{state}}"}]""";
            return context.Response.WriteAsync(body, context.RequestAborted);
        });
        await using var output = new StringWriter();

        var actual = await CommandLineApp.RunAsync(
            ["cluster", "replace", "c", "127.0.0.2:9100", "--url", admin.Urls.Single()], new Dictionary<string, string>(), output, output);

        output.ToString().ShouldContain("127.0.0.2:9100 is already the member b");
        (actual, changes).ShouldBe((exitCode, expectedChanges));
    }
}
