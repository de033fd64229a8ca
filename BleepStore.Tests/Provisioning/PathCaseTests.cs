using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata.Files;
using BleepStore.Provisioning.Store;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning;

/// <summary>
/// A path in another case names the same store only if its directory ignores case. Each test expects what is right for the file system of the
/// temporary directory. To test both kinds on Linux, also run them with <c>TMPDIR</c> on exFAT.
/// </summary>
public sealed class PathCaseTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly bool _ignoresCase;

    public PathCaseTests()
    {
        Directory.CreateDirectory(Lower);
        _ignoresCase = Directory.Exists(Upper);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Lower => _directory.Join("store");

    private string Upper => _directory.Join("STORE");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Two_spellings_are_the_same_only_if_they_reach_one_entry()
    {
        PathCase.IsSame(Lower, Upper).ShouldBe(_ignoresCase);
        PathCase.IsSame(Upper, Lower).ShouldBe(_ignoresCase);

        Directory.CreateDirectory(Upper);

        PathCase.IsSame(Path.Join(Lower, "file"), Path.Join(Upper, "file")).ShouldBe(_ignoresCase);
        PathCase.IsSame(_directory.Join("missing"), _directory.Join("MISSING")).ShouldBeFalse();
        PathCase.IsSame("s3://bucket/prefix", "s3://bucket/PREFIX").ShouldBeFalse();
    }

    [Fact]
    public void A_drive_letter_has_no_case()
    {
        var root = Path.GetPathRoot(Lower)!;
        var rest = Lower[root.Length..];

        PathCase.IsSame(root.ToLowerInvariant() + rest, root.ToUpperInvariant() + rest).ShouldBeTrue();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_store_counts_as_moved_only_if_it_is_in_another_directory(bool isCopied)
    {
        await using var first = new TestDeployment(Lower);
        await first.StartAsync();
        await first.StopAsync();
        if (!_ignoresCase)
        {
            Action<string, string> relocate = isCopied ? TestDeployment.CopyDirectory : Directory.Move;
            relocate(Lower, Upper);
        }

        await using var second = first.At(Upper);
        await second.StartAsync();

        var ownership = second.Server.Services.GetRequiredService<OpenedStore>().Ownership;
        (await ownership.Clones.IsOriginalAsync(Token)).ShouldBe(_ignoresCase);
    }

    [Fact]
    public async Task Backups_continue_their_timeline_only_in_the_same_directory()
    {
        var target = _directory.Join("backups");
        await using var first = new TestDeployment(Lower);
        await first.StartAsync();
        await first.StopAsync();
        await first.RunSuccessfullyAsync("backup", target);
        if (!_ignoresCase)
            TestDeployment.CopyDirectory(Lower, Upper);

        await using var second = first.At(Upper);
        await second.RunSuccessfullyAsync("backup", target, "--keep", "1");

        Directory.GetFiles(Path.Join(target, "snapshots"), "*.json").Length.ShouldBe(_ignoresCase ? 1 : 2);
    }

    [Fact]
    public void A_backup_gets_the_settings_of_a_target_only_in_the_same_directory() =>
        BackupTargets.AreSame(Lower, Upper).ShouldBe(_ignoresCase);

    [Fact]
    public void Two_backup_targets_overlap_only_in_the_same_directory()
    {
        var variables = new Dictionary<string, string>
        {
            ["BLEEPSTORE__BACKUP__TARGETS__0__TARGET"] = Lower,
            ["BLEEPSTORE__BACKUP__TARGETS__0__INTERVAL"] = "1d",
            ["BLEEPSTORE__BACKUP__TARGETS__1__TARGET"] = Path.Join(Upper, "inner"),
            ["BLEEPSTORE__BACKUP__TARGETS__1__INTERVAL"] = "1d",
        };

        var error = Record.Exception(() =>
            ConfigurationLoader.Load(file: null, variables, new Dictionary<string, SourcedValue>())
        );

        (error?.Message.Contains("overlaps", StringComparison.Ordinal)).ShouldBe(_ignoresCase ? true : null);
    }

    [Fact]
    public void A_copy_of_the_database_cannot_take_the_storage_by_spelling_it_differently()
    {
        var token = OwnershipToken.Create(1);
        var original = new DatabaseIdentity(Id: null, Path.Join(Lower, "metadata.db"));
        File.WriteAllText(original.Path!, "");
        var marker = new OwnerMarker("storage", token, original, Lower);

        var copy = new OwnershipSettings(original with { Path = _directory.Join("copy.db") }, Upper);
        var same = new OwnershipSettings(original with { Path = Path.Join(Upper, "metadata.db") }, Lower);

        (copy.FindMismatch(marker, [token]) is not null).ShouldBe(_ignoresCase);
        (same.FindMismatch(marker, [token]) is null).ShouldBe(_ignoresCase);
    }

    [Fact]
    public void A_recovery_stays_valid_only_in_the_same_directory()
    {
        StoreHome.RecordRecovery(Path.Join(Lower, "metadata.db"));
        if (!_ignoresCase)
            TestFiles.Move(Lower, Upper);

        StoreHome.IsRecovered(Path.Join(Upper, "metadata.db")).ShouldBe(_ignoresCase);
    }

    [Fact]
    public void A_claim_does_not_mistake_its_own_lock_for_that_of_the_original()
    {
        using var locked = MetadataFiles.LockDirectory(Lower);

        MetadataFiles.IsLockedByAnother(Lower, own: Upper).ShouldBe(!_ignoresCase);
    }
}
