using System.Net;
using System.Net.Sockets;
using System.Text;
using BleepStore.Admin.Local;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Connection;
using BleepStore.Configuration.Sources;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cli;

/// <summary>Commands find their server through its runtime file, and never another one.</summary>
public sealed class LocalCommandTests : IDisposable
{
    private const string AdminToken = "the-admin-token-0123456789";

    private readonly TemporaryDirectory _home = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Runtime => _home.Join("run");

    private Dictionary<string, string> Variables => new() { [EnvironmentSettings.RuntimeDirectoryVariable] = Runtime };

    public void Dispose() => _home.Dispose();

    [Fact]
    [Part(Parts.Slow)]
    public async Task Commands_reach_the_server_whatever_happens_to_its_configuration()
    {
        var (certificate, key) = SelfSignedCertificate.Create(_home.Path, TimeProvider.System);
        await using var server = await StartAsync("a", options =>
            options.Set("server.tls.cert", certificate).Set("server.tls.key", key)
        );
        File.Delete(certificate);
        Copy("a", "moved");
        string[] edits =
        [
            "server: [",
            "auth: {secret_key: '${ONLY_THE_SERVICE_HAS_IT}'}",
            $"data: {_home.Join("moved")}\nserver: {{port: 0, admin_port: 0, admin_token: another-token-0123456789, region: other}}",
        ];
        foreach (var (index, edit) in edits.Index())
        {
            await File.WriteAllTextAsync(FileOf("a"), edit, Token);
            await ShouldReachAsync($"bucket{index}");
        }

        File.Delete(FileOf("a"));
        await ShouldReachAsync("gone");
        await server.Log.WaitForAsync("local command");

        async Task ShouldReachAsync(string name)
        {
            // A server whose test write takes two seconds is unhealthy for that moment. A server that is not found stays so.
            await TestTimeout.UntilAsync(async () => (await RunAsync($"health --config {FileOf("a")}")).ExitCode == 0);
            string[] commands =
            [
                $"user create {name}",
                $"bucket create {name} --key write",
                $"bucket public add {name}/shared",
                "check --deep",
                $"backup {_home.Join("backups")}",
            ];
            foreach (var command in commands)
            {
                var (exitCode, output) = await RunAsync($"{command} --config {FileOf("a")}");
                exitCode.ShouldBe(0, $"{command}: {output}");
            }
        }
    }

    [Fact]
    public async Task The_file_is_private_holds_no_configured_secret_and_ends_with_the_server()
    {
        await using (var server = await StartAsync("a"))
        {
            var path = Directory.GetFiles(Runtime).ShouldHaveSingleItem();
            var text = DurableFile.ReadText(path);
            text.ShouldNotContain(AdminToken);
            text.ShouldNotContain(server.SecretKey);
            if (!OperatingSystem.IsWindows())
            {
                File.GetUnixFileMode(path).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
                File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherWrite);
                RuntimeFiles.List(Variables).ShouldBeEmpty();
            }
        }

