using System.Collections.Concurrent;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Events.Brokers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Cli;

/// <summary>Runs <c>cluster replace</c> against a scripted admin API.</summary>
public sealed class ClusterReplaceCommandTests
{
    [Theory]
    [InlineData("c", "follower", "127.0.0.1:9100")]
    [InlineData("c", "unreachable", "127.0.0.1:9100")]
    [InlineData("c", "unreachable", "localhost:9100")]
    [InlineData("typo", "unreachable", "127.0.0.1:9100")]
    public async Task The_address_of_another_member_is_rejected(string node, string state, string address)
    {
        var changes = 0;
        await using var admin = await HttpReceiver.StartAsync(context =>
        {
            var isChange = !HttpMethods.IsGet(context.Request.Method) && !HttpMethods.IsHead(context.Request.Method);
            Interlocked.Add(ref changes, isChange ? 1 : 0);
            var body =
                isChange ? """{"state":"removed","waiting_for":[]}"""
                : context.Request.Path != "/admin/cluster/nodes" ? """{"plan":null}"""
                : $$"""[{"id":"b","addr":"127.0.0.1:9100","state":"leader"},{"id":"c","addr":"127.0.0.3:9100","state":"{{state}}"}]""";
            return context.Response.WriteAsync(body, context.RequestAborted);
        });
        await using var output = new StringWriter();

        var actual = await CommandLineApp.RunAsync(
            ["cluster", "replace", node, address, "--url", admin.Urls.Single()],
            new Dictionary<string, string>(),
            output,
            output
        );

        output.ToString().ShouldContain($"{address} is already the member b");
        (actual, changes).ShouldBe((ExitCodes.Failure, 0));
    }

    // Node c is the only name that the pool knows. A server rejects the plan to remove a node that is not listed.
    [Theory]
    [InlineData("c", true, "follower", ExitCodes.Success, "DELETE replace=true, POST")]
    [InlineData("c", false, "follower", ExitCodes.Success, "POST")]
    [InlineData("127.0.0.3:9100", false, "follower", ExitCodes.Success, "POST")]
    [InlineData("c", false, "unreachable", ExitCodes.Success, "POST")]
    [InlineData("c --dry-run", false, "follower", ExitCodes.Success, "")]
    [InlineData("typo", false, "unreachable", ExitCodes.Failure, "")]
    [InlineData("c", false, "expected", ExitCodes.Failure, "")]
    public async Task A_replacement_at_the_same_address_takes_only_the_remaining_steps(
        string arguments,
        bool isListed,
        string otherState,
        int exitCode,
        string steps
    )
    {
        var old = isListed ? """,{"id":"c","addr":"127.0.0.3:9100","state":"unreachable"}""" : "";
        var changes = new ConcurrentQueue<string>();
        await using var admin = await HttpReceiver.StartAsync(context =>
            context.Response.WriteAsync(Respond(context), context.RequestAborted)
        );
        await using var output = new StringWriter();

        var actual = await CommandLineApp.RunAsync(
            ["cluster", "replace", .. arguments.Split(' '), "127.0.0.3:9100", "--url", admin.Urls.Single()],
            new Dictionary<string, string>(),
            output,
            output
        );

        (actual, string.Join(", ", changes)).ShouldBe((exitCode, steps), output.ToString());

        string Respond(HttpContext context)
        {
            switch (context.Request.Method, context.Request.Path.Value)
            {
                case ("DELETE", _):
                    changes.Enqueue($"DELETE replace={context.Request.Query["replace"]}");
                    return """{"state":"removed","waiting_for":[]}""";
                case ("POST", _):
                    changes.Enqueue("POST");
                    return """{"warnings":[]}""";
                case (_, "/admin/cluster/nodes"):
                    return $$"""[{"id":"b","addr":"127.0.0.1:9100","state":"{{otherState}}"}{{old}}]""";
                case (_, "/admin/disks"):
                    return """{"disks":[{"node":"c"}]}""";
                default:
                    context.Response.StatusCode = isListed ? StatusCodes.Status200OK : StatusCodes.Status409Conflict;
                    return "{}";
            }
        }
    }
}
