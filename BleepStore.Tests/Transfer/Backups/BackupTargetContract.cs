using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>The contract of every backup target.</summary>
public abstract class BackupTargetContract : IAsyncLifetime
{
    private protected IBackupTarget Target { get; set; } = null!;

    private protected static CancellationToken Token => TestContext.Current.CancellationToken;

    public abstract ValueTask InitializeAsync();

    public virtual async ValueTask DisposeAsync()
    {
        await Target.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task A_file_is_read_back_whole_and_in_ranges()
    {
        var content = TestBucket.Bytes(300_000);
        await Target.WriteAsync("packs/run/1", content, Token);
        var buffer = new byte[400_000];
        (await Target.ReadAsync("packs/run/1", 0, buffer, Token)).ShouldBe(content.Length);
        buffer[..content.Length].ShouldBe(content);
        (await Target.ReadAsync("packs/run/1", 100_000, buffer.AsMemory(0, 10), Token)).ShouldBe(10);
        buffer[..10].ShouldBe(content[100_000..100_010]);
        (await Target.ReadAsync("packs/run/1", content.Length - 3, buffer, Token)).ShouldBe(3);
        (await Target.ReadAsync("packs/run/1", content.Length, buffer, Token)).ShouldBe(0);
    }

    [Fact]
    public async Task The_last_write_wins_and_deleted_files_are_gone()
    {
        await Target.WriteAsync("snapshots/a.json", "first"u8.ToArray(), Token);
        await Target.WriteAsync("snapshots/a.json", "second"u8.ToArray(), Token);
        var buffer = new byte[100];
        (await Target.ReadAsync("snapshots/a.json", 0, buffer, Token)).ShouldBe(6);
        await Target.DeleteAsync("snapshots/a.json", Token);
        await Target.DeleteAsync("snapshots/a.json", Token);
        (await Target.ReadAsync("snapshots/a.json", 0, buffer, Token)).ShouldBeNull();
        (await Target.ReadAsync("nowhere/b", 0, buffer, Token)).ShouldBeNull();
    }

    [Fact]
    public async Task A_folder_lists_its_files_in_order_and_no_others()
    {
        (await ListAsync("packs")).ShouldBeEmpty();
        foreach (
            var name in new[] { "packs/b/00000002", "packs/a/00000001", "packs/b/00000001", "packsx/c", "backup.json" }
        )
        {
            await Target.WriteAsync(name, new byte[7], Token);
        }

        (await ListAsync("packs")).ShouldBe([
            new("packs/a/00000001", 7),
            new("packs/b/00000001", 7),
            new("packs/b/00000002", 7),
        ]);
    }

    private async Task<List<BackupFile>> ListAsync(string folder)
    {
        var files = new List<BackupFile>();
        await foreach (var file in Target.ListAsync(folder, Token))
        {
            file.Version.ShouldNotBeEmpty();
            files.Add(file with { Version = "" });
        }

        return files;
    }
}

/// <summary>The contract on a folder.</summary>
public sealed class FolderTargetTests : BackupTargetContract
{
    private readonly TemporaryDirectory _directory = new();

    public override ValueTask InitializeAsync()
    {
        Target = new FolderTarget(Path.Combine(_directory.Path, "new", "folder"));
        return ValueTask.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Incomplete_files_of_a_killed_backup_are_not_listed_and_do_not_block_writes()
    {
        await Target.WriteAsync("packs/a/1", new byte[5], Token);
        var file = Path.Combine(Target.Name, "packs", "a", "1");
        File.Move(file, file + ".unfinished");
        var names = new List<string>();
        await foreach (var found in Target.ListAsync("packs", Token))
        {
            names.Add(found.Name);
        }

        names.ShouldBeEmpty();
        await Target.WriteAsync("packs/a/1", new byte[6], Token);
        Directory.GetFiles(Path.GetDirectoryName(file)!).ShouldBe([file]);
        File.Move(file, file + ".unfinished");
        await Target.RemoveUnfinishedAsync(name => name == "packs/a/1", Token);
        Directory.GetFiles(Path.GetDirectoryName(file)!).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_unreadable_folder_does_not_count_as_empty()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Creates a symbolic link.");

        // A link to itself is unreadable even for root.
        File.CreateSymbolicLink(_directory.Join("new"), _directory.Join("new"));

        var error = await Should.ThrowAsync<BackupTargetException>(async () =>
            await Target.ListAsync("packs", Token).ToListAsync(Token)
        );
        error.Message.ShouldContain(Target.Name);
        await Should.ThrowAsync<BackupTargetException>(async () =>
            await Target.ReadAsync("packs/a", 0, new byte[1], Token)
        );
    }

    [Fact]
    public async Task The_error_for_an_unwritable_folder_names_it()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "new"), "a file in its place", Token);
        var error = await Should.ThrowAsync<BackupTargetException>(async () =>
            await Target.WriteAsync("backup.json", new byte[1], Token)
        );
        error.Message.ShouldContain(Path.Combine(_directory.Path, "new"));
    }
}

