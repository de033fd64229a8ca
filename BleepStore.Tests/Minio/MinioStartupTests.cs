using System.Text;
using BleepStore.Api.CommandLine;
using BleepStore.Api.Hosting;
using BleepStore.Cli;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>The <c>server</c> command, MinIO's environment variables and the recognition of MinIO's data directory.</summary>
public sealed class MinioStartupTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _variables = new(StringComparer.Ordinal)
    {
        ["MINIO_ROOT_USER"] = "rootuser",
        ["MINIO_ROOT_PASSWORD"] = "root-secret-1",
    };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void A_typical_Compose_service_is_translated()
    {
        (_variables["ASPNETCORE_HTTP_PORTS"], _variables["MINIO_REGION_NAME"], _variables["MINIO_DOMAIN"]) = (
            "9000",
            "eu-west-1",
            "s3.test"
        );
        var options = Load("/data", "--console-address", ":9090", "--json");
        options.Server.ShouldSatisfyAllConditions(
            server =>
                (server.Compatibility, server.Host, server.Port, server.AdminHost, server.AdminPort).ShouldBe(
                    (Compatibility.Minio, "*", 9000, "*", 9090)
                ),
            server => (server.Region, server.Domains.Single()).ShouldBe(("eu-west-1", "s3.test"))
        );
        (options.Auth.AccessKey, options.Auth.SecretKey, options.Storage.LocalRoot, options.Logging.Format).ShouldBe(
            ("rootuser", "root-secret-1", Path.Join("/data", "objects"), LogFormat.Json)
        );
        MinioStartup.FindWarnings(options, _variables).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("minio server /data", "server /data")]
    [InlineData("--compat server --quiet /data", "server --compat --quiet /data")]
    [InlineData("minio --json -S server server /data", "server --json -S server /data")]
    [InlineData("--certs-dir=/certs --no-compat server /data", "server --certs-dir=/certs --no-compat /data")]
    [InlineData("-C /etc/minio server /data", "server -C /etc/minio /data")]
    [InlineData("--config-dir=/etc/minio server /data", "server --config-dir=/etc/minio /data")]
    public void MinIOs_global_flags_can_precede_the_command(string line, string expected)
    {
        var words = ServerCommand.Normalize(line.Split(' '));
        words.ShouldBe(expected.Split(' '));
        Load(words[1..]).Storage.LocalRoot.ShouldBe(Path.Join("/data", "objects"));
    }

    [Theory]
    [InlineData("--data", "server")]
    [InlineData("bucket", "create", "server")]
    [InlineData("-S")]
    public void Other_command_lines_are_unchanged(params string[] words) =>
        ServerCommand.Normalize(words).ShouldBe(words);

    [Fact]
    public void Flags_and_own_settings_override_MinIOs_variables_which_override_the_image()
    {
        (_variables["ASPNETCORE_HTTP_PORTS"], _variables["MINIO_ADDRESS"]) = ("9000", "[::1]:7000");
        var options = Load();
        (options.Server.Host, options.Server.Port, options.Server.AdminPort).ShouldBe(("::1", 7000, 0));

        (
            _variables["BLEEPSTORE__AUTH__SECRET_KEY"],
            _variables["BLEEPSTORE__SERVER__DOMAINS__0"],
            _variables["MINIO_DOMAIN"]
        ) = ("own-secret", "own.test", "s3.test");
        options = Load("--address", ":8000");
        (options.Server.Port, options.Auth.AccessKey, options.Auth.SecretKey, options.Server.Domains.Single()).ShouldBe(
            (8000, "bleepstore", "own-secret", "own.test")
        );
        options
            .MinioWarnings.Select(warning => warning.Split(' ')[2])
            .ShouldBe(["MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD", "MINIO_ADDRESS", "MINIO_DOMAIN"]);
    }

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-16", "\r\n")]
    public void Keys_and_variables_are_read_from_files(string encoding, string newline)
    {
        _variables.Clear();
        File.WriteAllText(_directory.Join("password"), "file-secret" + newline, Encoding.GetEncoding(encoding));
        string[] lines =
        [
            "# MINIO_ROOT_USER=old",
            "export MINIO_ROOT_USER=\"fileuser\"",
            "MINIO_VOLUMES='/mnt/data'",
            $"MINIO_ROOT_PASSWORD_FILE={_directory.Join("password")}",
        ];
        File.WriteAllText(
            _variables["MINIO_CONFIG_ENV_FILE"] = _directory.Join("env"),
            string.Join(newline, lines),
            Encoding.GetEncoding(encoding)
        );
        var options = Load();
        (options.Auth.AccessKey, options.Auth.SecretKey, options.Storage.LocalRoot).ShouldBe(
            ("fileuser", "file-secret", Path.Join("/mnt/data", "objects"))
        );
        options.MinioWarnings.ShouldBeEmpty();
    }

    [Fact]
    public void Webhook_variables_define_event_targets()
    {
        (_variables["MINIO_NOTIFY_WEBHOOK_ENABLE_PRIMARY"], _variables["MINIO_NOTIFY_WEBHOOK_ENDPOINT_PRIMARY"]) = (
            "on",
            "http://app:8080/hook"
        );
        (_variables["MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_PRIMARY"], _variables["MINIO_NOTIFY_WEBHOOK_ENABLE_SPARE"]) = (
            "token",
            "off"
        );
        var options = Load();
        options.Queue.Targets.Select(target => target.Name).ShouldBe(["PRIMARY"]);
        options
            .Effective.Single(setting => setting.Key.EndsWith(".authorization", StringComparison.Ordinal))
            .ShouldSatisfyAllConditions(
                setting => setting.Value.ShouldBe("Bearer token"),
                setting => setting.IsSecret.ShouldBeTrue()
            );
    }

    [Fact]
    public void Variables_without_effect_are_named_without_their_values()
    {
        (_variables["MINIO_KMS_SECRET_KEY"], _variables["MINIO_SERVICE_HOST"], _variables["MINIO_PORT"]) = (
            "key:c2VjcmV0",
            "10.0.0.1",
            "tcp://10.0.0.1:9000"
        );
        var warning = MinioStartup.FindWarnings(Load(), _variables).ShouldHaveSingleItem();
        warning.ShouldStartWith("the variable MINIO_KMS_SECRET_KEY has no effect");
        warning.ShouldNotContain("c2VjcmV0");
    }

    [Fact]
    public void The_default_mode_ignores_MinIOs_variables_and_says_so()
    {
        var options = ConfigurationLoader.Load(
            file: null,
            _variables,
            new Dictionary<string, SourcedValue>(StringComparer.Ordinal)
        );
        (options.Server.Compatibility, options.Auth.AccessKey).ShouldBe((Compatibility.Aws, "bleepstore"));
        MinioStartup.FindWarnings(options, _variables).ShouldHaveSingleItem().ShouldContain("MINIO_ROOT_USER");
    }

    [Fact]
    public void Without_keys_the_server_uses_MinIOs_default_keys_on_loopback_only()
    {
        _variables.Clear();
        var options = Load("/data");
        (options.Auth.SecretKey, options.Server.Host).ShouldBe(("minioadmin", "127.0.0.1"));
        MinioStartup.FindWarnings(options, _variables).ShouldHaveSingleItem().ShouldContain("well-known");
        Should
            .Throw<ConfigurationException>(() => Load("--address", ":9000"))
            .Message.ShouldContain("set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD");
    }

    [Theory]
    [InlineData("root-secret-1", "auth.secret_key is not set")]
    [InlineData("minioadmin", "auth.access_key is not set")]
    public async Task The_fallback_keys_never_replace_the_root_credentials_of_a_store(string secret, string expected)
    {
        _variables["MINIO_ROOT_PASSWORD"] = secret;
        await (await StartAsync()).DisposeAsync();
        _variables.Clear();
        (await Should.ThrowAsync<ConfigurationException>(StartAsync)).Message.ShouldContain(expected);
    }

    [Fact]
    public async Task A_remote_client_behind_a_proxy_can_use_minioadmin_only_if_it_is_configured()
    {
        _variables["MINIO_ROOT_USER"] = _variables["MINIO_ROOT_PASSWORD"] = "minioadmin";
        await using (var configured = await StartAsync())
        {
            (await ListAsync(configured, "203.0.113.7")).ShouldBe("200");
        }

        _variables.Clear();
        await using var fallback = await StartAsync();
        (await ListAsync(fallback, "203.0.113.7"), await ListAsync(fallback, "127.0.0.1")).ShouldBe(
            ("403 AccessDenied", "200")
        );

        static async Task<string> ListAsync(ServerHost server, string client)
        {
            var request = new TestRequest("GET", "/", server.S3Url.Authority).With("X-Forwarded-For", client);
            new TestSigner("minioadmin", "minioadmin", "us-east-1").SignHeader(
                request,
                TimeProvider.System.GetUtcNow()
            );
            return (
                await RawClient.SendAsync(server.S3Url, request.ToBytes(), TestContext.Current.CancellationToken)
            ).Outcome;
        }
    }

    [Fact]
    public void A_certificate_in_MinIOs_directory_turns_on_TLS()
    {
        var certificates = Directory.CreateDirectory(_directory.Join(".minio", "certs")).FullName;
        File.WriteAllText(Path.Join(certificates, "public.crt"), "");
        Load("-S", certificates).Server.TlsKey.ShouldBe(Path.Join(certificates, "private.key"));
        Load("--config-dir", _directory.Join(".minio")).Server.TlsKey.ShouldBe(Path.Join(certificates, "private.key"));
        Load("-C", _directory.Join(".minio"), "-S", _directory.Path).Server.IsTls.ShouldBeFalse();
        _variables["HOME"] = _directory.Path;
        Load().Server.IsTls.ShouldBeTrue();
        Load("-C", _directory.Path).Server.IsTls.ShouldBeTrue();
        Load("--certs-dir", _directory.Path).Server.IsTls.ShouldBeFalse();
    }

    [Fact]
    public void A_directory_without_a_certificate_does_not_turn_off_the_TLS_of_other_settings()
    {
        _variables["BLEEPSTORE__SERVER__TLS__CERT"] = "cert.pem";
        _variables["BLEEPSTORE__SERVER__TLS__KEY"] = "key.pem";

        Load("--certs-dir", _directory.Path).Server.IsTls.ShouldBeTrue();
    }

    [Fact]
    public void A_certificate_that_only_MINIO_OPTS_names_is_an_error()
    {
        _variables["MINIO_OPTS"] = $"--console-address :9001 --certs-dir={_directory.Path}";
        Load().Server.IsTls.ShouldBeFalse();
        File.WriteAllText(_directory.Join("public.crt"), "");

        Should.Throw<ConfigurationException>(() => Load()).Message.ShouldContain("MINIO_OPTS");
        Load("--certs-dir", _directory.Path).Server.IsTls.ShouldBeTrue();
    }

    [Theory]
    [InlineData("one local directory", "", "", "/a", "/b")]
    [InlineData("one local directory", "", "", "/data{1...4}")]
    [InlineData("one local directory", "MINIO_VOLUMES", "http://node1/data")]
    [InlineData("--address = 9000: must be an address", "", "", "--address", "9000")]
    [InlineData("(--address): must be a port", "", "", "--address", ":http")]
    [InlineData("--certs-dir is empty", "", "", "--certs-dir", "")]
    [InlineData("not supported", "", "", "--sftp=address=:8022")]
    [InlineData("MINIO_ROOT_USER is set alone", "MINIO_ROOT_PASSWORD", "")]
    [InlineData("(MINIO_ROOT_PASSWORD): must be 8 to", "MINIO_ROOT_PASSWORD", "hidden")]
    [InlineData("MINIO_ROOT_PASSWORD_FILE: must be the path", "MINIO_ROOT_PASSWORD_FILE", "/hidden")]
    [InlineData("MINIO_NOTIFY_WEBHOOK_ENDPOINT must be set", "MINIO_NOTIFY_WEBHOOK_ENABLE", "on")]
    public void A_mistake_names_its_cause(string expected, string variable, string value, params string[] arguments)
    {
        _variables[variable] = value;
        var message = Should.Throw<ConfigurationException>(() => Load(arguments)).Message;
        message.ShouldContain(expected);
        message.ShouldNotContain("hidden");
    }

    [Theory]
    [InlineData("server")]
    [InlineData("serve")]
    [InlineData("check")]
    [InlineData("meta", "import", "export.jsonl", "--data")]
    public async Task MinIOs_data_directory_is_recognized_and_left_unchanged(params string[] command)
    {
        Directory.CreateDirectory(_directory.Join(".minio.sys"));
        Directory.CreateDirectory(_directory.Join("objects"));
        await using var errors = new StringWriter();
        (await CommandLineApp.RunAsync([.. command, _directory.Path], _variables, TextWriter.Null, errors)).ShouldBe(
            ExitCodes.StoreUnavailable
        );
        errors.ToString().ShouldContain("bleepstore import");
        Directory
            .GetFileSystemEntries(
                _directory.Path,
                "*",
                new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.None }
            )
            .ShouldBe([_directory.Join(".minio.sys"), _directory.Join("objects")], ignoreOrder: true);
    }

    [Fact]
    public async Task A_store_that_already_shares_MinIOs_directory_still_opens()
    {
        await using (var first = await TestServer.StartAsync(options => options.DataDirectory = _directory.Path))
        {
            await first.SendAsync("PUT", "/files");
        }

        Directory.CreateDirectory(_directory.Join(".minio.sys"));
        await using var second = await TestServer.StartAsync(options => options.DataDirectory = _directory.Path);
        (await second.SendAsync("HEAD", "/files")).Status.ShouldBe(200);
        var warnings = MinioStartup.FindWarnings(Load(_directory.Path), _variables);
        warnings.Count.ShouldBe(2);
        warnings[0].ShouldContain("bleepstore import");
        warnings[1].ShouldContain("mc rb");
    }

    [Theory]
    [InlineData("store", true)]
    [InlineData("photos/.store", true)]
    [InlineData(".minio.sys/store", true)]
    [InlineData(".store", false)]
    [InlineData(".store/disk", false)]
    public void A_new_store_or_disk_is_rejected_where_MinIO_can_delete_it(string folder, bool isRejected)
    {
        Directory.CreateDirectory(_directory.Join(".minio.sys"));
        var path = _directory.Join(folder);

        var failure = Record.Exception(() => MinioDataDirectory.Reject(Load(path)));
        (failure is CommandException).ShouldBe(isRejected);
        ReadDisk(path).IsMissing.ShouldBe(!isRejected);
        Directory.CreateDirectory(path);
        (ReadDisk(path).Problem is not null).ShouldBe(isRejected);
        ReadDisk(_directory.Path).Problem.ShouldNotBeNull().ShouldContain(_directory.Join(".bleepstore"));

        static DirectoryContent ReadDisk(string disk) => DirectoryContent.Read(new PhysicalFileSystem(), disk, "store");
    }

    [Theory]
    [InlineData("d1/.minio.sys", "MinIO's drives")]
    [InlineData("photos/2030", "other files")]
    [InlineData("photos/a.jpg/xl.meta", "Do not upload them")]
    [InlineData("photos", "name them in server.buckets")]
    public async Task Only_the_first_start_beside_other_data_warns(string folder, string expected)
    {
        Directory.CreateDirectory(_directory.Join("lost+found"));
        Directory.CreateDirectory(_directory.Join("objects"));
        MinioStartup.FindWarnings(Load(_directory.Path), _variables).ShouldBeEmpty();

        Directory.CreateDirectory(_directory.Join(folder));
        MinioStartup.FindWarnings(Load(_directory.Path), _variables).ShouldHaveSingleItem().ShouldContain(expected);

        await using var server = await StartAsync();
        MinioStartup.FindWarnings(Load(_directory.Path), _variables).ShouldBeEmpty();
    }

    [Fact]
    public void An_empty_folder_of_a_declared_bucket_causes_no_warning()
    {
        Directory.CreateDirectory(_directory.Join("photos"));
        _variables["BLEEPSTORE__SERVER__BUCKETS"] = "photos";

        MinioStartup.FindWarnings(Load(_directory.Path), _variables).ShouldBeEmpty();
    }

    private async Task<ServerHost> StartAsync()
    {
        (_variables["BLEEPSTORE__STORAGE__MIN_FREE"], _variables["BLEEPSTORE__SERVER__TRUSTED_PROXIES__0"]) = (
            "0",
            "127.0.0.1"
        );
        var options = Load(_directory.Path, "--address", "127.0.0.1:0");
        return await ServerHost.StartAsync(
            options,
            new TestServerOptions().ToEnvironment(),
            TestContext.Current.CancellationToken
        );
    }

    private BleepStoreOptions Load(params string[] arguments)
    {
        var command = new ServerCommand(new CommandBuilder(_variables, TextWriter.Null, TextWriter.Null));
        var parsed = command.Create().Parse(arguments);
        parsed.Errors.ShouldBeEmpty();
        var read = command.Read(parsed);
        return ConfigurationLoader.Load(read.File, read.Environment, read.Flags);
    }
}
