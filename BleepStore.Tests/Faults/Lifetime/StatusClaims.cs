using System.Text.Json.Nodes;
using BleepStore.Tests.Storage.Gateways;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Treats what <c>bleepstore status</c> says as a claim, and checks it.</summary>
internal static class StatusClaims
{
    private static readonly string[] Claim = ["storage", "claim", "--all"];

    /// <summary>Takes only the actions that the status names, until it is healthy. Then checks that it has the right to be.</summary>
    public static async Task HealAsync(World world)
    {
        var polls = 0;
        await world.Wait.UntilAsync(
            "an undamaged store becomes healthy after the actions that status names",
            async () =>
            {
                var status = await ReadAsync(world.Store, polls++);
                if (status.ExitCode == ExitCodes.Success)
                {
                    return null;
                }

                var problems = Array.FindAll(FindingsOf(status), finding => (string?)finding["severity"] != "warning");

                // This finding outlasts an outage until the next requests succeed, which the model checks.
                if (problems.Length > 0 && problems.All(problem => (string?)problem["code"] == "requests_failing"))
                {
                    return null;
                }

                foreach (var problem in problems)
                {
                    await FollowAsync(world, problem);
                }

                return problems.Length == 0
                    ? status.Output
                    : string.Join('\n', problems.Select(problem => $"{problem["code"]}: {problem["message"]}"));
            }
        );
        await (world.Standby?.ComparePauseAsync() ?? Task.CompletedTask);
    }

    /// <summary>Ends every move and restore, as the guide says.</summary>
    public static async Task ClaimAsync(World world)
    {
        world.Standby?.Link.Mode = ProviderFaultMode.None;
        await HealAsync(world);
        await world.Wait.UntilAsync("the claim succeeds", async () =>
            await TryClaimAsync(world) is { ExitCode: not 0 } failed ? failed.Output : null
        );
        if (world.Standby is { IsPaused: true } standby)
        {
            await standby.ResumeAsync();
        }
    }

    /// <summary>Checks that the status asks for no claim.</summary>
    public static async Task RequireOwnershipAsync(Site site, string claim)
    {
        var status = await ReadAsync(site, attempt: 5);
        var asksForClaim = Array.Exists(FindingsOf(status), finding => CommandOf(finding) is ["storage", "claim", ..]);
        BrokenClaimException.Require(!asksForClaim, claim, status.Output);
    }

    /// <summary>Waits until the status admits a problem that the event has caused.</summary>
    public static Task AwaitProblemAsync(World world, Site site, string problem) =>
        world.Wait.UntilAsync($"status reports {problem}", async () =>
            await ReadAsync(site, attempt: 5) is { ExitCode: ExitCodes.Success } status ? status.Output : null
        );

    /// <summary>Reads all data, and checks that nothing is damaged or short of its redundancy.</summary>
    public static Task RequireIntactAsync(World world) => world.Wait.UntilAsync("a check covers everything", async () =>
        {
            // The check repairs what it can, and then exits 0. It exits 1 while a scheduled scrub runs.
            var check = await world.Store.TryAsync(["check", "--online", "--deep", "--tiers", "--json"]);
            var hasRepaired = check.Output.Contains("\"repaired\":true", StringComparison.Ordinal);
            var isIntact = check.ExitCode is ExitCodes.Success or ExitCodes.Failure && !hasRepaired;
            BrokenClaimException.Require(isIntact, "a healthy store has no damaged part", check.Output);
            return check.ExitCode == ExitCodes.Success ? null : check.Output;
        });

    private static Task<CommandResult> ReadAsync(Site site, int attempt) =>
        site.TryAsync(["status", "--json"], TimeSpan.FromMilliseconds(20 * attempt * attempt));

    // Without a response from the server, there is no JSON.
    private static JsonNode[] FindingsOf(CommandResult status) =>
        status.Output.Contains("\"findings\"", StringComparison.Ordinal)
            ? [.. status.Json["findings"]!.AsArray().OfType<JsonNode>()]
            : [];

    private static string[] CommandOf(JsonNode finding) =>
        [.. finding["action"]!["command"]?.AsArray().Select(word => (string)word!) ?? []];

    /// <summary>Runs a finding's command. It may fail, because a finding can clear by itself. Most pages ask to fix a cause, which the event has done.</summary>
    private static async Task FollowAsync(World world, JsonNode finding)
    {
        var command = CommandOf(finding);
        if (command.SequenceEqual(Claim, StringComparer.Ordinal))
        {
            await TryClaimAsync(world);
        }
        else if (command.Length > 0)
        {
            await world.Store.TryAsync(
                command,
                command.Contains("--wait", StringComparer.Ordinal) ? TimeSpan.FromMilliseconds(100) : null
            );
        }
        else if ((string?)finding["code"] == "replication_differs" && world.Standby is { IsAhead: true } standby)
        {
            await standby.AcceptLossAsync();
        }
    }

    private static async Task<CommandResult> TryClaimAsync(World world)
    {
        // The claim watches storage at a provider for this long, counted from the server's first look at it.
        if (world.Outside.Provider is not null)
        {
            await world.Store.RunJobsAsync("tier_check");
            await world.PassAsync(TimeSpan.FromSeconds(91));
        }

        return await world.Store.TryAsync(Claim, TimeSpan.FromMilliseconds(200));
    }
}
