using System.Globalization;
using BleepStore.Metadata.Sqlite;
using BleepStore.Tests.Admin.Disks;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster;

/// <summary>Tests a server that may not read its disks. They look lost, but the remedy for lost disks would give up their data.</summary>
[Part(Parts.Processes)]
public sealed class UnreadableDiskTests
{
    // Root may read everything, and the server does not check its permissions. As in many containers, this user has no name.
    private static readonly string[] Unprivileged = Environment.IsPrivilegedProcess
        ? ["setpriv", "--reuid=61234", "--regid=61234", "--clear-groups"]
        : [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_node_reports_the_permissions_instead_of_advising_to_delete_its_disk_list()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server checks permissions only on Linux.");
        TestRequirement.Program("setpriv", "util-linux");
        ThreeNodeCluster.RequireEtcd();
        using var home = new TemporaryDirectory();
        await RunAsync("chmod", "777", home.Path);
        string[] disks = [home.Join("a"), home.Join("b")];
        var options = new ServerProcessOptions
        {
            DataDirectory = home.Path,
            Launcher = Unprivileged,
            Executable = await FindUsableServerAsync(home.Join("server")),
            Environment = SettingsOf(home, disks),
        };
        await using var server = await ServerProcess.StartAsync(options, Token);
        await server.StopAsync(Token);

        await RunAsync("chmod", ["000", .. disks]);
        try
        {
            server.Relaunch();
            (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        }
        finally
        {
            await RunAsync("chmod", ["700", .. disks]);
        }

        var errors = string.Join('\n', server.Log.StandardError);
        errors.ShouldNotContain("permanently lost", customMessage: errors);
        errors.ShouldContain("Permission denied: " + home.Path, customMessage: errors);
        errors.ShouldMatch(@"this process runs as \w");
    }

    [Theory]
    [InlineData("000")]
    [InlineData("555")]
    public async Task A_blob_directory_that_the_server_may_not_use_fails_the_start(string mode)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server checks permissions only on Linux.");
        TestRequirement.Program("setpriv", "util-linux");
        using var home = new TemporaryDirectory();
        await RunAsync("chmod", "777", home.Path);
        var options = new ServerProcessOptions
        {
            DataDirectory = home.Path,
            Launcher = Unprivileged,
            Executable = await FindUsableServerAsync(home.Join("server")),
            Environment = new Dictionary<string, string?> { ["HOME"] = home.Path },
        };
        await using var server = await ServerProcess.StartAsync(options, Token);
        await server.StopAsync(Token);
        var directory = Path.Join(home.Path, "objects", "fc");
        await RunAsync("mkdir", "-m", mode, directory);

        try
        {
            server.Relaunch();
            (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        }
        finally
        {
            await RunAsync("chmod", "700", directory);
        }

        string.Join('\n', server.Log.StandardError).ShouldContain("cannot read and write " + directory);
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("objects/owner.json")]
    [InlineData("objects/packs")]
    public async Task The_restart_check_predicts_that_a_file_without_permissions_fails_the_start(string name)
    {
        const string AdminToken = "the-admin-token-of-this-test";
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server checks permissions only on Linux.");
        TestRequirement.Program("setpriv", "util-linux");
        using var home = new TemporaryDirectory();
        await RunAsync("chmod", "777", home.Path);
        var options = new ServerProcessOptions
        {
            DataDirectory = home.Path,
            Launcher = Unprivileged,
            Executable = await FindUsableServerAsync(home.Join("server")),
            Environment = new Dictionary<string, string?>
            {
                ["HOME"] = home.Path,
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                ["BLEEPSTORE__SERVER__ADMIN_TOKEN"] = AdminToken,
            },
        };
        await using var server = await ServerProcess.StartAsync(options, Token);
        using var admin = new HttpClient { BaseAddress = server.AdminUrl };
        admin.DefaultRequestHeaders.Authorization = new("Bearer", AdminToken);
        (await admin.GetStringAsync("/admin/restart-check", Token)).ShouldContain("\"result\": \"ok\"");

        await RunAsync("chmod", "000", home.Join(name));
        try
        {
            (await admin.GetStringAsync("/admin/restart-check", Token)).ShouldContain("\"step\": \"files\"");
            await server.StopAsync(Token);
            server.Relaunch();
            (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        }
        finally
        {
            await RunAsync("chmod", "700", home.Join(name));
        }
    }

    [Fact]
    public async Task A_new_volume_that_the_server_may_not_write_names_the_owner_that_it_needs()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server checks permissions only on Linux.");
        TestRequirement.Program("setpriv", "util-linux");
        using var home = new TemporaryDirectory();
        await RunAsync("chmod", "777", home.Path);
        var volume = home.Join("volume");
        await RunAsync("mkdir", "-m", "555", volume);
        var server = await FindUsableServerAsync(home.Join("server"));
        string[] serve = [.. Unprivileged, server, "serve", "--data", volume];
        var command = new ToolCommand(serve[0], serve[1..])
        {
            WorkingDirectory = home.Path,
            Environment = new Dictionary<string, string>
            {
                ["HOME"] = home.Path,
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                ["BLEEPSTORE__SERVER__PORT"] = "0",
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
            },
            Timeout = TestTimeout.Limit,
        };

        var result = await ToolProcess.RunAsync(command, Token);

        result.ExitCode.ShouldBe(ExitCodes.StoreUnavailable, result.Describe());
        var user = Environment.IsPrivilegedProcess ? 61234 : LinuxCalls.GetUser();
        result.StandardError.ShouldContain(string.Create(CultureInfo.InvariantCulture, $"{volume}, the owner {user}"));
    }

    [Fact]
    public async Task An_unreadable_space_reserve_does_not_fail_the_start()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server opens the reserve only on Linux.");
        TestRequirement.Program("setpriv", "util-linux");
        using var home = new TemporaryDirectory();
        await RunAsync("chmod", "777", home.Path);
        var size = new SqliteMetadataOptions { Path = home.Path }.ReserveBytes;
        await File.WriteAllBytesAsync(home.Join("reserve"), new byte[size], Token);
        await RunAsync("chmod", "000", home.Join("reserve"));
        var options = new ServerProcessOptions
        {
            DataDirectory = home.Path,
            Launcher = Unprivileged,
            Executable = await FindUsableServerAsync(home.Join("server")),
            Environment = new Dictionary<string, string?> { ["HOME"] = home.Path },
        };

        await using var server = await ServerProcess.StartAsync(options, Token);

        new FileInfo(home.Join("reserve")).Length.ShouldBe(size);
    }

