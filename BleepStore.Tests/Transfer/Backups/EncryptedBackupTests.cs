using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Maintenance.Ownership;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>The commands on a target with a password.</summary>
[Part(Parts.Slow)]
public sealed class EncryptedBackupTests : IAsyncDisposable
{
    private const string Variable = "BLEEPSTORE__BACKUP__PASSWORD";
    private const string Password = "correct horse";
    private const string Material = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

    private static readonly byte[] Body = Encoding.ASCII.GetBytes(
        string.Concat(Enumerable.Repeat("MARKER-body ", 5000))
    );

    private readonly TemporaryDirectory _directory = new();
    private readonly TestDeployment _store;
    private readonly TestDeployment _restored;

    public EncryptedBackupTests()
    {
        _store = new TestDeployment(_directory.Join("data")) { CommandVariables = { [Variable] = Password } };
        _restored = new TestDeployment(_directory.Join("restored")) { CommandVariables = { [Variable] = Password } };
    }

    private string Target => _directory.Join("backups");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        await _restored.DisposeAsync();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_target_hides_everything_and_its_password_restores_everything(bool isRunning)
    {
        _store.Settings["auth.users.0.access_key"] = "ann";
        _store.Settings["auth.users.0.secret_key"] = "MARKER-secret";
        _store.Settings["encryption.kms.keys.0.id"] = "MARKER-key";
        _store.Settings["encryption.kms.keys.0.material_file"] = await WriteAsync("material", Material);
        await _store.StartAsync();
        await _store.PutAsync("MARKER-plain", Body);
        await PutAsync("s3", ServerSideEncryptionMethod.AES256);
        await PutAsync("kms", ServerSideEncryptionMethod.AWSKMS);
        await (isRunning ? Task.CompletedTask : _store.StopAsync());

        await _store.RunSuccessfullyAsync("backup", Target);

        var rootKey = (await File.ReadAllTextAsync(Path.Join(_store.Home, "root.key"), Token)).Trim();
        string[] markers = ["MARKER", rootKey, Material, "store_id", "BleepBak"];
        ReadTarget().Where(file => markers.Any(file.Contains)).ShouldBeEmpty();
        await _restored.RunSuccessfullyAsync("restore", Target);
        var saved = Directory.GetDirectories(_restored.Home, "configuration-*").ShouldHaveSingleItem();
        (await File.ReadAllTextAsync(Path.Join(saved, "1-material"), Token)).ShouldBe(Material);
        var variables = (await File.ReadAllLinesAsync(Path.Join(saved, "keys.env"), Token))
            .Select(line => line.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => parts[1].Trim('\''));
        var keys = ConfigurationLoader.Load(EnvironmentSettings.Read(variables));
        var key = keys.Encryption.KmsKeys.ShouldHaveSingleItem();
        _restored.Settings["encryption.kms.keys.0.id"] = key.Id;
        _restored.Settings["encryption.kms.keys.0.material"] = Convert.ToBase64String(key.Material);
        await _restored.StartAsync();
        await _restored.ShouldHaveAsync("MARKER-plain", Body);
        await _restored.ShouldHaveAsync("s3", Body);
        await _restored.ShouldHaveAsync("kms", Body);
        await _restored.Server.CreateClient("ann", "MARKER-secret").ListBucketsAsync(Token);
    }

    [Fact]
    public async Task Backups_are_incremental_and_a_pruned_target_restores_a_bucket()
    {
        await BackUpAsync();
        var packs = ListFiles("packs");
        await _store.RunSuccessfullyAsync("backup", Target);
        ListFiles("packs").ShouldBe(packs);
        await _store.RunSuccessfullyAsync("backup", "prune", Target, "--keep", "1");
        await _store.RunSuccessfullyAsync("backup", "verify", Target);
        await _store.DeleteAsync("photo");

        await _store.RunSuccessfullyAsync("restore", Target, "--bucket", TestDeployment.Bucket);

        ListFiles("snapshots").ShouldHaveSingleItem();
        await _store.ShouldHaveAsync("photo", Body);
    }

