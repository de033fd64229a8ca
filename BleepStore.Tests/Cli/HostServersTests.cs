using BleepStore.Admin.Local;
using BleepStore.Api.CommandLine;
using BleepStore.Cli;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Monitoring;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cli;

/// <summary>A command that selects no store reads from the host's only server, and otherwise says how to select one.</summary>
public sealed class HostServersTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _home = new();
    private readonly Dictionary<string, string> _variables = [];
    private TestServer _server = null!;
    private RuntimeRecord _record = null!;
    private FileStream _file = null!;

    private string Data => _home.Join("the store");

    private string Runtime => _home.Join("run");

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync(options =>
            options.DataDirectory = Directory.CreateDirectory(Data).FullName
        );
        _variables[EnvironmentSettings.RuntimeDirectoryVariable] = _home.Join("own");
        _server
            .Services.GetRequiredService<LocalAccess>()
            .Publish(
                _server.Endpoint.Port,
                _server.AdminEndpoint!.Port,
                new Dictionary<string, SourcedValue>(),
                _variables
            );

        // The server shares its working directory with this process, which would select it.
        _record = RuntimeFiles.List(_variables).Single().Record with
        {
            WorkingDirectory = _home.Join("service"),
            ConfigurationFile = null,
        };
        _file = RuntimeFiles.Create(Runtime, _record);
        _variables[EnvironmentSettings.RuntimeDirectoryVariable] = Runtime;
    }

    public async ValueTask DisposeAsync()
    {
        await _file.DisposeAsync();
        await _server.DisposeAsync();
        _home.Dispose();
    }

    [Fact]
    public async Task A_reading_command_uses_the_only_running_server_and_names_it()
    {
        File.Copy(_file.Name, Path.Join(Runtime, "bleepstore-server-stale.json"));
        await _server.Client.PutBucketAsync("photos", TestContext.Current.CancellationToken);
        await using var output = new StringWriter();
        await using var errors = new StringWriter();

        (await CommandLineApp.RunAsync(["bucket", "list"], _variables, output, errors)).ShouldBe(0, errors.ToString());

        output.ToString().ShouldContain("photos");
        errors.ToString().ShouldContain($"Using this host's server at http://127.0.0.1:{_record.Port}");
    }

    [Fact]
    public async Task The_advice_of_a_status_selects_the_only_server()
    {
        var target = _home.Join("my backups");
        _server.Services.GetRequiredService<BackupStatus>().RecordFailure(target, "No drive.", scheduledAt: null);
        await using var output = new StringWriter();

        await CommandLineApp.RunAsync(["status"], _variables, output, output);

        output.ToString().ShouldContain($"'bleepstore backup '{target}' --data '{_record.StorePath}''.");
        string[] advised = ["backup", target, "--data", _record.StorePath!];
        (await CommandLineApp.RunAsync(advised, _variables, output, output)).ShouldBe(0, output.ToString());
    }

    [Fact]
    public void Advice_for_a_server_without_files_runs_in_its_directory()
    {
        var root = CommandLineApp.BuildRoot(new CommandBuilder(_variables, TextWriter.Null, TextWriter.Null));
        var stateless = _record with { StorePath = null, WorkingDirectory = "/srv/s3" };

        var advice = new AdvisedCommands(root.Parse("status"), _variables, stateless).Complete("'bleepstore backup'");

        advice.ShouldBe("'env -C /srv/s3 bleepstore backup'");
    }

    [Fact]
    public async Task Other_commands_and_several_servers_need_an_option()
    {
        For("user create ann").FindDefault().ShouldBeNull();
        await using var errors = new StringWriter();
        await CommandLineApp.RunAsync(["check", "--repair"], _variables, TextWriter.Null, errors);
        errors.ToString().ShouldContain($"add --data '{_record.StorePath}'");

        await using var second = RuntimeFiles.Create(Runtime, _record with { ConfigurationFile = "/etc/b.yaml" });
        For("status").FindDefault().ShouldBeNull();
        For("status").ListHints().ShouldContain(hint => hint.Contains("add --config /etc/b.yaml"));
    }

    [Fact]
    public void A_copy_or_any_selection_never_leads_to_the_only_server()
    {
        var copy = Directory.CreateDirectory(_home.Join("copy", "data")).FullName;
        File.WriteAllText(Path.Join(copy, "metadata.db"), "");

        For("status", Data).FindDefault().ShouldNotBeNull();
        For("status", copy).FindDefault().ShouldBeNull();
        For("status", _home.Join("copy")).FindDefault().ShouldBeNull();
        For("status --data absent").FindDefault().ShouldBeNull();
        For("status --config absent.yaml").FindDefault().ShouldBeNull();
        _variables["BLEEPSTORE__SERVER__ADMIN_PORT"] = "1";
        For("status").FindDefault().ShouldBeNull();
    }

    private HostServers For(string command, string? directory = null)
    {
        var root = CommandLineApp.BuildRoot(new CommandBuilder(_variables, TextWriter.Null, TextWriter.Null));
        return new(root.Parse(command), _variables) { WorkingDirectory = directory ?? _home.Path };
    }
}