/// <summary>The contract through the encryption.</summary>
public sealed class EncryptedTargetContractTests : BackupTargetContract
{
    private readonly InterruptedTarget _provider = new();

    public override async ValueTask InitializeAsync()
    {
        var target = new EncryptableTarget(_provider, "password");
        Target = target;
        await target.Key.PrepareAsync(Token);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _provider.DisposeAsync();
    }

    [Fact]
    public async Task Every_range_of_files_around_the_frame_size_is_read_back()
    {
        const int frame = FileCipher.PlainFrameBytes;
        int[] edges = [0, 1, frame - 1, frame, frame + 1, 2 * frame, (3 * frame) + 5];
        foreach (var length in edges)
        {
            var content = TestBucket.Bytes(length);
            await Target.WriteAsync("packs/a", content, Token);
            (await Target.ListAsync("packs", Token).SingleAsync(Token)).Length.ShouldBe(length);
            foreach (var offset in edges.Where(offset => offset <= length))
            {
                foreach (var buffer in edges[1..].Select(count => new byte[count]))
                {
                    var read = await Target.ReadAsync("packs/a", offset, buffer, Token);
                    buffer[..read!.Value].ShouldBe(content[offset..Math.Min(length, offset + buffer.Length)]);
                }
            }
        }
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(FileCipher.FrameBytes + 100, 1)]
    [InlineData((2 * FileCipher.FrameBytes) - 1, 1)]
    public async Task A_flipped_bit_costs_only_its_frame(int position, int frame)
    {
        var content = TestBucket.Bytes(20_000);
        await Target.WriteAsync("packs/a", content, Token);

        _provider.Files["packs/a"][position] ^= 1;

        Array.Clear(content, frame * FileCipher.PlainFrameBytes, FileCipher.PlainFrameBytes);
        (await ReadAllAsync("packs/a")).ShouldBe(content);
    }

    [Fact]
    public async Task A_renamed_or_truncated_file_does_not_pass_as_another()
    {
        var content = TestBucket.Bytes(20_000);
        await Target.WriteAsync("packs/a", content, Token);
        var stored = _provider.Files["packs/a"];

        await _provider.WriteAsync("packs/b", stored, Token);
        await _provider.WriteAsync("packs/a", stored.AsMemory(0, FileCipher.FrameBytes), Token);

        (await ReadAllAsync("packs/b")).ShouldBe(new byte[content.Length]);
        (await ReadAllAsync("packs/a")).ShouldBe([.. content[..FileCipher.PlainFrameBytes], 0]);
    }

    [Fact]
    public async Task The_same_content_is_never_stored_as_the_same_bytes()
    {
        await Target.WriteAsync("packs/a", new byte[100], Token);
        var first = _provider.Files["packs/a"];

        await Target.WriteAsync("packs/a", new byte[100], Token);

        _provider.Files["packs/a"][^50..].ShouldNotBe(first[^50..]);
    }

    private async Task<byte[]> ReadAllAsync(string name)
    {
        var buffer = new byte[30_000];
        return buffer[..(await Target.ReadAsync(name, 0, buffer, Token))!.Value];
    }
}

/// <summary>The contract on an S3 server.</summary>
public sealed class S3TargetTests : BackupTargetContract
{
    private TestServer _server = null!;

    // Backups must not depend on conditional writes, which some providers lack.
    private UnconditionalS3Proxy _proxy = null!;

    public override async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync(options => options.Set("server.buckets.0", "backups"));
        _proxy = await UnconditionalS3Proxy.StartAsync(_server.Endpoint);
        Target = Open("s3://backups/some/prefix/");
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Errors_name_a_missing_bucket_and_missing_keys()
    {
        await using var missing = Open("s3://nobodys");
        (
            await Should.ThrowAsync<BackupTargetException>(async () =>
                await missing.WriteAsync("backup.json", new byte[1], Token)
            )
        ).Message.ShouldContain("NoSuchBucket");
        Should.Throw<BackupTargetException>(() => Open("s3:///prefix")).Message.ShouldContain("has no bucket name");
        Should
            .Throw<BackupTargetException>(() =>
                new S3Target("s3://backups", new S3Access(null, null, null, null, null))
            )
            .Message.ShouldContain("AWS_ACCESS_KEY_ID");
    }

    private S3Target Open(string url) =>
        new(url, new S3Access(_proxy.Url, _server.Region, _server.AccessKey, _server.SecretKey));
}