    [Theory]
    [InlineData(Password, "other", "is wrong")]
    [InlineData(Password, null, "is encrypted")]
    [InlineData(null, Password, "is not encrypted")]
    public async Task A_password_that_does_not_fit_the_target_fails_every_command_and_changes_nothing(
        string? first,
        string? later,
        string message
    )
    {
        Use(first);
        await BackUpAsync();
        var before = ReadTarget();
        Use(later);
        string[][] commands =
        [
            ["backup", Target],
            ["backup", "list", Target],
            ["backup", "verify", Target],
            ["backup", "prune", Target, "--keep", "1"],
            ["backup", "password", Target, "--new-password-file", await WriteAsync("next", "next")],
            ["restore", Target, "--bucket", TestDeployment.Bucket],
            ["restore", Target],
        ];

        foreach (var command in commands)
        {
            var (exitCode, output) = await (command is ["restore", _] ? _restored : _store).RunAsync(command);
            exitCode.ShouldBe(ExitCodes.Failure, output);
            output.ShouldContain(message);
        }

        ReadTarget().ShouldBe(before);
    }

    [Fact]
    public async Task The_password_of_the_server_applies_unless_the_command_declines_it()
    {
        Use(password: null);
        _store.Settings["backup.password"] = Password;
        await _store.StartAsync();
        _store.Settings.Remove("backup.password");
        var plain = _directory.Join("plain");

        await _store.RunSuccessfullyAsync("backup", Target);
        await _store.RunSuccessfullyAsync("backup", plain, "--no-password");

        ListFiles("encryption").Length.ShouldBe(2);
        var manifest = Directory.GetFiles(Path.Join(plain, "snapshots"), "*.json").Single();
        (await File.ReadAllTextAsync(manifest, Token)).ShouldNotContain("\"configuration\"");
    }

    [Fact]
    public async Task An_empty_variable_makes_no_unencrypted_backup()
    {
        await _store.StartAsync();
        Use("");

        (await _store.RunAsync("backup", Target)).ExitCode.ShouldBe(ExitCodes.Usage);

        Directory.Exists(Target).ShouldBeFalse();
    }

    [Fact]
    public async Task A_password_change_rewrites_only_the_key_and_either_password_survives_its_interruption()
    {
        await BackUpAsync();
        var before = ReadTarget();
        var copy = Path.Join(Target, "encryption", "key-copy");
        var oldCopy = await File.ReadAllBytesAsync(copy, Token);
        var next = await WriteAsync("next", "battery staple\n");

        await _store.RunSuccessfullyAsync("backup", "password", Target, "--new-password-file", next);

        ReadTarget().Except(before).Count().ShouldBe(2);
        (await _store.RunAsync("backup", "list", Target)).Output.ShouldContain("is wrong");
        await _store.RunSuccessfullyAsync("backup", "verify", Target, "--password-file", next);
        await File.WriteAllBytesAsync(copy, oldCopy, Token);
        await _store.RunSuccessfullyAsync("backup", "list", Target);
        await _store.RunSuccessfullyAsync("backup", Target, "--password-file", next);
        (await _store.RunAsync("backup", "list", Target)).Output.ShouldContain("is wrong");
    }

    [Fact]
    public async Task Each_damaged_file_is_found_and_repaired_and_only_a_pack_costs_data()
    {
        await BackUpAsync();
        foreach (var folder in (string[])["encryption", "snapshots", "metadata", "packs"])
        {
            IntegrityFixture.FlipBit(ListFiles(folder)[0], 40);

            (await _store.RunAsync("backup", "verify", Target)).ExitCode.ShouldBe(ExitCodes.DamageFound, folder);
            await using var copy = new TestDeployment(_directory.Join(folder))
            {
                CommandVariables = { [Variable] = Password },
            };
            var restore = await copy.RunAsync("restore", Target);
            restore.ExitCode.ShouldBe(folder == "packs" ? ExitCodes.DamageFound : ExitCodes.Success, restore.Output);
            await _store.RunSuccessfullyAsync("backup", Target);
            await _store.RunSuccessfullyAsync("backup", "verify", Target);
        }
    }

    [Theory]
    [InlineData(Password)]
    [InlineData(null)]
    public async Task A_target_that_has_lost_its_key_files_gets_no_further_backup(string? password)
    {
        await BackUpAsync();
        Directory.Delete(Path.Join(Target, "encryption"), recursive: true);
        var before = ReadTarget();
        Use(password);

        (await _store.RunAsync("backup", Target)).ExitCode.ShouldBe(ExitCodes.Failure);

        ReadTarget().ShouldBe(before);
    }

