using System.Globalization;
using System.Text.Json.Nodes;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Background;
using BleepStore.Storage;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>A durable store that a test starts, stops, and copies as an operator would. Deletion delays are off, so only ownership protects data.</summary>
internal sealed class TestDeployment(string home) : IAsyncDisposable
{
    public const string Bucket = "files";

    /// <summary>A node waits forever for a peer that has failed to start.</summary>
    public static readonly TimeSpan StartTimeout = 3 * TestTimeout.Limit;

    private TestServer? _server;

    public string Home => home;

    public string Database => Path.Join(home, "metadata.db");

    public string Objects => Path.Join(home, "objects");

    public TestServer Server => _server ?? throw new InvalidOperationException("The server is stopped.");

    public Dictionary<string, string> Settings { get; init; } =
        new()
        {
            ["server.buckets.0"] = Bucket,
            ["storage.orphan_quarantine"] = "0",
            ["storage.delete_grace_period"] = "0",
        };

    /// <summary>Environment variables for the server.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>Environment variables for the commands.</summary>
    public Dictionary<string, string> CommandVariables { get; } = [];

    /// <summary>The clock of the server and of the commands.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Receives what a command prints. The command waits until it returns.</summary>
    public Action<string>? OnOutput { get; init; }

    public bool IsRunning => _server is not null;

    /// <summary>Adjusts the options at each start.</summary>
    public Action<TestServerOptions>? Configure { get; set; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static void CopyDirectory(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (
            var file in Directory
                .GetFiles(from)
                .Where(file => !Path.GetFileName(file).Contains("reserve", StringComparison.Ordinal))
        )
        {
            File.Copy(file, Path.Join(to, Path.GetFileName(file)));
        }

        foreach (var directory in Directory.GetDirectories(from))
        {
            CopyDirectory(directory, Path.Join(to, Path.GetFileName(directory)));
        }
    }

    public TestDeployment At(string otherHome) => new(otherHome) { Settings = new(Settings) };

    public async Task UseProviderAsync(TestServer provider)
    {
        await provider.Client.PutBucketAsync("blobs", Token);
        Settings["storage.backend"] = "aws";
        Settings["storage.aws.bucket"] = "blobs";
        Settings["storage.aws.endpoint_url"] = provider.Endpoint.ToString();
        Settings["storage.aws.access_key_id"] = provider.AccessKey;
        Settings["storage.aws.secret_access_key"] = provider.SecretKey;
    }

    public async Task StartAsync()
    {
        await StopAsync();
        TestLog? log = null;
        var starting = TestServer.StartAsync(options =>
        {
            options.DataDirectory = home;
            options.Time = Time;
            foreach (var (name, value) in Variables)
            {
                options.Variables[name] = value;
            }

            foreach (var (key, value) in Settings)
            {
                options.Set(key, value);
            }

            Configure?.Invoke(options);
            log = options.Log;
        });
        try
        {
            _server = await starting.WaitAsync(StartTimeout, CancellationToken.None);
        }
        catch (TimeoutException e) when (!starting.IsCompleted)
        {
            throw new TimeoutException(
                $"The server in {home} did not start:\n{string.Join('\n', log!.Lines.TakeLast(30))}",
                e
            );
        }
    }

    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    /// <summary>Copies the database while the server runs, so the copy knows the current boot.</summary>
    public void CopyDatabase(string path)
    {
        using var database = SqliteDatabase.OpenReadOnly(Database, TestTimeout.Limit);
        database.Execute($"PRAGMA query_only=0; VACUUM INTO '{path}'");
    }

    /// <summary>Stops the server and exchanges its database with the one at <paramref name="path"/>.</summary>
    public async Task SwapDatabaseAsync(string path)
    {
        await StopAsync();
        File.Move(Database, path + ".swap");
        File.Move(path, Database);
        File.Move(path + ".swap", path);
    }

    public async Task PutAsync(string key, byte[] body)
    {
        using var content = new MemoryStream(body);
        await Server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                InputStream = content,
            },
            Token
        );
    }

    public Task DeleteAsync(string key) => Server.Client.DeleteObjectAsync(Bucket, key, Token);

    public async Task ShouldHaveAsync(string key, byte[] body)
    {
        using var response = await Server.Client.GetObjectAsync(Bucket, key, Token);
        using var content = new MemoryStream();
        await response.ResponseStream.CopyToAsync(content, Token);
        content.ToArray().AsSpan().SequenceEqual(body).ShouldBeTrue($"{key} has the wrong content");
    }

    public async Task<string> GetHealthAsync() =>
        JsonNode.Parse(await Server.CreateHttpClient().GetStringAsync("/health", Token))!["status"]!.GetValue<string>();

    public async Task<List<BlobId>> ListBlobsAsync() =>
        await Server
            .Services.GetRequiredService<IObjectStorage>()
            .ListAsync(Token)
            .Select(blob => blob.Id)
            .Order()
            .ToListAsync(Token);

    /// <summary>Runs everything that deletes from storage to completion.</summary>
    public async Task RunMaintenanceAsync()
    {
        await Server.Services.GetRequiredService<BlobSweeper>().SweepAsync(Token);
        await Background.GarbageFixture.RunAsync(Server.Services.GetRequiredService<GarbageCollector>());
    }

    public async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        var environment = Settings.ToDictionary(
            setting => "BLEEPSTORE__" + setting.Key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant(),
            setting => setting.Value
        );
        environment.TryAdd("BLEEPSTORE__METADATA__SQLITE__PATH", Database);
        environment.TryAdd("BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR", Objects);
        environment["BLEEPSTORE__SERVER__ADMIN_PORT"] = _server is null ? "off" : $"{_server.AdminEndpoint!.Port}";
        foreach (var (name, value) in CommandVariables)
        {
            environment[name] = value;
        }

        await using var output = new ObservedWriter(OnOutput);
        return (await CommandLineApp.RunAsync(arguments, environment, output, output, time: Time), output.ToString());
    }

    public async Task<string> RunSuccessfullyAsync(params string[] arguments)
    {
        var (exitCode, output) = await RunAsync(arguments);
        exitCode.ShouldBe(ExitCodes.Success, output);
        return output;
    }

    private sealed class ObservedWriter(Action<string>? observe) : StringWriter(CultureInfo.InvariantCulture)
    {
        public override void Write(string? value)
        {
            base.Write(value);
            observe?.Invoke(value ?? "");
        }

        public override async Task WriteAsync(
            ReadOnlyMemory<char> buffer,
            CancellationToken cancellationToken = default
        )
        {
            await base.WriteAsync(buffer, cancellationToken);
            observe?.Invoke(buffer.ToString());
        }
    }
}
