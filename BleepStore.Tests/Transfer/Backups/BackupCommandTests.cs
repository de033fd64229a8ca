using System.Globalization;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Commands;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary><c>backup</c> and <c>restore</c> as users run them, on real servers and files.</summary>
public sealed class BackupCommandTests : IDisposable
{
    private readonly BackupFixture _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _bed.Dispose();

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_backup_of_a_running_store_restores_all_object_types_versions_users_and_open_uploads()
    {
        List<string> expected;
        JsonNode key;
        await using (var server = await _bed.Source.StartAsync(options => options.Set("encryption.default", "sse-s3")))
        {
            var client = server.Client;
            await IntegrityFixture.PutAsync(client, "in the metadata", length: 100);
            await IntegrityFixture.PutAsync(client, "empty", length: 0);
            await client.PutBucketVersioningAsync(
                new PutBucketVersioningRequest
                {
                    BucketName = IntegrityFixture.Bucket,
                    VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled },
                },
                Token
            );
            await IntegrityFixture.PutAsync(client, "in a pack", length: 20_000);
            await IntegrityFixture.PutAsync(client, "in a pack", seed: 2, length: 30_000);
            await IntegrityFixture.PutAsync(client, "in a file");
            await IntegrityFixture.PutAsync(client, "in pieces", length: BackupPack.DataSize + 70_000);
            await client.DeleteObjectAsync(IntegrityFixture.Bucket, "in a file", Token);
            await IntegrityFixture.PutPartsAsync(client, "of parts", 3, 1, 3);
            await IntegrityFixture.PutPartsAsync(client, "still open", 2);
            key = await MakeUserAsync(server);
            await _bed.BackUpAsync(server, "--with-root-key");
            expected = await BackupFixture.DescribeAsync(client);
        }

