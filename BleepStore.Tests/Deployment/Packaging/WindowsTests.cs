using System.Globalization;
using Amazon.S3;
using BleepStore.Aspire.Client;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Storage.Gateways.ProcessClient;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>
/// Runs the Windows build under Wine, which enforces the Windows rules for sharing, renaming and deleting open files. Wine 8 cannot accept
/// TLS connections or import a PEM key, so <c>server.tls</c>, client certificates and clusters are not covered.
/// </summary>
[Part(Parts.Packages)]
public sealed class WindowsTests(WinePrefix wine) : IClassFixture<WinePrefix>, IDisposable
{
    private const int Packed = 200_000;
    private const int Large = 3_000_000;

    private readonly TemporaryDirectory _directory = new();
    private readonly int _adminPort = TestPorts.Allocate();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("sqlite")]
    [InlineData("local")]
    public async Task Deleted_objects_free_their_space_and_the_rest_survive_a_kill(string engine)
    {
        Configure($"metadata: {{engine: {engine}}}");
        await using var server = await wine.StartServerAsync(_directory.Path);
        using (var client = Connect(server))
        {
            await client.PutBucketAsync(Bucket, Token);
            await PutAsync(client, @"CON/a:b\c?.", Large);
            for (var number = 0; number < 40; number++)
                await PutAsync(client, Key(number), Packed + number);
            await DeletePackedAsync(server, _directory.Join("data", "objects"), Enumerable.Range(5, 35).Select(Key));
        }

        await server.KillAsync(Token);
        await server.RestartAsync(Token);
        using var again = Connect(server);
        await TestTimeout.UntilAsync(async () =>
        {
            // Reading keeps the pack open while it is compacted.
            await ShouldHaveAsync(again, Key(0), Packed);
            return Directory
                    .GetFiles(_directory.Join("data", "objects", "packs"), "*.pack")
                    .Sum(path => new FileInfo(path).Length)
                < 11 * Packed;
        });
        for (var number = 0; number < 5; number++)
            await ShouldHaveAsync(again, Key(number), Packed + number);
        await ShouldHaveAsync(again, @"CON/a:b\c?.", Large);

        await StopAsync(server);
        await RunAsync("check", "--deep");
    }

    [Fact]
    public async Task The_local_engine_compacts_its_journal_while_it_runs()
    {
        Configure("metadata: {engine: local}", "storage: {inline_threshold: 32KiB}");
        await using var server = await wine.StartServerAsync(_directory.Path);
        using var client = Connect(server);
        await client.PutBucketAsync(Bucket, Token);
        var (journal, before) = (new FileInfo(_directory.Join("data", "metadata", "metadata.jsonl")), 0L);
        while (journal.Length > before)
        {
            before = journal.Length;
            before.ShouldBeLessThan(70 << 20, "the journal is compacted at 64 MiB");
            await Task.WhenAll(Enumerable.Range(0, 32).Select(number => PutAsync(client, Key(number), 32_000)));
            journal.Refresh();
        }

        (before >> 20).ShouldBeGreaterThan(55);
        await PutAsync(client, "after", 100);

        await server.KillAsync(Token);
        await server.RestartAsync(Token);
        using var again = Connect(server);
        await ShouldHaveAsync(again, "after", 100);
        await ShouldHaveAsync(again, Key(15), 32_000);
        await StopAsync(server);
    }

    [Fact]
    public async Task A_backup_of_a_running_server_is_restored()
    {
        Configure();
        await using var server = await wine.StartServerAsync(_directory.Path);
        using (var client = Connect(server))
        {
            await RunAsync("bucket", "create", Bucket, "--url", server.S3Url.ToString());
            await WriteObjectsAsync(client);
            await RunAsync("backup", @"back ups\ünï", "--with-root-key");
        }

        await StopAsync(server);
        await RunAsync("meta", "export", "export.json");
        Directory.Delete(_directory.Join("data"), recursive: true);
        await RunAsync("restore", @"back ups\ünï");
        (await RunAsync("backup", "verify", @"back ups\ünï")).ShouldNotBeEmpty();
        await server.RestartAsync(Token);
        await ShouldHaveObjectsAsync(server);
        await StopAsync(server);
    }

    [Fact]
    public async Task A_pool_rebuilds_a_replaced_disk_and_restores_its_metadata()
    {
        string[] disks = [.. "abc".Select(name => Directory.CreateDirectory(_directory.Join($"disk-{name}")).FullName)];
        Directory.CreateDirectory(Path.Join(disks[0], "System Volume Information"));
        Configure($"storage: {{disks: [{string.Join(", ", disks.Select(disk => $"'{Wine.ToWindows(disk)}'"))}]}}");
        await using var server = await wine.StartServerAsync(_directory.Path);
        using (var client = Connect(server))
        {
            await client.PutBucketAsync(Bucket, Token);
            await WriteObjectsAsync(client);
            await PutAsync(client, "deleted", 20_000);
            await DeletePackedAsync(server, disks[0], ["deleted"]);
        }

        ShouldHaveNoFileErrors(server.Log.ToString());
        await server.KillAsync(Token);
        Directory.Delete(disks[1], recursive: true);
        Directory.CreateDirectory(disks[1]);
        await server.RestartAsync(Token);
        await ShouldHaveObjectsAsync(server);
        await RunAsync("disk", "replace", Wine.ToWindows(disks[1]), "--wait", "--timeout", "90s");
        await StopAsync(server, checksLog: false);

        Directory.Delete(_directory.Join("data"), recursive: true);
        await RunAsync("disk", "restore-metadata");
        await server.RestartAsync(Token);
        await ShouldHaveObjectsAsync(server);
        await StopAsync(server, checksLog: false);
        await RunAsync("check", "--deep");
    }

    [Fact]
    public async Task A_command_connects_with_TLS_and_rejects_an_unknown_certificate()
    {
        var (certificate, key) = SelfSignedCertificate.Create(_directory.Path, TimeProvider.System);
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.tls.cert", certificate).Set("server.tls.key", key)
        );
        string[] create = ["bucket", "create", Bucket, "--url", server.Endpoint.ToString()];

        (await wine.RunAsync(_directory.Path, [wine.Executable, .. create])).ExitCode.ShouldNotBe(0);
        await File.WriteAllTextAsync(
            _directory.Join("bleepstore.yaml"),
            "server: {tls: {cert: server.crt, key: server.key}}",
            Token
        );
        await RunAsync(create);
    }

    [Fact]
    public async Task The_service_uses_the_directory_of_its_configuration_and_stops_gracefully()
    {
        var port = TestPorts.Allocate();
        await File.WriteAllTextAsync(
            _directory.Join("bleepstore.yaml"),
            Invariant($"server: {{port: {port}, admin_port: {_adminPort}}}"),
            Token
        );
        await CreateServiceAsync("bleepstore");

        await ControlAsync("start", "bleepstore");
        await WaitForServiceAsync("bleepstore", "RUNNING");
        await TestTimeout.UntilAsync(() => ReadServiceLog().Contains("is serving S3", StringComparison.Ordinal));
        using var client = new EndpointS3Client(
            ServerProcess.AccessKey,
            ServerProcess.SecretKey,
            new EndpointS3Config(new Uri(Invariant($"http://127.0.0.1:{port}")), ServerProcess.Region)
        );
        await RunAsync("bucket", "create", Bucket);
        await PutAsync(client, "key", Packed);
        await ControlAsync("stop", "bleepstore");
        await WaitForServiceAsync("bleepstore", "STOPPED");

        ReadServiceLog().ShouldContain("Stopped the server");
        ShouldHaveNoFileErrors(ReadServiceLog());
        File.Exists(_directory.Join("data", "metadata.db")).ShouldBeTrue();
        await RunAsync("check");
        await ControlAsync("delete", "bleepstore");
    }

    [Fact]
    public async Task A_service_with_an_invalid_configuration_logs_the_reason()
    {
        await File.WriteAllTextAsync(_directory.Join("bleepstore.yaml"), "server: {port: ünï}", Token);
        await CreateServiceAsync("invalid");

        await wine.RunAsync(_directory.Path, "sc.exe", "start", "invalid");

        await TestTimeout.UntilAsync(() =>
            ReadServiceLog().Contains("the service ended with exit code 2", StringComparison.Ordinal)
        );
        ReadServiceLog().ShouldContain("server.port = ünï");
        (await wine.RunAsync(_directory.Path, wine.Executable, "config", "check")).StandardError.ShouldContain(
            "server.port = ünï"
        );
    }

    private static string Key(int number) => Invariant($"key-{number}");

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static async Task WriteObjectsAsync(AmazonS3Client client)
    {
        foreach (var length in (int[])[100, Packed, Large])
            await PutAsync(client, Key(length), length);
    }

    private static async Task ShouldHaveObjectsAsync(ServerProcess server)
    {
        using var client = Connect(server);
        foreach (var length in (int[])[100, Packed, Large])
            await ShouldHaveAsync(client, Key(length), length);
    }

    /// <summary>Deletes objects, and waits until the server has marked one as deleted in the pack that it is still appending to.</summary>
    private static async Task DeletePackedAsync(ServerProcess server, string disk, IEnumerable<string> keys)
    {
        using var client = Connect(server);
        var pack = Directory.GetFiles(Path.Join(disk, "packs"), "*.pack").ShouldHaveSingleItem();
        var before = await File.ReadAllBytesAsync(pack, Token);
        foreach (var key in keys)
            await client.DeleteObjectAsync(Bucket, key, Token);
        await TestTimeout.UntilAsync(() =>
        {
            ShouldHaveNoFileErrors(server.Log.ToString());
            return !File.ReadAllBytes(pack).AsSpan().SequenceEqual(before);
        });
    }

    private static void ShouldHaveNoFileErrors(string log) =>
        log.Split('\n')
            .ShouldNotContain(line =>
                line.Contains("Exception", StringComparison.Ordinal)
                || line.Contains(" fail: ", StringComparison.Ordinal)
            );

    /// <summary>Stops the server with SIGINT, which Wine delivers as Ctrl-C.</summary>
    private static async Task StopAsync(ServerProcess server, bool checksLog = true)
    {
        ProcessSignal.Send(server.Id, ProcessSignal.Interrupt);
        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(0, server.Log.Tail(30));
        server.Log.Tail(5).ShouldContain("Stopped the server");
        if (checksLog)
            ShouldHaveNoFileErrors(server.Log.ToString());
    }

    private void Configure(params string[] lines) =>
        File.WriteAllLines(
            _directory.Join("bleepstore.yaml"),
            [Invariant($"server: {{admin_port: {_adminPort}}}"), "logging: {access_log: false}", .. lines]
        );

    private Task<string> RunAsync(params string[] arguments) => wine.RunCommandAsync(_directory.Path, arguments);

    private Task<string> CreateServiceAsync(string name) =>
        ControlAsync(
            "create",
            name,
            "binPath=",
            $"{Wine.ToWindows(wine.Executable)} --config {Wine.ToWindows(_directory.Join("bleepstore.yaml"))}"
        );

    private async Task<string> ControlAsync(params string[] arguments)
    {
        var result = await wine.RunAsync(_directory.Path, ["sc.exe", .. arguments]);
        result.ExitCode.ShouldBe(0, result.Describe() + ReadServiceLog());
        return result.StandardOutput;
    }

    private Task WaitForServiceAsync(string name, string state) =>
        TestTimeout.UntilAsync(
            async () => (await ControlAsync("query", name)).Contains(state, StringComparison.Ordinal),
            $"service state {state}"
        );

    private string ReadServiceLog() =>
        _directory.Join("logs", "bleepstore.log") is var path && File.Exists(path) ? File.ReadAllText(path) : "";
}
