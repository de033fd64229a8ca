using System.Net;
using System.Net.Sockets;
using BleepStore.Api.Hosting;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>The startup banner and the log describe the running server, and show no keys but the defaults.</summary>
public sealed class StartupReportTests : IDisposable
{
    private const string OwnSecret = "my-own-secret";

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_terminal_shows_addresses_data_and_the_default_keys()
    {
        var start = await StartAsync(hasTerminal: true, options => options.DataDirectory = _directory.Path);

        start
            .Banner.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Skip(1)
            .ShouldBe([
                $"Console  http://127.0.0.1:{start.AdminPort}   (open in a browser)",
                $"S3       http://127.0.0.1:{start.Port}   (endpoint for S3 clients)",
                $"Admin    http://127.0.0.1:{start.AdminPort}/admin",
                $"Data     {_directory.Path}",
                "Keys     access key bleepstore, secret bleepstore-secret (defaults)",
            ]);
    }

    [Fact]
    public async Task The_log_contains_the_same_information()
    {
        var start = await StartAsync(hasTerminal: false, options => options.DataDirectory = _directory.Path);

        start
            .LineWith("is serving S3")
            .ShouldEndWith(
                $"is serving S3 on http://127.0.0.1:{start.Port} (admin: http://127.0.0.1:{start.AdminPort}; "
                    + $"data: {_directory.Path}; metadata: sqlite, storage: local)"
            );
        start.LineWith("access key bleepstore, secret bleepstore-secret").ShouldStartWith("Information");
    }

    [Theory]
    [InlineData("server.admin_port", "off", false)]
    [InlineData("console.enabled", "false", true)]
    public async Task A_terminal_shows_only_what_is_enabled(string key, string value, bool hasAdminApi)
    {
        var start = await StartAsync(hasTerminal: true, options => options.Set(key, value));

        start.Banner.ShouldNotContain("Console");
        start.Banner.Contains("Admin", StringComparison.Ordinal).ShouldBe(hasAdminApi);
        start.Banner.ShouldContain("Data     memory");
    }

    [Theory]
    [InlineData(true, "server.host", "*")]
    [InlineData(true, "server.admin_host", "0.0.0.0")]
    [InlineData(false, "server.host", "0.0.0.0")]
    [InlineData(false, "server.admin_host", "*")]
    public async Task A_listener_on_all_interfaces_is_named(bool hasTerminal, string key, string host)
    {
        var start = await StartAsync(hasTerminal, options =>
            options.Set("server.admin_host", "127.0.0.1").Set(key, host).Set("auth.secret_key", OwnSecret)
        );

        var (name, port) = key == "server.host" ? ("S3", start.Port) : ("admin", start.AdminPort);
        var addresses =
            ListenAddress.Resolve(host)[0].AddressFamily == AddressFamily.InterNetworkV6
                ? $"all interfaces ([::]:{port})"
                : $"all IPv4 interfaces (0.0.0.0:{port})";
        var text = hasTerminal ? start.Banner : start.LineWith("is serving S3");
        text.ShouldContain($"The {name} port listens on {addresses}");
        text.Split("listens on").Length.ShouldBe(2);
    }

    [Fact]
    public void A_name_with_several_addresses_lists_them_all() =>
        new BoundListener(
            new Uri("http://127.0.0.1:9000"),
            [new(IPAddress.Loopback, 9000), new(IPAddress.IPv6Loopback, 9000)]
        )
            .DescribeOtherAddresses()
            .ShouldBe("127.0.0.1:9000 and [::1]:9000");