        Directory.GetFiles(Runtime).ShouldBeEmpty();
    }

    [Fact]
    public async Task Each_of_several_servers_is_found_by_its_file_or_its_data()
    {
        await using var first = await StartAsync("a");
        await using var second = await StartAsync("b");
        await File.WriteAllTextAsync(FileOf("b"), "server: [", Token);

        (await RunAsync($"user create ann --config {FileOf("a")}")).ExitCode.ShouldBe(0);
        (await RunAsync($"user create bob --config {FileOf("b")}")).ExitCode.ShouldBe(0);

        var users = (await RunAsync($"user list --data {_home.Join("a")}")).Output;
        users.ShouldContain("ann");
        users.ShouldNotContain("bob");
        (await RunAsync($"user list --data {_home.Join("b")} --config {FileOf("b")}")).Output.ShouldContain("bob");
    }

    [Fact]
    public async Task A_copy_never_leads_to_the_original()
    {
        await using var server = await StartAsync("a");
        Copy("a", "copy");
        await ConfigureAsync("copy", server);

        foreach (
            var selection in new[]
            {
                $"--config {FileOf("copy")}",
                $"--config {FileOf("a")} --data {_home.Join("copy")}",
            }
        )
        {
            foreach (var command in new[] { "user create ann", "bucket create photos", "health", "check --online" })
            {
                var (exitCode, output) = await RunAsync($"{command} {selection}");
                exitCode.ShouldBe(ExitCodes.Usage, output);
                output.ShouldContain("may be a copy");
            }

            (await RunAsync($"check {selection}")).Output.ShouldNotContain("running server at");
        }
    }

    [Fact]
    public async Task Explicit_credentials_and_addresses_win()
    {
        await using var server = await StartAsync("a");
        await File.WriteAllTextAsync(FileOf("a"), "server: [", Token);
        var list = $"user list --config {FileOf("a")}";

        (await RunAsync(list, ("BLEEPSTORE__SERVER__ADMIN_TOKEN", AdminToken))).ExitCode.ShouldBe(0);
        (await RunAsync(list, ("BLEEPSTORE__SERVER__ADMIN_TOKEN", "a-wrong-token-0123456789"))).Output.ShouldContain(
            "403"
        );
        var wrongKey = ("BLEEPSTORE__AUTH__SECRET_KEY", "a-wrong-secret");
        (await RunAsync($"bucket list --config {FileOf("a")}", wrongKey)).Output.ShouldContain("403");
        (await RunAsync(list, ("BLEEPSTORE__SERVER__ADMIN_PORT", "1"))).ExitCode.ShouldBe(ExitCodes.Usage);

        await File.WriteAllTextAsync(FileOf("a"), "server: {admin_token: a-wrong-token-0123456789}", Token);
        (await RunAsync(list)).ExitCode.ShouldBe(0);
        (await RunAsync($"{list} --url {server.AdminEndpoint}")).Output.ShouldContain("403");
    }

    [Fact]
    public async Task The_local_signing_secret_grants_nothing_without_a_sign_in()
    {
        await using var server = await StartAsync("a");
        var secret = ("BLEEPSTORE__AUTH__SECRET_KEY", LocalCommandFeature.SigningSecret);

        (await RunAsync($"bucket list --config {FileOf("a")}", secret)).Output.ShouldContain("403");
        (await RunAsync($"user list --config {FileOf("a")}", secret)).Output.ShouldContain("403");
    }

    [Theory]
    [InlineData(0, "", true)]
    [InlineData(1, "", false)]
    [InlineData(0, "X-Forwarded-For: 127.0.0.1\r\n", false)]
    public async Task A_sign_in_counts_only_on_its_own_direct_connection(int portOffset, string header, bool isAccepted)
    {
        await using var server = await StartAsync("a", options => options.Set("server.trusted_proxies.0", "127.0.0.1"));
        var record = RuntimeFiles.List(Variables).ShouldHaveSingleItem().Record;
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.AdminEndpoint!.Port, Token);
        var own = (IPEndPoint)client.Client.LocalEndPoint!;

        // A proxy's connection has another port than the command's.
        var proof = record.ProveCommand(
            new(own.Address, own.Port ^ portOffset),
            (IPEndPoint)client.Client.RemoteEndPoint!
        );
        var requests =
            $"HEAD /healthz HTTP/1.1\r\nHost: a\r\n{header}{RuntimeRecord.Header}: {RuntimeRecord.SignInVerb} {proof}\r\n\r\n"
            + "GET /admin/users HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(requests), Token);
        using var reader = new StreamReader(client.GetStream());

        var responses = await reader.ReadToEndAsync(Token);
        responses.ShouldContain(isAccepted ? "\"users\"" : "Unauthorized");
    }

    [Fact]
    public async Task A_deleted_runtime_file_is_written_again_until_the_server_stops()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows cannot delete the open runtime file.");
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using (await StartAsync("a", options => options.Time = time))
        {
            await File.WriteAllTextAsync(FileOf("a"), "server: [", Token);
            File.Delete(RuntimeFiles.List(Variables).ShouldHaveSingleItem().Path);

            time.Advance(TimeSpan.FromSeconds(5));

            var (exitCode, output) = await RunAsync($"user list --config {FileOf("a")}");
            exitCode.ShouldBe(0, output);
        }

        time.Advance(TimeSpan.FromSeconds(5));
        RuntimeFiles.List(Variables).ShouldBeEmpty();
    }

    [Fact]
    public async Task Another_process_on_the_port_of_a_killed_server_receives_only_a_nonce()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        RuntimeRecord record;
        await using (await StartAsync("a"))
        {
            record = RuntimeFiles.List(Variables).ShouldHaveSingleItem().Record with { AdminPort = port };
        }

        await using var stale = RuntimeFiles.Create(Runtime, record);
        await File.WriteAllTextAsync(FileOf("a"), $"server: {{admin_port: {port}, admin_token: {AdminToken}}}", Token);

        var command = RunAsync($"user list --config {FileOf("a")}");
        using var peer = await listener.AcceptTcpClientAsync(Token);
        await peer.GetStream()
            .WriteAsync("HTTP/1.1 204 No Content\r\nx-bleepstore-local: 00\r\n\r\n"u8.ToArray(), Token);
        using var reader = new StreamReader(peer.GetStream());

        var received = await reader.ReadToEndAsync(Token);
        received.ShouldContain(RuntimeRecord.ProveVerb);
        received.ShouldNotContain(RuntimeRecord.SignInVerb);
        received.ShouldNotContain(record.Secret);
        var (exitCode, output) = await command;
        exitCode.ShouldBe(ExitCodes.Failure);
        output.ShouldContain("no credential was sent");
        listener.Pending().ShouldBeFalse();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_wait_continues_after_a_failed_proof()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        RuntimeRecord record;
        await using (await StartAsync("a"))
        {
            record = RuntimeFiles.List(Variables).ShouldHaveSingleItem().Record with { AdminPort = port };
        }

        // Without a store path, the command does not test the store's lock, which it would hold for a moment while the next server starts.
        await using var stale = RuntimeFiles.Create(Runtime, record with { StorePath = null });

        // Between the two runtime files, the command tries the configured port. No other test's server may have that port.
        await File.WriteAllTextAsync(
            FileOf("a"),
            $"server: {{admin_port: {TestPorts.Allocate()}, admin_token: {AdminToken}}}",
            Token
        );
        var command = RunAsync($"status --wait --config {FileOf("a")}");

        // The command looks for its server once, and then again in each round.
        for (var attempt = 0; attempt < 3 && !command.IsCompleted; attempt++)
        {
            var accept = listener.AcceptTcpClientAsync(Token).AsTask();
            if (await Task.WhenAny(accept, command) == accept)
            {
                (await accept).Dispose();
            }
        }

        listener.Stop();
        await using var restarted = await StartAsync("a");
        var (exitCode, output) = await command;
        exitCode.ShouldBe(0, output);
        output.ShouldContain("waiting: The process at");
    }

    [Fact]
    public async Task A_waiting_command_follows_a_restart()
    {
        var port = TestPorts.Allocate();
        AdminClient client;
        await using (await StartAsync("a", options => options.Set("server.admin_port", $"{port}")))
        {
            var flags = new Dictionary<string, SourcedValue>();
            var target = await ServerTarget.FindAsync(FileOf("a"), flags, url: null, Variables, TextWriter.Null, Token);
            client = await target.ConnectAsync(Token);
        }

        using (client)
        {
            await using var restarted = await StartAsync("a", options => options.Set("server.admin_port", $"{port}"));
            (await client.SendAsync("GET", "/admin/users", body: null, Token)).ShouldContain("users");
        }
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("auth: {secret_key: '${ONLY_THE_SERVICE_HAS_IT:?}'}")]
    [InlineData("auth: {secret_key_file: /run/credentials/absent.service/secret}")]
    public async Task A_stopped_server_is_awaited_although_only_the_service_has_its_secrets(string configuration)
    {
        await File.WriteAllTextAsync(FileOf("a"), configuration, Token);

        var (exitCode, output) = await RunAsync($"status --config {FileOf("a")}");
        exitCode.ShouldBe(ExitCodes.Usage, output);
        output.ShouldContain(ServerTarget.NotFound);

        (exitCode, output) = await RunAsync($"status --wait --timeout 1s --config {FileOf("a")}");
        exitCode.ShouldBe(ExitCodes.Failure, output);
        output.ShouldContain("did not become safe");

        await File.WriteAllTextAsync(FileOf("a"), "server: [", Token);
        (await RunAsync($"status --wait --config {FileOf("a")}")).ExitCode.ShouldBe(ExitCodes.Usage);
    }

    [Fact]
    public async Task The_error_page_of_a_proxy_is_not_printed()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var proxy = builder.Build();
        proxy.Run(context =>
        {
            context.Response.StatusCode = StatusCodes.Status502BadGateway;
            context.Response.ContentType = "text/html";
            return context.Response.WriteAsync("<html>Bad Gateway</html>", Token);
        });
        await proxy.StartAsync(Token);

        var (exitCode, output) = await RunAsync($"status --url {proxy.Urls.Single()}");

        exitCode.ShouldBe(ExitCodes.Failure, output);
        output.ShouldContain("(502)");
        output.ShouldNotContain("<html>");
    }

    [Fact]
    public async Task A_server_without_a_writable_directory_says_so_and_is_reached_through_its_configuration()
    {
        await File.WriteAllTextAsync(Runtime, "not a directory", Token);
        await using var server = await StartAsync("a");

        await server.Log.WaitForAsync("Failed to write a runtime file");
        (await RunAsync($"user list --config {FileOf("a")}")).ExitCode.ShouldBe(0);
        var (exitCode, output) = await RunAsync($"check --config {FileOf("a")}");
        exitCode.ShouldBe(0, output);
        output.ShouldContain("using the running server");
    }

    private string FileOf(string name) => _home.Join(name + ".yaml");

    private void Copy(string from, string to)
    {
        Directory.CreateDirectory(_home.Join(to, "objects"));
        File.Copy(_home.Join(from, "metadata.db"), _home.Join(to, "metadata.db"));
    }

    private Task ConfigureAsync(string name, TestServer server) =>
        File.WriteAllTextAsync(
            FileOf(name),
            $"data: {_home.Join(name)}\nserver: {{port: {server.Endpoint.Port}, admin_port: {server.AdminEndpoint!.Port}, admin_token: {AdminToken}}}",
            Token
        );

    private async Task<TestServer> StartAsync(string name, Action<TestServerOptions>? configure = null)
    {
        if (!File.Exists(FileOf(name)))
        {
            await File.WriteAllTextAsync(FileOf(name), $"server: {{admin_token: {AdminToken}}}", Token);
        }

        var server = await TestServer.StartAsync(options =>
        {
            options.DataDirectory = Directory.CreateDirectory(_home.Join(name)).FullName;
            options.ConfigFile = FileOf(name);
            configure?.Invoke(options);
        });
        var flags = new Dictionary<string, SourcedValue>();
        server
            .Services.GetRequiredService<LocalAccess>()
            .Publish(server.Endpoint.Port, server.AdminEndpoint!.Port, flags, Variables);
        await ConfigureAsync(name, server);
        return server;
    }

    private async Task<(int ExitCode, string Output)> RunAsync(
        string line,
        params (string Name, string Value)[] variables
    )
    {
        var environment = Variables;
        Array.ForEach(variables, variable => environment[variable.Name] = variable.Value);
        await using var output = new StringWriter();
        return (await CommandLineApp.RunAsync(line.Split(' '), environment, output, output), output.ToString());
    }
}
