using System.Globalization;
using System.Net;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A server with several directories, as S3 clients and operators see it.</summary>
public sealed class PoolServerTests : IDisposable
{
    private const string Bucket = "pool";

    private static readonly int[] Sizes = [9_000, 300_001, 1_500_000];

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Part(Parts.Slow)]
    public async Task Six_directories_use_at_most_155_percent_and_survive_the_loss_of_any_two()
    {
        await using var server = await StartAsync("1 2 3 4 5 6", options => options.Set("storage.code", "4+2"));
        await FillAsync(server);

        // Only shards count. The disks also hold metadata snapshots, whose size does not depend on that of the objects.
        var used = "123456"
            .SelectMany(name => Directory.GetDirectories(_directory.Join(name.ToString())))
            .Where(path => Path.GetFileName(path) is "packs" or [_, _])
            .SelectMany(Directory.GetFiles)
            .Sum(path => new FileInfo(path).Length);
        ((double)used / Sizes.Sum()).ShouldBeInRange(1.5, 1.55);

        var disks = server.Services.GetRequiredService<LocalDiskSet>();
        foreach (
            var lost in Enumerable
                .Range(1, 6)
                .SelectMany(first =>
                    Enumerable.Range(first + 1, 6 - first).Select(second => new[] { $"{first}", $"{second}" })
                )
        )
        {
            Array.ForEach(lost, name => TestFiles.Move(_directory.Join(name), _directory.Join(name + ".away")));
            await TestTimeout.UntilAsync(() => disks.Unusable.Length == 2);
            await VerifyAsync(server);
            Array.ForEach(lost, name => TestFiles.Move(_directory.Join(name + ".away"), _directory.Join(name)));
            await TestTimeout.UntilAsync(() => disks.Unusable.IsEmpty);
        }
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("hang")]
    [InlineData("errors")]
    [InlineData("sync")]
    [InlineData("full")]
    public async Task A_faulty_disk_fails_no_request_and_is_refilled(string fault)
    {
        var errors = new RecordingFatalErrors();
        var files = new FaultyFileSystem(new PhysicalFileSystem(errors), errors);
        using var resume = new ManualResetEventSlim();
        await using var server = await StartAsync(
            "1 2 3 4",
            options => options.Set("storage.code", "2+2"),
            faulty: files
        );
        var pool = server.Services.GetRequiredService<PoolObjectStorage>();

        files.Intercept = operation =>
            (fault, operation) switch
            {
                ("hang", _) => resume.Wait(TestTimeout.Limit, CancellationToken.None) ? null : DiskErrors.Input(),
                ("errors", _) or ("sync", FileOperation.Sync) => DiskErrors.Input(),
                ("full", FileOperation.Write) => DiskErrors.Full(),
                _ => null,
            };
        if (fault == "full")
        {
            // A disk is tested only on request or after an error.
            await server.Services.GetRequiredService<LocalDiskSet>().RefreshAsync(testsWrites: true, Token);
            await TestTimeout.UntilAsync(async () =>
                (await pool.RefreshStatusAsync(Token)).Disks.Any(disk => disk.Status.IsFull)
            );
        }

        await FillAsync(server);
        await VerifyAsync(server);

        // A full disk causes a narrower code with full parity. Otherwise, only the smallest object may have all its shards on the other disks.
        var (least, most) = fault == "full" ? (0, 0) : (Sizes.Length - 1, Sizes.Length);
        (await pool.RefreshStatusAsync(Token)).UnderReplicated.Blobs.ShouldBeInRange(least, most);

        files.Intercept = null;
        resume.Set();
        await WaitForRepairAsync(pool);
        TestFiles.Move(_directory.Join("2"), _directory.Join("2.away"));
        TestFiles.Move(_directory.Join("3"), _directory.Join("3.away"));
        await TestTimeout.UntilAsync(() => server.Services.GetRequiredService<LocalDiskSet>().Unusable.Length == 2);
        await VerifyAsync(server);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_store_that_gains_disks_must_list_its_old_directory_and_then_converts()
    {
        await using (var single = await StartAsync(""))
        {
            await FillAsync(single);
            single.Services.GetService<PoolObjectStorage>().ShouldBeNull();
        }

        (await Should.ThrowAsync<CommandException>(() => StartAsync("1 2"))).Message.ShouldContain(
            _directory.Join("data", "objects")
        );
        Directory.Exists(_directory.Join("1")).ShouldBeFalse();

        await using (var grown = await StartAsync("data/objects 1 2"))
        {
            await VerifyAsync(grown);
            await WaitForRepairAsync(grown.Services.GetRequiredService<PoolObjectStorage>());
        }

        // The disks stay in use without the setting, and the old directory is no longer needed.
        Directory.Delete(_directory.Join("data", "objects"), recursive: true);
        await using (var forgetful = await StartAsync(""))
        {
            await VerifyAsync(forgetful);
            await forgetful.Log.WaitForAsync("is not in the configuration");
            forgetful.Services.GetRequiredService<OpenedStore>().Ownership.Mismatch.ShouldBeNull();
        }

        File.Delete(_directory.Join("data", "disks.json"));
        (await Should.ThrowAsync<CommandException>(() => StartAsync(""))).Message.ShouldContain("several disks");
        Directory.Exists(_directory.Join("data", "objects")).ShouldBeFalse();
    }

    [Fact]
    public async Task A_remembered_disk_is_found_after_it_moves_to_the_storage_directory()
    {
        await using (var before = await StartAsync("1"))
        {
            await FillAsync(before);
        }

        TestFiles.Move(_directory.Join("1"), _directory.Join("data", "objects"));

        await using var after = await StartAsync("");
        await VerifyAsync(after);
        after.Services.GetRequiredService<OpenedStore>().Ownership.Mismatch.ShouldBeNull();
        Directory.Exists(_directory.Join("1")).ShouldBeFalse();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_disk_with_an_old_ownership_token_causes_no_mismatch_but_old_metadata_does()
    {
        (await FindMismatchAsync()).ShouldBeNull();
        File.Copy(_directory.Join("data", "metadata.db"), _directory.Join("old.db"));
        foreach (var name in new[] { "1", "2" })
        {
            // In the second round, only the disk that missed the first one is online.
            TestFiles.Move(_directory.Join(name), _directory.Join("away"));
            (await FindMismatchAsync()).ShouldBeNull();
            TestFiles.Move(_directory.Join("away"), _directory.Join(name));
        }

        (await FindMismatchAsync()).ShouldBeNull();
        File.Move(_directory.Join("old.db"), _directory.Join("data", "metadata.db"), overwrite: true);
        (await FindMismatchAsync()).ShouldNotBeNull().ShouldContain("older than the storage");

        async Task<string?> FindMismatchAsync()
        {
            await using var server = await StartAsync("1 2");
            return server.Services.GetRequiredService<OpenedStore>().Ownership.Mismatch;
        }
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_scrub_reports_a_corrupt_shard_offline_and_repairs_it_online()
    {
        await using (var server = await StartAsync("1 2 3"))
        {
            await FillAsync(server);
        }

        var shard = Directory.GetDirectories(_directory.Join("1"), "??").SelectMany(Directory.GetFiles).First();
        await File.WriteAllBytesAsync(shard, [1, 2, 3], Token);
        (await RunAsync(ExitCodes.DamageFound, "check", "--deep", "--data", _directory.Join("data"))).ShouldContain(
            "shard-damaged"
        );
        await using (var readOnly = await StartAsync("1 2 3", options => options.Set("server.read_only", "true")))
        {
            await VerifyAsync(readOnly);
        }

        new FileInfo(shard).Length.ShouldBe(3);
        await using (var server = await StartAsync("1 2 3"))
        {
            var run = server
                .Services.GetRequiredService<IntegrityChecks>()
                .TryStartScrub(bytesPerSecond: 0, withChecksums: false, fromStart: true)
                .ShouldNotBeNull();
            await TestTimeout.UntilAsync(() => run.State == CheckState.Done);
            await WaitForRepairAsync(server.Services.GetRequiredService<PoolObjectStorage>());
        }

        await RunAsync(
            ExitCodes.Success,
            "check",
            "--deep",
            "--data",
            _directory.Join("data"),
            _directory.Join("1"),
            _directory.Join("2"),
            _directory.Join("3")
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_pool_is_exported_backed_up_and_restored_to_other_disks()
    {
        await using (var server = await StartAsync("1 2 3"))
        {
            await FillAsync(server);
        }

        var (data, export, backup) = (
            _directory.Join("data"),
            _directory.Join("export.json"),
            _directory.Join("backup")
        );
        await RunAsync(ExitCodes.Success, "backup", backup, "--with-root-key", "--data", data);
        await RunAsync(ExitCodes.Success, "meta", "export", export, "--include-credentials", "--data", data);
        Array.ForEach(Directory.GetFiles(data, "metadata.db*"), File.Delete);
        (await RunAsync(ExitCodes.Success, "meta", "import", export, "--data", data)).ShouldNotContain("not checked");
        await using (var imported = await StartAsync("1 2 3"))
        {
            await VerifyAsync(imported);
        }

        Directory.Delete(data, recursive: true);
        var config = _directory.Join("restore.yaml");
        await File.WriteAllTextAsync(
            config,
            $"storage:\n  disks:\n    - {_directory.Join("4")}\n    - {_directory.Join("5")}\n",
            Token
        );
        await RunAsync(ExitCodes.Success, "restore", backup, "--data", data, "--config", config);
        Directory.Delete(_directory.Join("4"), recursive: true);
        await using var restored = await StartAsync("4 5");
        await VerifyAsync(restored);
    }

    [Theory]
    [InlineData("storage.disks", "/a,/a/", "listed twice")]
    [InlineData("storage.disks", "/a,/a/b", "is inside")]
    [InlineData("storage.disks", "/mnt/d{1...4}", "list each directory")]
    [InlineData("storage.code", "4-2", "such as 4+2")]
    [InlineData("storage.code", "4+9", "at most")]
    public void An_invalid_setting_is_explained(string key, string value, string reason) =>
        Should
            .Throw<ConfigurationException>(() =>
                new TestServerOptions { DataDirectory = _directory.Path }
                    .Set(key, value)
                    .Load(ownedDirectory: null)
            )
            .Message.ShouldContain(reason);

    [Theory]
    [InlineData("")]
    [InlineData("1 2 3")]
    public async Task A_code_that_needs_more_disks_is_rejected_before_any_is_created(string disks)
    {
        (
            await Should.ThrowAsync<CommandException>(() =>
                StartAsync(disks, options => options.Set("storage.code", "4+2"))
            )
        ).Message.ShouldContain("needs 6 disks");

        Directory.GetFiles(_directory.Path, "disk*.json", SearchOption.AllDirectories).ShouldBeEmpty();
    }

    [Fact]
    public async Task Disks_on_the_command_line_replace_those_in_the_file()
    {
        var file = _directory.Join("bleepstore.yaml");
        await File.WriteAllTextAsync(file, "storage:\n  disks:\n    - /a,b\n    - /c\n    - /d\n", Token);
        var (variables, flags) = (new Dictionary<string, string>(), new Dictionary<string, SourcedValue>());
        var inFile = ConfigurationLoader.Load(file, variables, flags).Storage.Disks;
        inFile.Select(Path.GetFileName).ShouldBe(["a,b", "c", "d"]);

        (flags["storage:disks:0"], flags["storage:disks:1"]) = (new("/x", "DIR"), new("/y", "DIR"));

        ConfigurationLoader.Load(file, variables, flags).Storage.Disks.Select(Path.GetFileName).ShouldBe(["x", "y"]);
    }

    private static string KeyOf(int size) => size.ToString(CultureInfo.InvariantCulture);

    private static async Task FillAsync(TestServer server)
    {
        await server.Client.PutBucketAsync(Bucket, Token);
        await Task.WhenAll(
            Sizes.Select(async size =>
            {
                await using var body = new MemoryStream(TestBytes.Make(size));
                (
                    await server.Client.PutObjectAsync(
                        new PutObjectRequest
                        {
                            BucketName = Bucket,
                            Key = KeyOf(size),
                            InputStream = body,
                        },
                        Token
                    )
                ).HttpStatusCode.ShouldBe(HttpStatusCode.OK);
            })
        );
    }

    private static async Task VerifyAsync(TestServer server)
    {
        foreach (var size in Sizes)
        {
            using var response = await server.Client.GetObjectAsync(Bucket, KeyOf(size), Token);
            await using var body = new MemoryStream();
            await response.ResponseStream.CopyToAsync(body, Token);
            body.ToArray().AsSpan().SequenceEqual(TestBytes.Make(size)).ShouldBeTrue(KeyOf(size));
        }
    }

    private static Task WaitForRepairAsync(PoolObjectStorage pool) =>
        TestTimeout.UntilAsync(async () =>
            await pool.RefreshStatusAsync(Token) is { IsSurveying: false, Queued.Blobs: 0 }
        );

    private static async Task<string> RunAsync(int expected, params string[] arguments)
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var variables = new Dictionary<string, string>
        {
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off",
            ["BLEEPSTORE__STORAGE__MIN_FREE"] = "0",
        };
        (await CommandLineApp.RunAsync(arguments, variables, output, errors)).ShouldBe(
            expected,
            output.ToString() + errors
        );
        return output.ToString() + errors;
    }

    /// <summary>Starts a server with one disk directory for each character.</summary>
    /// <param name="faulty">The file system of the directory <c>1</c>.</param>
    private Task<TestServer> StartAsync(
        string disks,
        Action<TestServerOptions>? configure = null,
        IFileSystem? faulty = null
    ) =>
        TestServer.StartAsync(options =>
        {
            options.DataDirectory = _directory.Join("data");
            options.Set(
                "storage.disks",
                string.Join(
                    ',',
                    disks.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(name => _directory.Join(name))
                )
            );
            options.ConfigureDisks = settings =>
                settings with
                {
                    ProbeInterval = TimeSpan.FromMilliseconds(20),
                    StallProbes = 5_000,
                    FileSystemOf = path =>
                        path == _directory.Join("1") && faulty is not null ? faulty : settings.FileSystemOf(path),
                };
            configure?.Invoke(options);
        });
}