    [Theory]
    [InlineData("s3", "bleepstore", "bleepstore-secret", true, true)]
    [InlineData("s3", "my-own-key", "bleepstore-secret", false, true)]
    [InlineData("s3", "bleepstore", OwnSecret, false, false)]
    [InlineData("s3", "minioadmin", "minioadmin", false, false)]
    [InlineData("minio", "minioadmin", "minioadmin", true, true)]
    [InlineData("minio", "my-own-key", "minioadmin", false, true)]
    [InlineData("minio", "minioadmin", OwnSecret, false, false)]
    public async Task Keys_are_shown_only_if_both_are_the_defaults(
        string mode,
        string accessKey,
        string secretKey,
        bool isShown,
        bool isReported
    )
    {
        foreach (var hasTerminal in (bool[])[true, false])
        {
            var start = await StartAsync(hasTerminal, options =>
            {
                options.Set("auth.access_key", accessKey).Set("auth.secret_key", secretKey);
                if (mode == "minio")
                    options.Set("server.compatibility", mode);
            });

            start.Says(secretKey).ShouldBe(isShown);
            start.Says($"access key {accessKey}, secret {secretKey}").ShouldBe(isShown);
            start.Says("is a well-known default").ShouldBe(isReported && !isShown);
            start.Says("my-own-key").ShouldBeFalse();
            start.Says("do not work").ShouldBeFalse();
        }
    }

    [Theory]
    [InlineData("bleepstore", "bleepstore-secret", "auth.allow_default_credentials", "true")]
    [InlineData("minioadmin", "minioadmin", "server.compatibility", "minio")]
    public async Task Default_keys_that_remote_clients_can_use_cause_a_warning(
        string accessKey,
        string secretKey,
        string key,
        string value
    )
    {
        var start = await StartAsync(hasTerminal: true, options =>
            options
                .Set("server.host", "*")
                .Set("auth.access_key", accessKey)
                .Set("auth.secret_key", secretKey)
                .Set(key, value)
        );

        start.LineWith("Anyone who can connect has full access").ShouldStartWith("Warning");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_only_server_does_not_offer_default_keys_that_its_store_rejects(bool hasTerminal)
    {
        await StartAsync(hasTerminal, options =>
            options.Set("auth.secret_key", OwnSecret).DataDirectory = _directory.Path
        );

        var start = await StartAsync(hasTerminal, options =>
            options.Set("server.read_only", "true").DataDirectory = _directory.Path
        );

        start.Says("bleepstore-secret").ShouldBeFalse();
        start.Says(OwnSecret).ShouldBeFalse();
        start.LineWith("configuration do not work").ShouldStartWith("Warning");
    }

    [Fact]
    public async Task A_read_only_server_does_not_start_with_root_credentials_that_it_cannot_apply()
    {
        await StartAsync(hasTerminal: false, options => options.DataDirectory = _directory.Path);

        var error = await Should.ThrowAsync<ConfigurationException>(() => StartAsync(hasTerminal: false, options =>
            {
                options.DataDirectory = _directory.Path;
                options.Set("server.read_only", "true").Set("server.host", "*");
                options.Set("auth.access_key", "my-own-key").Set("auth.secret_key", OwnSecret);
            }));

        error.Message.ShouldContain("a read-only server cannot replace the store's root credentials");
        error.Message.ShouldNotContain(OwnSecret);
    }

    private static async Task<Start> StartAsync(bool hasTerminal, Action<TestServerOptions> configure)
    {
        var options = new TestServerOptions();
        configure(options);
        await using var terminal = new StringWriter();
        await using var server = await ServerHost.StartAsync(
            options.Load(ownedDirectory: null),
            options.ToEnvironment() with
            {
                Terminal = hasTerminal ? terminal : null,
            },
            TestContext.Current.CancellationToken
        );
        return new Start(terminal.ToString(), [.. options.Log.Lines], server.S3Url.Port, server.AdminUrl?.Port ?? 0);
    }

    /// <summary>What a server printed and logged until it was ready.</summary>
    private sealed record Start(string Banner, string[] Log, int Port, int AdminPort)
    {
        public bool Says(string text) => Log.Append(Banner).Any(line => line.Contains(text, StringComparison.Ordinal));

        public string LineWith(string text) =>
            Log.Where(line => line.Contains(text, StringComparison.Ordinal)).ShouldHaveSingleItem().TrimEnd();
    }
}