        await _bed.RestoreAsync();
        await using var restored = await _bed.Restored.StartAsync();
        (await BackupFixture.DescribeAsync(restored.Client)).ShouldBe(expected);
        var uploads = (
            await restored.Client.ListMultipartUploadsAsync(IntegrityFixture.Bucket, Token)
        ).MultipartUploads;
        var open = uploads.ShouldHaveSingleItem();
        (
            await restored.Client.ListPartsAsync(IntegrityFixture.Bucket, open.Key, open.UploadId, Token)
        ).Parts.Count.ShouldBe(2);
        using var ann = restored.CreateClient(
            key["access_key"]!.GetValue<string>(),
            key["secret_key"]!.GetValue<string>()
        );
        (
            await ann.ListObjectsV2Async(new ListObjectsV2Request { BucketName = IntegrityFixture.Bucket }, Token)
        ).KeyCount.ShouldBe(5);
        await IntegrityFixture.PutAsync(restored.Client, "new after it");
    }

    [Fact]
    public async Task An_offline_backup_does_not_modify_the_store()
    {
        await _bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        var before = _bed.Source.Snapshot();
        await _bed.BackUpAsync(server: null);
        _bed.Source.Snapshot().ShouldBe(before);
        _bed.BringRootKey();
        await _bed.RestoreAsync();
        var (_, listed, _) = await _bed.Source.RunAsync("backup", "list", _bed.Target);
        listed.ShouldContain("1 object in 1 bucket,");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_snapshot_is_consistent_under_continuous_writes()
    {
        const int kept = 20;
        await using (var server = await _bed.Source.StartAsync())
        {
            using var end = new CancellationTokenSource();
            var written = new TaskCompletionSource();
            var writer = WriteAsync(server.Client, kept, written, end.Token);
            await written.Task.WaitAsync(Token);
            await _bed.BackUpAsync(server, "--with-root-key");
            await _bed.BackUpAsync(server, "--with-root-key");
            await end.CancelAsync();
            await writer;
        }

        await _bed.RestoreAsync();
        await using var restored = await _bed.Restored.StartAsync();
        var keys = (
            await restored.Client.ListObjectsV2Async(
                new ListObjectsV2Request { BucketName = IntegrityFixture.Bucket },
                Token
            )
        )
            .S3Objects.Select(item => int.Parse(item.Key, CultureInfo.InvariantCulture))
            .ToList();
        keys.Count.ShouldBeInRange(kept, kept + 1);
        keys.ShouldBe(
            Enumerable.Range(keys[0], keys.Count),
            "the snapshot must hold consecutive keys, because objects were written and deleted in order"
        );
        foreach (var key in keys)
        {
            using var answer = await restored.Client.GetObjectAsync(IntegrityFixture.Bucket, Name(key), Token);
            using var content = new MemoryStream();
            await answer.ResponseStream.CopyToAsync(content, Token);
            content.ToArray().ShouldBe(TestBucket.Bytes(LengthOf(key), key));
        }
    }

    [Fact]
    public async Task Corrupt_objects_are_reported_and_all_others_are_saved()
    {
        await _bed.Source.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "damaged");
            await IntegrityFixture.PutAsync(client, "sound");
        });
        IntegrityFixture.FlipBit(_bed.Source.BlobFiles()[0], 100);
        var (exitCode, output, _) = await _bed.Source.RunAsync("backup", _bed.Target);
        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("blob-damaged: photos/damaged");
        _bed.BringRootKey();
        (exitCode, output, _) = await _bed.Restored.RunAsync("restore", _bed.Target);
        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("blob-missing: photos/damaged");
        (await _bed.Restored.CheckAsync("check")).ShouldFind(
            "blob-missing",
            "damaged",
            IntegrityFixture.BlobOf(_bed.Source.BlobFiles()[0])
        );
    }

    [Fact]
    public async Task A_restore_reports_that_it_needs_an_empty_destination_and_the_root_key()
    {
        await _bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        await _bed.BackUpAsync(server: null);
        var (exitCode, _, errors) = await _bed.Source.RunAsync("restore", _bed.Target);
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        errors.ShouldContain("A store already exists");
        (exitCode, _, errors) = await _bed.Restored.RunAsync("restore", _bed.Target);
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        errors.ShouldContain("needs the root key");
        errors.ShouldContain("another data directory, pass --data");
        Directory.Exists(_bed.Restored.Data).ShouldBeFalse();
        _bed.BringRootKey();
        Directory.CreateDirectory(_bed.Restored.Objects);
        await File.WriteAllTextAsync(Path.Combine(_bed.Restored.Objects, "letter.txt"), "mine", Token);
        (exitCode, _, errors) = await _bed.Restored.RunAsync("restore", _bed.Target);
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        errors.ShouldContain("is not empty");
        (exitCode, _, errors) = await _bed.Restored.RunAsync("restore", _bed.Target, "--snapshot", "2001-02-03");
        exitCode.ShouldBe(ExitCodes.Failure);
        errors.ShouldContain("There is no snapshot 2001-02-03");
    }

    [Fact]
    public async Task An_interrupted_restore_starts_over()
    {
        await _bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        await _bed.BackUpAsync(server: null);
        _bed.BringRootKey();
        await _bed.RestoreAsync();
        // Simulate a kill before the last step.
        File.Move(_bed.Restored.Database, _bed.Restored.Database + LocalRestoreTarget.UnfinishedSuffix);
        (await Should.ThrowAsync<CommandException>(() => _bed.Restored.StartAsync())).Message.ShouldContain(
            "Run 'bleepstore restore'"
        );
        await _bed.RestoreAsync();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_store_is_restored_to_another_engine_and_backend_and_serves_only_after_completion()
    {
        List<string> expected = [];
        await _bed.Source.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "large");
            await IntegrityFixture.PutAsync(client, "small", length: 100);
            await IntegrityFixture.PutPartsAsync(client, "parts", 2, 1, 2);
            expected = await BackupFixture.DescribeAsync(client);
        });
        await _bed.BackUpAsync(server: null);
        _bed.BringRootKey();
        var settings = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["BLEEPSTORE__DATA"] = _bed.Restored.Data,
            ["BLEEPSTORE__METADATA__ENGINE"] = "local",
            ["BLEEPSTORE__STORAGE__BACKEND"] = "sqlite",
        };
        const string notice =
            "This store was restored from a backup. If it replaces the original, stop the original, start this server, and run "
            + "'bleepstore storage claim --all'. For a test restore or a clone, do not run that command. See docs/operate/move.md.\n";
        (await RunAsync("restore")).ShouldBe((ExitCodes.Success, notice));
        var (exitCode, errors) = await RunAsync("restore");
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        errors.ShouldContain("is not empty");
        (await RunAsync("check")).ShouldBe((ExitCodes.Success, ""));
        await using (var server = await StartAsync())
        {
            (await BackupFixture.DescribeAsync(server.Client)).ShouldBe(expected);
        }

        // Simulate a kill before the last step.
        await using (
            var metadata = await MetadataStoreFactory.OpenAsync(
                ConfigurationLoader
                    .Load(file: null, settings, new Dictionary<string, SourcedValue>(StringComparer.Ordinal))
                    .Metadata,
                new HostEnvironmentValues { Variables = settings },
                isReadOnly: false,
                Token
            )
        )
        {
            await metadata.ExecuteAsync(
                new StartBoot
                {
                    Time = DateTimeOffset.UnixEpoch,
                    Node = uint.MaxValue,
                    RootHighestBoot = 0,
                },
                Token
            );
        }

        (await Should.ThrowAsync<CommandException>(StartAsync)).Message.ShouldContain("is incomplete");
        (exitCode, errors) = await RunAsync("restore");
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        errors.ShouldContain("interrupted restore");

        async Task<(int ExitCode, string Errors)> RunAsync(string command)
        {
            await using var output = new StringWriter();
            await using var complaints = new StringWriter();
            var code = await CommandLineApp.RunAsync(
                command == "restore" ? [command, _bed.Target] : [command],
                settings,
                output,
                complaints
            );

            // A slow run also prints its progress.
            return (
                code,
                string.Join(
                    '\n',
                    complaints.ToString().Split('\n').Where(line => !line.Contains("%, ", StringComparison.Ordinal))
                )
            );
        }

        Task<TestServer> StartAsync() =>
            TestServer.StartAsync(options =>
            {
                options.DataDirectory = _bed.Restored.Data;
                options.Set("data", _bed.Restored.Data);
                options.Set("metadata.engine", "local");
                options.Set("storage.backend", "sqlite");
            });
    }

    [Fact]
    public async Task A_concurrent_backup_is_rejected_and_a_stopped_backup_exits_as_interrupted()
    {
        await using var server = await _bed.Source.StartAsync();
        await IntegrityFixture.PutAsync(server.Client, "a");
        await IntegrityFixture.PutAsync(server.Client, "b");
        var url = server.AdminEndpoint!.ToString();
        // The rate limit keeps it running until it is stopped.
        var first = _bed.Source.RunAsync("backup", _bed.Target, "--url", url, "--rate", "1000");
        var slot = server.Services.GetRequiredService<BackupJobs>().Slot;
        while (slot.Run is not { State: CheckState.Running })
        {
            await Task.Yield();
        }

        var (exitCode, _, errors) = await _bed.Source.RunAsync("backup", _bed.Target, "--url", url);
        exitCode.ShouldBe(ExitCodes.Failure);
        errors.ShouldContain("is running");
        await slot.StopAsync();
        (await first).ExitCode.ShouldBe(ExitCodes.Interrupted);
        await _bed.BackUpAsync(server);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Findings_and_restore_results_of_a_running_server_reach_the_command()
    {
        await using var server = await _bed.Source.StartAsync();
        string[] remote = ["--url", server.AdminEndpoint!.ToString()];
        await IntegrityFixture.PutAsync(server.Client, "lost");
        await IntegrityFixture.PutAsync(server.Client, "changed\u001b[2J", length: 100);
        await _bed.BackUpAsync(server);
        File.Delete(_bed.Source.BlobFiles().Single());
        await IntegrityFixture.PutAsync(server.Client, "changed\u001b[2J", length: 200);

        var (exitCode, output, _) = await _bed.Source.RunAsync("backup", [_bed.Target + "-second", .. remote]);
        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("blob-missing: photos/lost");
        (exitCode, output, _) = await _bed.Source.RunAsync(
            "restore",
            [_bed.Target, "--bucket", IntegrityFixture.Bucket, .. remote]
        );
        exitCode.ShouldBe(ExitCodes.Success, output);
        output.ShouldContain("Restored 1 version (");
        output.ShouldContain("conflict: changed");
        output.ShouldNotContain('\u001b');
        (await _bed.Restored.RunAsync("restore", _bed.Target, "--dry-run")).ExitCode.ShouldBe(ExitCodes.Usage);
    }

    [Fact]
    public async Task A_corrupt_inline_body_makes_the_snapshot_incomplete()
    {
        await _bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "small", length: 100));
        _bed.Source.ExecuteSql("UPDATE inline_bodies SET body = zeroblob(length(body))");
        (await _bed.Source.RunAsync("backup", _bed.Target)).ExitCode.ShouldBe(ExitCodes.DamageFound);
        (await _bed.Source.RunAsync("backup", "verify", _bed.Target)).Output.ShouldContain("photos/small");
    }

    [Fact]
    public async Task An_interrupted_restore_does_not_authorize_deleting_the_original_storage()
    {
        await _bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        await _bed.BackUpAsync(server: null, "--with-root-key");
        await _bed.RestoreAsync();
        File.Move(_bed.Restored.Database, _bed.Restored.Database + LocalRestoreTarget.UnfinishedSuffix);
        Directory.Delete(_bed.Restored.Objects, recursive: true);
        TestFiles.Move(_bed.Source.Objects, _bed.Restored.Objects);
        // Storage written by earlier releases has no owner file.
        File.Delete(Path.Combine(_bed.Restored.Objects, "owner.json"));

        (await _bed.Restored.RunAsync("restore", _bed.Target)).Errors.ShouldContain("is not empty");
        _bed.Restored.BlobFiles().ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_restore_does_not_adopt_a_leftover_WAL()
    {
        await _bed.Source.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        await _bed.BackUpAsync(server: null);
        _bed.BringRootKey();
        await File.WriteAllTextAsync(_bed.Restored.Database + "-wal", "commits of another database", Token);
        (await _bed.Restored.RunAsync("restore", _bed.Target)).Errors.ShouldContain("-wal");
    }

    private async Task<JsonNode> MakeUserAsync(TestServer server)
    {
        var url = server.AdminEndpoint!.ToString();
        (await _bed.Source.RunAsync("user", "create", "ann", "--url", url)).ExitCode.ShouldBe(ExitCodes.Success);
        (
            await _bed.Source.RunAsync(
                "user",
                "policy",
                "attach",
                "ann",
                "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess",
                "--url",
                url
            )
        ).ExitCode.ShouldBe(ExitCodes.Success);
        return JsonNode.Parse((await _bed.Source.RunAsync("user", "key", "create", "ann", "--url", url)).Output)!;
    }

    private static async Task WriteAsync(
        AmazonS3Client client,
        int kept,
        TaskCompletionSource written,
        CancellationToken end
    )
    {
        for (var key = 0; !end.IsCancellationRequested; key++)
        {
            await IntegrityFixture.PutAsync(client, Name(key), seed: key, length: LengthOf(key));
            if (key >= kept)
            {
                await client.DeleteObjectAsync(IntegrityFixture.Bucket, Name(key - kept), Token);
                written.TrySetResult();
            }
        }
    }

    private static string Name(int key) => key.ToString("D8", CultureInfo.InvariantCulture);

    private static int LengthOf(int key) =>
        (key % 4) switch
        {
            0 => 100,
            1 => 10_000,
            2 => 60_000,
            _ => 300_000,
        };
}
