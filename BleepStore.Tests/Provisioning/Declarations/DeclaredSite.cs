using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Metadata.Commands;
using BleepStore.Provisioning.Store;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>A durable server that restarts with other configuration files, and the CLI that talks to it.</summary>
internal sealed class DeclaredSite : IAsyncDisposable
{
    public const string Secret = "secret-of-a-user";
    public const string AdminToken = "the-admin-token-of-the-test";

    private readonly TemporaryDirectory _directory = new();
    private TestServer? _server;

    public TestServer Server => _server ?? throw new InvalidOperationException("The server is stopped.");

    public QueryClient Root => new(Server);

    public string ConfigFile => _directory.Join("bleepstore.yaml");

    public Action<TestServerOptions>? Configure { get; init; }

    public static async Task<(int ExitCode, string Output, string Errors)> RunAsync(
        TestServer server,
        params string[] arguments
    )
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var environment = new Dictionary<string, string> { ["BLEEPSTORE__SERVER__ADMIN_TOKEN"] = AdminToken };
        var exitCode = await CommandLineApp.RunAsync(
            [.. arguments, "--url", server.AdminEndpoint!.ToString()],
            environment,
            output,
            errors
        );
        return (exitCode, output.ToString(), errors.ToString());
    }

    /// <summary>Returns the YAML of an <c>auth.users</c> entry for a user of the root account.</summary>
    public static string User(string name, string settings = "") =>
        $"{{access_key: {name}, secret_key: {Secret}, account: root, {settings}}}";

    public string Join(string name) => _directory.Join(name);

    public string Write(string name, string text)
    {
        File.WriteAllText(Join(name), text);
        return Join(name);
    }

    public Task StartAsync(string yaml = "") => RestartAsync(Write("bleepstore.yaml", yaml));

    /// <summary>Starts without a file, as a store can that has no record of one, such as a restored store.</summary>
    public async Task StartWithoutFileAsync()
    {
        const string Name = "configuration.file";
        var metadata = Server.Services.GetRequiredService<OpenedStore>().Metadata;
        var token = TestContext.Current.CancellationToken;
        var forget = new UpdateProperty
        {
            Time = TimeProvider.System.GetUtcNow(),
            Name = Name,
            Expected = await metadata.FindPropertyAsync(Name, token),
            Value = null,
        };
        await metadata.ExecuteAsync(forget, token);
        await RestartAsync(file: null);
    }

    public async Task<JsonNode> ReadStatusAsync() =>
        JsonNode.Parse((await RunAsync(Server, "status", "--json")).Output)!;

    /// <summary>Returns the changes that the last startup logged, such as <c>updated user ann</c>, in order of their text.</summary>
    public string[] ListStartupChanges() =>
        [
            .. Server
                .Log.Lines.SelectMany(line => line.Split("Applied the configuration: ").Skip(1))
                .Select(change => change.Split(':', '[')[0].Trim())
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Runs a command that must exit with the given code, and returns all that it prints.</summary>
    public async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        var result = await RunAsync(Server, arguments);
        result.ExitCode.ShouldBe(exitCode, result.Output + result.Errors);
        return result.Output + result.Errors;
    }

    public Task<string> ApplyAsync(string yaml, params string[] options) =>
        RunAsync(0, ["config", "apply", Write("applied.yaml", yaml), .. options]);

    public QueryClient As(string accessKey) => new(Server, accessKey, Secret);

    public QueryClient As(QueryResult session) =>
        new(Server, session["AccessKeyId"]!, session["SecretAccessKey"]!, session["SessionToken"]);

    public async Task<int> StatusAsync(string accessKey, string method, string target) =>
        (await As(accessKey).S3Async(method, target)).Status;

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _directory.Dispose();
    }

    private async Task RestartAsync(string? file)
    {
        await StopAsync();
        _server = await TestServer.StartAsync(options =>
        {
            options.Set("server.admin_token", AdminToken);
            options.DataDirectory = _directory.Join("data");
            options.ConfigFile = file;
            options.HasRestartCheck = true;
            Configure?.Invoke(options);
        });
    }

    private async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.DisposeAsync();
        }
    }
}