    [Fact]
    public async Task Offline_commands_do_not_continue_without_a_disk_that_they_may_not_read()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The commands check permissions only on Linux.");
        TestRequirement.Program("setpriv", "util-linux");
        await using var pool = new PoolDeployment(disks: 3, "2+1");
        await pool.StartAsync();
        await pool.StopAsync(isClean: true);
        var home = Path.GetDirectoryName(pool.Data)!;
        await RunAsync("chmod", "-R", "a+rwX", home);
        var server = await FindUsableServerAsync(Path.Join(home, "server"));
        await RunAsync("chmod", "000", pool.Disks[0]);
        try
        {
            await ShouldFailAsync("check");
            await ShouldFailAsync("check", "--repair");
        }
        finally
        {
            await RunAsync("chmod", "700", pool.Disks[0]);
        }

        async Task ShouldFailAsync(params string[] arguments)
        {
            string[] line = [.. Unprivileged, server, .. arguments, "--data", pool.Data];
            var command = new ToolCommand(line[0], line[1..])
            {
                WorkingDirectory = home,
                Environment = new Dictionary<string, string>
                {
                    ["HOME"] = home,
                    ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                    ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off",
                },
                Timeout = TestTimeout.Limit,
            };
            var result = await ToolProcess.RunAsync(command, Token);
            result.ExitCode.ShouldBe(ExitCodes.StoreUnavailable, result.Describe());
        }
    }

    private static Dictionary<string, string?> SettingsOf(TemporaryDirectory home, string[] disks) =>
        new()
        {
            ["HOME"] = home.Path,
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
            ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = null,
            ["BLEEPSTORE__STORAGE__DISKS__0"] = disks[0],
            ["BLEEPSTORE__STORAGE__DISKS__1"] = disks[1],
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = "n0",
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__DATA_DIR"] = home.Join("cluster"),
            ["BLEEPSTORE__CLUSTER__PEERS__0__ID"] = "n0",
            ["BLEEPSTORE__CLUSTER__PEERS__0__ADDR"] = string.Create(
                CultureInfo.InvariantCulture,
                $"127.0.0.1:{TestPorts.Allocate(3)}"
            ),
        };

    /// <summary>Returns the server, or a copy if the repository is in a directory that other users may not enter.</summary>
    private static async Task<string> FindUsableServerAsync(string copy)
    {
        var server = RepositoryPaths.ServerExecutable;
        string[] probe = [.. Unprivileged, "sh", "-c", "if test -x \"$0\"; then echo usable; fi", server];
        var result = await ToolProcess.RunSuccessfullyAsync(new ToolCommand(probe[0], probe[1..]), Token);
        if (result.StandardOutput.Contains("usable", StringComparison.Ordinal))
        {
            return server;
        }

        await RunAsync("cp", "-RL", Path.GetDirectoryName(server)!, copy);
        await RunAsync("chmod", "-R", "a+rX", copy);
        return Path.Join(copy, Path.GetFileName(server));
    }

    private static async Task RunAsync(string program, params string[] arguments) =>
        await ToolProcess.RunSuccessfullyAsync(new ToolCommand(program, arguments), Token);
}
