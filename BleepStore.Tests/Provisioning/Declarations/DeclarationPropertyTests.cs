using System.Text.Json.Nodes;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Provisioning.Declarations.DeclaredSite;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>Random edits of the file, API changes and restarts. Access is measured with real requests.</summary>
public sealed class DeclarationPropertyTests : IAsyncDisposable
{
    private const string Read =
        "{Version: '2012-10-17', Statement: [{Effect: Allow, Action: 's3:GetObject', Resource: 'arn:aws:s3:::files/*'}]}";

    private static readonly string[] Readers = ["ann", "bob", "anyone"];

    private readonly DeclaredSite _site = new();
    private readonly List<string> _history = [];

    private readonly string[] _entries = ["", "", "", ""];

    private string Yaml =>
        $$"""
            auth:
              groups: [{name: staff, {{_entries[2]}} }]
              users: [{{string.Join(", ", _entries.Take(2).Where(entry => entry.Length > 0))}}]
            server: {buckets: [files, {name: site, {{_entries[3]}} }]}
            """;

    private string History => string.Join('\n', _history);

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    [Part(Parts.Slow)]
    public Task Every_change_was_planned_and_no_restart_undoes_a_request() => RunAsync(seed: 70, steps: 30);

    [Theory]
    [Part(Parts.Simulations)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public Task The_same_holds_in_longer_runs(int seed) => RunAsync(seed, steps: 100);

    private static string[] SubjectsOf(string reader) =>
        reader == "anyone" ? ["bucket site"] : [$"user {reader}", $"access key {reader}", "group staff"];

    private static string[] Summarize(JsonNode?[] changes) =>
        [.. changes.Select(change => $"{change!["action"]}d {change["subject"]}").Order(StringComparer.Ordinal)];

    private async Task RunAsync(int seed, int steps)
    {
        var random = new Random(seed);
        _history.Add($"seed {seed}");
        _entries[0] = User("ann", "groups: [staff]");
        _entries[1] = User("bob", $"inline_policies: [{{name: own, document: {Read}}}]");
        _entries[2] = $"inline_policies: [{{name: own, document: {Read}}}]";
        _entries[3] = "public_read: true";
        await _site.StartAsync(Yaml);
        await _site.Root.S3Async("PUT", "/files/a");
        await _site.Root.S3Async("PUT", "/site/a");

        // Every run checks at least one revocation that a restart would undo.
        await RunCommandAsync(random.Next(2) == 0 ? "bucket public remove site" : "user group leave ann staff");
        (await RestartAsync()).ShouldBe(0);
        for (var step = 0; step < steps; step++)
        {
            switch (random.Next(10))
            {
                case < 5:
                    await ChangeThroughApiAsync(random);
                    break;
                case < 7:
                    (await RestartAsync()).ShouldBe(0, History);
                    break;
                case < 9:
                    await EditAsync(random);
                    break;
                default:
                    await StartWithoutFileAsync();
                    break;
            }
        }
    }

    private async Task ChangeThroughApiAsync(Random random)
    {
        var user = Readers[random.Next(2)];
        string[] commands =
        [
            $"user group leave {user} staff",
            $"user group leave {user} staff",
            $"user group join {user} staff",
            $"user policy delete {user} own",
            $"user key disable {user}",
            $"user key enable {user}",
            $"user disable {user}",
            $"user enable {user}",
            "group policy delete staff own",
            "group disable staff",
            "group enable staff",
            "bucket public remove site",
            "bucket public remove site",
            "bucket public add site",
            $"user key enable {user}",
            $"user enable {user}",
            "group enable staff",
        ];
        await RunCommandAsync(commands[random.Next(commands.Length)]);
    }

    private async Task RunCommandAsync(string command)
    {
        var (_, _, errors) = await DeclaredSite.RunAsync(_site.Server, command.Split(' '));
        _history.Add($"{command}: {errors}");
        (await ListRestartChangesAsync()).ShouldBeEmpty(History);
    }

    private async Task EditAsync(Random random)
    {
        var index = random.Next(_entries.Length);
        var own = $"inline_policies: [{{name: own, document: {Read}}}]";
        string[] choices = index switch
        {
            < 2 =>
            [
                "",
                User(Readers[index]),
                User(Readers[index], "groups: [staff]"),
                User(Readers[index], own + ", disabled: false"),
            ],
            2 => ["", own, own + ", disabled: false"],
            _ => ["", "public_read: true", "public_read: false"],
        };
        _entries[index] = choices[random.Next(choices.Length)];
        _history.Add(Yaml);
        _site.Write("bleepstore.yaml", Yaml);
        var before = await MeasureAsync();
        var planned = await ApplyAsync("--dry-run");
        (await MeasureAsync()).ShouldBe(before, History);
        if (random.Next(2) == 0)
        {
            await RestartAsync();
            return;
        }

        Summarize(await ApplyAsync()).ShouldBe(Summarize(planned), History);
        await CheckAccessAsync(before, planned);
        (await ListRestartChangesAsync()).ShouldBeEmpty(History);
    }

    private async Task<int> RestartAsync()
    {
        _history.Add("restart");
        var before = await MeasureAsync();
        var planned = await ListRestartChangesAsync();
        await _site.StartAsync(Yaml);
        _site.ListStartupChanges().ShouldBe(Summarize(planned), History);
        return await CheckAccessAsync(before, planned);
    }

    private async Task StartWithoutFileAsync()
    {
        await RestartAsync();
        _history.Add("start without the file");
        var before = await MeasureAsync();
        await _site.StartWithoutFileAsync();
        await _site.StartAsync(Yaml);
        (await MeasureAsync()).ShouldBe(before, History);
    }

    /// <summary>Returns how many readers have gained access.</summary>
    private async Task<int> CheckAccessAsync(string[] before, JsonNode?[] planned)
    {
        var after = await MeasureAsync();
        foreach (var reader in before.Except(after))
        {
            planned
                .Any(change => SubjectsOf(reader).Contains($"{change!["subject"]}"))
                .ShouldBeTrue($"{reader} lost access unplanned.\n{History}");
        }

        foreach (var reader in after.Except(before))
        {
            var marked = planned
                .Where(change => change!["widens_access"] is not null)
                .Select(change => $"{change!["subject"]}");
            marked.Intersect(SubjectsOf(reader)).ShouldNotBeEmpty($"The access of {reader} was not marked.\n{History}");
        }

        return after.Except(before).Count();
    }

    private async Task<JsonNode?[]> ApplyAsync(params string[] options)
    {
        var (_, output, errors) = await DeclaredSite.RunAsync(
            _site.Server,
            ["config", "apply", _site.ConfigFile, "--prune", "--json", .. options]
        );
        output.ShouldNotBeEmpty(errors);
        return [.. JsonNode.Parse(output)!["changes"]!.AsArray()];
    }

    private async Task<JsonNode?[]> ListRestartChangesAsync()
    {
        var store = _site.Server.Services.GetRequiredService<OpenedStore>();
        var declarations = _site.Server.Services.GetRequiredService<ServerDeclarations>();
        var scope = new DeclarationScope(
            store.Metadata,
            store.RootKey,
            declarations.Load(),
            declarations.RootId,
            store.Ownership.Clones,
            TimeProvider.System
        );
        var plan = await new DeclarationApplier(scope).PlanAsync(TestContext.Current.CancellationToken);
        return
        [
            .. plan.Changes.Select(change => new JsonObject
            {
                ["action"] = change.Action,
                ["subject"] = change.Subject,
                ["widens_access"] = change.WidensAccess ? true : null,
            }),
        ];
    }

    private async Task<string[]> MeasureAsync()
    {
        using var response = await _site
            .Server.CreateHttpClient()
            .GetAsync("/site/a", TestContext.Current.CancellationToken);
        int[] statuses =
        [
            await _site.StatusAsync("ann", "GET", "/files/a"),
            await _site.StatusAsync("bob", "GET", "/files/a"),
            (int)response.StatusCode,
        ];
        return [.. Readers.Where((_, index) => statuses[index] == 200)];
    }
}
