using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Tests.Faults;

namespace BleepStore.Tests.Storage.FileSystem;

/// <summary>The physical file system keeps its promises when a system call fails or is unsupported.</summary>
[Part(Parts.Faults)]
public sealed class FileSystemFaultTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly RecordingFatalErrors _fatalErrors = new();
    private readonly PhysicalFileSystem _files;

    public FileSystemFaultTests() => _files = new PhysicalFileSystem(_fatalErrors);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public Task A_rename_never_replaces_a_file_on_NFS_or_FUSE() =>
        FaultLibrary.RunAsync(faults =>
        {
            File.WriteAllText(_directory.Join("new"), "new");
            File.WriteAllText(_directory.Join("blob"), "blob");
            faults.Fail("noreplace", _directory.Path, LinuxCalls.InvalidArgument);

            Should.Throw<IOException>(() => _files.Rename(_directory.Join("new"), _directory.Join("blob")));
            _files.Rename(_directory.Join("new"), _directory.Join("free"));

            File.ReadAllText(_directory.Join("blob")).ShouldBe("blob");
            File.ReadAllText(_directory.Join("free")).ShouldBe("new");
        });

    [Fact]
    public Task A_failed_directory_sync_is_fatal_unless_it_is_unsupported() =>
        FaultLibrary.RunAsync(faults =>
        {
            using var byPath = new PhysicalDirectory(handle: null, _directory.Path, _fatalErrors);
            faults.Fail("sync", _directory.Path + "$", LinuxCalls.InvalidArgument);
            _files.CreateDirectory(_directory.Join("a")).ShouldBeTrue();
            _fatalErrors.Errors.ShouldBeEmpty();

            faults.Fail("sync", _directory.Path + "$");

            Should.Throw<DurabilityLostException>(() => _files.CreateDirectory(_directory.Join("b")));
            Should.Throw<DurabilityLostException>(() => _files.CreateDirectories(_directory.Path, ["c"]));
            Should.Throw<DurabilityLostException>(byPath.Sync);
        });

    [Fact]
    public Task A_full_disk_is_reported_as_full_and_leaves_no_new_file() =>
        FaultLibrary.RunAsync(faults =>
        {
            using var file = _files.CreateFile(_directory.Join("old"), 0);
            faults.Fail("allocate", _directory.Path, LinuxCalls.NoSpace);
            faults.Fail("truncate", _directory.Path, LinuxCalls.NoSpace);

            Should.Throw<StorageFullException>(() => _files.CreateFile(_directory.Join("new"), 1000));
            File.Exists(_directory.Join("new")).ShouldBeFalse();
            Should.Throw<StorageFullException>(() => file.SetLength(1000));
            Should.Throw<StorageFullException>(() => file.PunchHole(0, 1000));

            faults.Fail("create", _directory.Path, LinuxCalls.NoSpace);
            Should.Throw<StorageFullException>(() => _files.Lock(_directory.Join("lock")));
        });

    [Fact]
    public Task A_direct_write_reports_a_failing_or_full_disk_and_leaves_the_file_usable_after_a_refusal() =>
        FaultLibrary.RunAsync(faults =>
        {
            using var file = _files.CreateFile(_directory.Join("blob"), 0);
            using var buffer = new DirectBuffers(64 << 20, TimeProvider.System).TryRent().ShouldNotBeNull();
            var block = buffer.Memory[..8192];
            TestBytes.Fill(block.Span, offset: 0);
            file.TryWriteDirect(block.Span, 0).ShouldBeTrue();

            // Btrfs and tmpfs accept any alignment.
            if (new DriveInfo(_directory.Path).DriveFormat is "ext2" or "ext3" or "ext4" or "xfs")
            {
                file.TryWriteDirect(block.Span.Slice(1, 4096), 8192).ShouldBeFalse();
            }

            faults.Fail("short", _directory.Path);
            file.TryWriteDirect(block.Span, 8192).ShouldBeFalse();
            faults.Fail("direct", _directory.Path, LinuxCalls.InvalidArgument);
            file.TryWriteDirect(block.Span, 8192).ShouldBeFalse();
            faults.Fail("direct", _directory.Path, LinuxCalls.NoSpace);
            Should.Throw<StorageFullException>(() => file.TryWriteDirect(block.Span, 8192));
            faults.Fail("direct", _directory.Path, LinuxCalls.QuotaExceeded);
            Should.Throw<StorageFullException>(() => file.TryWriteDirect(block.Span, 8192));

            // Failing drives also return ENODATA, ETIMEDOUT and EREMOTEIO.
            foreach (var error in (int[])[FaultLibrary.InputOutputError, 61, 110, 121])
            {
                faults.Fail("direct", _directory.Path, error);
                Should.Throw<IOException>(() => file.TryWriteDirect(block.Span, 8192)).HResult.ShouldBe(error);
            }

            file.Write(TestBytes.Make(5001, offset: 8192), 8192);
            var stored = new byte[file.Length];
            file.Read(stored, 0);
            stored.ShouldBe(TestBytes.Make(8192 + 5001));
        });

    [Fact]
    public Task A_file_system_without_preallocation_holes_or_links_is_usable() =>
        FaultLibrary.RunAsync(faults =>
        {
            faults.Fail("allocate", _directory.Path, LinuxCalls.NotSupported);
            faults.Fail("link", _directory.Path, LinuxCalls.NotPermitted);

            using var file = _files.CreateFile(_directory.Join("f"), 1000);

            file.PunchHole(0, 1000).ShouldBeFalse();
            _files.TryLink(_directory.Join("f"), _directory.Join("link")).ShouldBeFalse();
        });
}