    [Fact]
    public async Task A_partial_restore_rebuilds_a_lost_manifest()
    {
        await BackUpAsync();
        Directory.Delete(Path.Join(Target, "snapshots"), recursive: true);
        Directory.Delete(Path.Join(Target, "copies", "snapshots"), recursive: true);

        var (exitCode, output) = await _restored.RunAsync(
            "restore",
            Target,
            "--partial",
            "--root-key",
            Path.Join(_store.Home, "root.key")
        );

        exitCode.ShouldBe(ExitCodes.DamageFound, output);
        await _restored.StartAsync();
        await _restored.ShouldHaveAsync("photo", Body);
    }

    [Fact]
    public async Task The_saved_configuration_has_the_file_and_its_variables_and_overwrites_nothing()
    {
        await _store.StartAsync();
        await _store.StopAsync();
        var file = await WriteAsync("own.yaml", "logging: {level: '${LEVEL}'}");
        _store.CommandVariables["LEVEL"] = "warning";
        _store.CommandVariables["UNRELATED"] = "value";
        await _store.RunSuccessfullyAsync("backup", Target, "--config", file);
        var original = _directory.Join("saved", "original.yaml");

        await _restored.RunSuccessfullyAsync("backup", "config", Target, "--to", _directory.Join("saved"));

        (await File.ReadAllTextAsync(original, Token)).ShouldBe("logging: {level: '${LEVEL}'}");
        var variables = await File.ReadAllTextAsync(_directory.Join("saved", "original.env"), Token);
        variables.ShouldContain("LEVEL=warning");
        variables.ShouldNotContain("UNRELATED");
        await File.WriteAllTextAsync(original, "edited", Token);
        (await _restored.RunAsync("backup", "config", Target, "--to", _directory.Join("saved"))).ExitCode.ShouldBe(
            ExitCodes.Failure
        );
        (await File.ReadAllTextAsync(original, Token)).ShouldBe("edited");
    }

    [Fact]
    public async Task A_terminal_is_asked_for_the_password_and_twice_for_a_new_one()
    {
        await BackUpAsync();

        (await AnswerAsync(["backup", "list", Target], Password)).ShouldBe(ExitCodes.Success);
        (await AnswerAsync(["backup", "password", Target], Password, "next", "typo")).ShouldBe(ExitCodes.Usage);
        (await AnswerAsync(["backup", "password", Target], Password, "next", "next")).ShouldBe(ExitCodes.Success);
        (await AnswerAsync(["backup", "list", Target, "--ask-password"], "next")).ShouldBe(ExitCodes.Success);

        static Task<int> AnswerAsync(string[] command, params string[] answers) =>
            CommandLineApp.RunAsync(
                command,
                new Dictionary<string, string>(),
                TextWriter.Null,
                TextWriter.Null,
                new Queue<string>(answers).Dequeue
            );
    }

    private void Use(string? password)
    {
        foreach (var variables in new[] { _store.CommandVariables, _restored.CommandVariables })
        {
            variables.Remove(Variable);
            if (password is not null)
            {
                variables[Variable] = password;
            }
        }
    }

    private async Task BackUpAsync()
    {
        await _store.StartAsync();
        await _store.PutAsync("photo", Body);
        await _store.RunSuccessfullyAsync("backup", Target);
    }

    private async Task PutAsync(string key, ServerSideEncryptionMethod encryption)
    {
        using var content = new MemoryStream(Body);
        var request = new PutObjectRequest
        {
            BucketName = TestDeployment.Bucket,
            Key = key,
            InputStream = content,
            ServerSideEncryptionMethod = encryption,
        };
        await _store.Server.Client.PutObjectAsync(request, Token);
    }

    private async Task<string> WriteAsync(string name, string text)
    {
        await File.WriteAllTextAsync(_directory.Join(name), text, Token);
        return _directory.Join(name);
    }

    private string[] ListFiles(string folder) =>
        [
            .. Directory
                .GetFiles(Path.Join(Target, folder), "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal),
        ];

    private string[] ReadTarget() =>
        [.. ListFiles("").Select(file => $"{file} {File.ReadAllText(file, Encoding.Latin1)}")];
}
