using System.Security.Cryptography;
using BleepStore.Provisioning.Restart;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Provisioning.Restart;

/// <summary>What a restart check reports besides its verdict.</summary>
public sealed class RestartReportTests : IAsyncDisposable
{
    private readonly RestartBed _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _bed.DisposeAsync();

    [Fact]
    public async Task Only_settings_that_need_a_restart_are_pending()
    {
        _bed.Settings["server.domains"] = "a.example.com,b.example.com";
        _bed.Settings["limits.upload_lease"] = "2d";
        await _bed.StartAsync();

        _bed.Edit("server.domains", "b.example.com,a.example.com");
        _bed.Edit("limits.upload_lease", "48h");
        _bed.Edit("server.region", "us-east-1");
        _bed.Edit("server.buckets", "files,more");
        _bed.Edit("auth.secret_key_file", _bed.Write("moved", RestartBed.Secret));
        (await _bed.CheckAsync()).PendingSettings.ShouldBeEmpty();

        _bed.Edit("server.domains", value: null);
        _bed.Edit("logging.level", "warn");
        _bed.Write("moved", "another-secret-of-the-root-user");
        var report = RestartReport.Parse((await _bed.CheckAsync()).ToJson());

        report.PendingSettings.ShouldBe(["auth.secret_key", "logging.level", "server.domains"]);
        report.Effects.ShouldHaveSingleItem().ShouldStartWith("A restart would create bucket more, as declared in ");
        report.ToJson().ShouldNotContain("another-secret");
    }

    [Fact]
    public async Task A_secret_that_the_server_reads_again_is_pending_only_if_it_changes_the_destination()
    {
        _bed.Settings["queue.targets.0.name"] = "hook";
        _bed.Settings["queue.targets.0.type"] = "webhook";
        _bed.Settings["queue.targets.0.url_file"] = _bed.Write("url", "http://127.0.0.1:1/hook?token=first");
        await _bed.StartAsync();

        _bed.Write("url", "http://127.0.0.1:1/hook?token=second");
        (await _bed.CheckAsync()).PendingSettings.ShouldBeEmpty();

        _bed.Write("url", "http://127.0.0.1:1/other?token=second");
        (await _bed.CheckAsync()).PendingSettings.ShouldBe(["queue.targets.0.url"]);
    }

    [Fact]
    public async Task The_report_names_the_versions_of_the_files_that_it_has_read_even_if_they_are_invalid()
    {
        var modified = new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc);
        await _bed.StartAsync();
        _bed.Edit("server.regoin", "eu-west-1");
        File.SetLastWriteTimeUtc(_bed.PathOf("secret"), modified);

        var report = await _bed.CheckAsync();

        report.Result.ShouldBe(RestartReport.Fails);
        report.Files.Select(file => file.Path).ShouldBe([_bed.ConfigFile, _bed.PathOf("secret")]);
        report
            .Files[0]
            .Sha256.ShouldBe(
                Convert.ToHexStringLower(SHA256.HashData(await File.ReadAllBytesAsync(_bed.ConfigFile, Token)))
            );
        report.Files[1].Sha256.ShouldBeNull();
        report.Files[1].ModifiedAt.UtcDateTime.ShouldBe(modified);
    }

    [Fact]
    public async Task A_ready_file_that_cannot_be_written_is_a_failure()
    {
        _bed.Configure = options => options.ReadyFile = _bed.PathOf("run", "ready");
        Directory.CreateDirectory(_bed.PathOf("run"));
        await _bed.StartAsync();
        (await _bed.CheckAsync()).Failures.ShouldBeEmpty();

        Directory.Delete(_bed.PathOf("run"));

        (await _bed.CheckAsync()).Failures.ShouldHaveSingleItem().Message.ShouldContain("--ready-file");
    }

    [Theory]
    [InlineData("backup.target", "secret", "Backups to backup.target would fail.")]
    [InlineData("backup.target", "data/objects/backups", "Backups to backup.target would fail.")]
    [InlineData("storage.tiers.0.local.root_dir", "secret", "After a restart, tier cold would reject writes.")]
    public async Task A_directory_that_the_server_could_not_use_later_is_a_warning(
        string key,
        string path,
        string warning
    )
    {
        _bed.Settings["storage.tiers.0.name"] = "cold";
        _bed.Settings["storage.tiers.0.classes"] = "STANDARD_IA";
        _bed.Settings["storage.tiers.0.backend"] = "local";
        _bed.Settings["storage.tiers.0.local.root_dir"] = Directory.CreateDirectory(_bed.PathOf("tier")).FullName;
        _bed.Settings["backup.target"] = _bed.PathOf("backups");
        await _bed.StartAsync();
        (await _bed.CheckAsync()).Warnings.ShouldBeEmpty();

        _bed.Edit(key, _bed.PathOf(path));

        (await _bed.CheckAsync()).Warnings.ShouldHaveSingleItem().ShouldStartWith(warning);
        await _bed.ShouldPredictAsync(step: null);
    }

    [Fact]
    public async Task Changed_services_are_tried_or_reported_as_unverified()
    {
        var closed = $"127.0.0.1:{TestPorts.Allocate()}";
        await _bed.StartAsync();

        _bed.Edit("auth.ldap.servers", $"ldaps://{closed}");
        _bed.Edit("auth.ldap.bind_dn", "cn=lookup,dc=example,dc=com");
        _bed.Edit("auth.ldap.bind_password", "the-lookup-password");
        _bed.Edit("auth.ldap.user_base_dn", "dc=example,dc=com");
        _bed.Edit("auth.ldap.user_filter", "(uid=%s)");
        var report = await _bed.CheckAsync();
        report.Result.ShouldBe(RestartReport.Ok, report.ToJson());
        report.Warnings.ShouldHaveSingleItem().ShouldStartWith("After a restart, LDAP users could not sign in.");

        _bed.Edit("auth.ldap", value: null);
        _bed.Edit("queue.targets.0.name", "events");
        _bed.Edit("queue.targets.0.type", "redis");
        _bed.Edit("queue.targets.0.url", $"redis://{closed}");
        await _bed.ShouldBeUnverifiedAsync("event targets were not contacted");
    }
}
