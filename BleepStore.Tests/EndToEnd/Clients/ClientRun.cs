using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Clients;

/// <summary>Runs one client's steps against one store, in its own directory and an isolated environment.</summary>
internal sealed class ClientRun : IAsyncDisposable
{
    private const string Directories = "/usr/local/bin:/usr/bin:/bin";

    // Runs may share an external store, so each has its own bucket.
    private static int _runs;

    private readonly Client _client;
    private readonly ClientEndpoint _endpoint;
    private readonly string _root;
    private readonly Dictionary<string, string> _environment;

    private ClientRun(Client client, ClientEndpoint endpoint, string root)
    {
        _client = client;
        _endpoint = endpoint;
        _root = root;
        Tree = Path.Combine(root, "tree");
        Work = Path.Combine(root, "work");
        _environment = CreateEnvironment();
    }

    /// <summary>The tree to store.</summary>
    public string Tree { get; }

    /// <summary>Where the steps run.</summary>
    public string Work { get; }

    /// <summary>Starts a store for the client; ends the test where the client is not installed.</summary>
    public static async Task<ClientRun> StartAsync(Client client, CancellationToken cancellationToken)
    {
        var root = Directory.CreateTempSubdirectory($"bleepstore-{client.Name}-").FullName;
        try
        {
            foreach (var directory in (string[])["tree", "work", "home"])
                Directory.CreateDirectory(Path.Combine(root, directory));
            var check = await ToolProcess.RunAsync(
                new ToolCommand("/bin/bash", "-c", client.Requires) { Environment = BareEnvironment(root) },
                cancellationToken
            );
            if (check.ExitCode != 0)
                TestRequirement.Missing($"The {client.Name} client is not installed. Requires: {client.Package}.");
            return new ClientRun(
                client,
                await ClientEndpoint.StartAsync(root, client.OverTls, cancellationToken),
                root
            );
        }
        catch
        {
            Directory.Delete(root, recursive: true);
            throw;
        }
    }

    /// <summary>Runs a step. A failure names the step and shows the client and server output.</summary>
    public async Task<ToolResult> RunAsync(ClientStep step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var command = new ToolCommand(
            "/bin/bash",
            "-c",
            $". \"$SCRIPTS/prelude.sh\"\n{_client.Prelude}\n{step.Script}",
            step.Name
        )
        {
            WorkingDirectory = Work,
            Environment = _environment,
            Timeout = timeout,
        };
        var seen = _endpoint.Server?.Log.Lines.Count ?? 0;
        try
        {
            return await ToolProcess.RunSuccessfullyAsync(command, cancellationToken);
        }
        catch (ToolFailedException failure)
        {
            var log = _endpoint.Server is { } server
                ? string.Join('\n', server.Log.Lines.Skip(seen).TakeLast(40))
                : "(not our server)";
            throw new ToolFailedException(
                $"Step failed: {step}\n{failure.Message}\n--- the server's log since the step began\n{log}"
            );
        }
    }

    /// <summary>Returns the access log lines that report an internal error. Status 501 does not count as one.</summary>
    public IReadOnlyList<string> ServerErrors() =>
        [
            .. (_endpoint.Server?.Log.Lines ?? []).Where(line =>
                line.Contains(" status=5", StringComparison.Ordinal)
                && !line.Contains(" status=501", StringComparison.Ordinal)
            ),
        ];

    /// <summary>Gives later steps a new write key for the bucket, and its folder as <c>PREFIX</c>.</summary>
    public async Task UseBucketKeyAsync(string prefix)
    {
        Assert.SkipWhen(_endpoint.Server is null, "Cannot create a key on the external server.");
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        string[] create = ["bucket", "create", _environment["BUCKET"], "--key", "write", "--json"];
        string[] limit = prefix.Length == 0 ? [] : ["--prefix", prefix];
        string[] line = [.. create, .. limit, "--url", _endpoint.Server!.AdminUrl!.AbsoluteUri];
        (await CommandLineApp.RunAsync(line, new Dictionary<string, string>(), output, errors)).ShouldBe(
            0,
            errors.ToString()
        );

        var key = JsonNode.Parse(output.ToString())!;
        Set("AWS_ACCESS_KEY_ID", (string)key["access_key"]!);
        Set("AWS_SECRET_ACCESS_KEY", (string)key["secret_key"]!);
        Set("PREFIX", prefix);
    }

    /// <summary>Adds a variable that later steps see.</summary>
    public void Set(string name, string value) => _environment[name] = value;

    public async ValueTask DisposeAsync()
    {
        await _endpoint.DisposeAsync();
        Directory.Delete(_root, recursive: true);
    }

    private static Dictionary<string, string> BareEnvironment(string root) =>
        new()
        {
            // Prefer the system's programs to those of a developer's version manager.
            ["PATH"] = Environment.GetEnvironmentVariable("PATH") is { Length: > 0 } path
                ? $"{Directories}:{path}"
                : Directories,
            ["HOME"] = Path.Combine(root, "home"),
            ["TMPDIR"] = Path.Combine(root, "work"),
            ["LANG"] = "C.UTF-8",
            ["LC_ALL"] = "C.UTF-8",
            ["TZ"] = "UTC",
            ["NO_PROXY"] = "127.0.0.1,localhost",
            ["SCRIPTS"] = Path.Combine(RepositoryPaths.Root, "BleepStore.Tests", "EndToEnd", "Clients", "scripts"),
            ["JS"] = Path.Combine(RepositoryPaths.Root, "BleepStore.Tests", "EndToEnd", "Clients", "js"),
        };

    private Dictionary<string, string> CreateEnvironment()
    {
        var environment = BareEnvironment(_root);
        environment["ENDPOINT"] = _endpoint.Url.GetLeftPart(UriPartial.Authority);
        environment["HOST"] = _endpoint.Url.Authority;
        var run = Interlocked.Increment(ref _runs);
        environment["BUCKET"] = string.Create(
            CultureInfo.InvariantCulture,
            $"client-{_client.Name}-{Environment.ProcessId}-{run}"
        );
        environment["TREE"] = Tree;
        environment["BIG"] = Path.Combine(Tree, TestTree.BigFileName);
        environment["AWS_ACCESS_KEY_ID"] = _endpoint.AccessKey;
        environment["AWS_SECRET_ACCESS_KEY"] = _endpoint.SecretKey;
        environment["AWS_DEFAULT_REGION"] = ServerProcess.Region;
        environment["AWS_REGION"] = ServerProcess.Region;
        environment["AWS_CONFIG_FILE"] = Path.Combine(_root, "home", "aws-config");
        environment["AWS_SHARED_CREDENTIALS_FILE"] = Path.Combine(_root, "home", "aws-credentials");
        environment["AWS_EC2_METADATA_DISABLED"] = "true";
        // An incorrect response must fail the step instead of being retried.
        environment["AWS_MAX_ATTEMPTS"] = "1";
        environment["AWS_PAGER"] = "";
        if (_endpoint.Certificate is { } certificate)
        {
            environment["AWS_CA_BUNDLE"] = certificate;
            environment["NODE_EXTRA_CA_CERTS"] = certificate;
        }

        return environment;
    }
}
