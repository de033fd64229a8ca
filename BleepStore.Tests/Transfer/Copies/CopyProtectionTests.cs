using Amazon.S3.Model;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Tests.Transfer.Replication.Destinations;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Rewind;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>Each path that copies objects, against each protection of the destination, under each server setting that affects it.</summary>
public sealed class CopyProtectionTests(CopyFixture fixture) : IClassFixture<CopyFixture>
{
    private const string Exposed = "makes versions public that were private";
    private const string Closed = "stop being public";
    private const string Counted = "Their ACLs make versions public here. This affects 1 version, such as: by-acl";

    private static readonly string[] Flags =
    [
        "BlockPublicAcls",
        "IgnorePublicAcls",
        "BlockPublicPolicy",
        "RestrictPublicBuckets",
    ];

    public static MatrixTheoryData<string, string> Table => new(["none", "BucketOwnerEnforced", .. Flags], Settings);

    private TestServer Source => fixture.Source;

    [Theory]
    [MemberData(nameof(Table))]
    public async Task An_import_obeys_the_target_and_its_dry_run_and_verification_agree(
        string protection,
        string setting
    )
    {
        var target = fixture[setting];
        var (bucket, _) = await CreateSourceAsync(Source);
        await CreateBucketAsync(target, bucket);
        await ApplyAsync(target, bucket, protection);
        var expected = Predict(protection, setting, hasPolicy: protection != "BlockPublicPolicy");
        var isLost =
            IgnoresPublicAcls(setting)
            || protection is "BlockPublicAcls" or "BlockPublicPolicy" or "BucketOwnerEnforced";

        foreach (
            var options in (string[][])
                [
                    ["--dry-run"],
                    [],
                    [],
                    ["--verify"],
                ]
        )
        {
            string[] accepted = protection == "BucketOwnerEnforced" ? ["--accept-differences", bucket] : [];
            ShouldDescribe(
                await ImportAsync(isLost ? 1 : 0, Source, target, bucket, [.. options, .. accepted]),
                expected
            );
        }

        (await ListPublicAsync(target, bucket)).ShouldBe(expected);
    }

    [Theory]
    [MemberData(nameof(Table))]
    public async Task A_restore_obeys_the_destination_and_says_what_changed(string protection, string setting)
    {
        var (bucket, _) = await CreateSourceAsync(Source);
        var target = await CreateDestinationAsync(bucket, protection, setting);

        var settings = new BucketRestoreSettings(bucket) { AcceptsDifferences = protection == "BucketOwnerEnforced" };

        var notes = await RestoreAsync(Source, target, settings);

        var expected = Predict(protection, setting);
        (await ListPublicAsync(target, bucket)).ShouldBe(expected);
        ShouldDescribe(notes, expected);
    }

    [Theory]
    [MemberData(nameof(Table))]
    public async Task A_replica_obeys_the_destination(string protection, string setting)
    {
        var (bucket, versions) = await CreateSourceAsync(Source);
        var target = await CreateDestinationAsync(bucket, protection, setting);

        await ReplicateAsync(Source, target, bucket, versions);

        (await ListPublicAsync(target, bucket)).ShouldBe(Predict(protection, setting));
    }

    [Theory]
    [MemberData(nameof(Table))]
    public async Task A_rewind_obeys_the_bucket_and_is_not_repeated(string protection, string setting)
    {
        var server = fixture[setting];
        var (bucket, versions) = await CreateSourceAsync(server);
        string[] rewind =
        [
            "bucket",
            "rewind",
            bucket,
            "--to",
            RewindSettings.Format(TimeProvider.System.GetUtcNow()),
            "--yes",
        ];
        await ApplyAsync(server, bucket, protection);
        foreach (var version in versions)
        {
            await SendAsync(server, "DELETE", $"/{bucket}/{version.Key}");
        }

        var output = await RunAsync(0, server, rewind);
        await RunAsync(0, server, rewind);

        (await ListPublicAsync(server, bucket)).ShouldBe(Predict(protection, setting));
        var isAdapted = IgnoresPublicAcls(setting) || protection is "BlockPublicAcls" or "BucketOwnerEnforced";
        output.Contains("differ in their ACL", StringComparison.Ordinal).ShouldBe(isAdapted, output);
        (await server.Client.ListVersionsAsync(bucket, TestContext.Current.CancellationToken)).Versions.Count.ShouldBe(
            3 * versions.Count
        );
    }

    [Theory]
    [InlineData("BlockPublicAcls")]
    [InlineData("IgnorePublicAcls")]
    [InlineData("BlockPublicPolicy")]
    [InlineData("RestrictPublicBuckets")]
    [InlineData("BucketOwnerEnforced")]
    public async Task A_protection_that_comes_with_the_data_changes_no_access(string protection)
    {
        var (bucket, _) = await CreateSourceAsync(Source);
        await ApplyAsync(Source, bucket, protection);
        var expected = await ListPublicAsync(Source, bucket);

        var output = await ImportAsync(0, Source, fixture[Default], bucket);
        output += await ImportAsync(0, Source, fixture[Default], bucket, "--verify");
        output += await RestoreAsync(Source, fixture[Encrypts], new BucketRestoreSettings(bucket));

        (await ListPublicAsync(fixture[Default], bucket)).ShouldBe(expected);
        (await ListPublicAsync(fixture[Encrypts], bucket)).ShouldBe(expected);
        output.ShouldNotContain(Exposed);
        output.ShouldNotContain(Closed);
    }

    [Fact]
    public async Task A_restore_obeys_a_block_that_the_operator_set_even_if_the_snapshot_has_the_same()
    {
        var (bucket, _) = await CreateSourceAsync(Source);
        await ProtectAsync(Source, bucket, "BlockPublicAcls");
        var target = await CreateDestinationAsync(bucket, "BlockPublicAcls", Default);
        await RestoreAsync(Source, target, new BucketRestoreSettings(bucket, Prefix: Private, ToBucket: bucket));

        var notes = await RestoreAsync(Source, target, new BucketRestoreSettings(bucket, ToBucket: bucket));

        (await ListPublicAsync(target, bucket)).ShouldBe([ByPolicy]);
        notes.ShouldContain("the destination bucket has BlockPublicAcls");
    }

    [Fact]
    public async Task A_resumed_restore_keeps_the_ACLs_beside_the_block_that_its_first_run_brought()
    {
        var target = fixture[Default];
        var (bucket, _) = await CreateSourceAsync(Source);
        await ProtectAsync(Source, bucket, "BlockPublicAcls");
        await RestoreAsync(Source, target, new BucketRestoreSettings(bucket, Prefix: Private));

        await RestoreAsync(Source, target, new BucketRestoreSettings(bucket));

        (await ListPublicAsync(target, bucket)).ShouldBe([ByAcl, ByPolicy]);
    }

    [Fact]
    public async Task A_restore_into_the_original_bucket_keeps_the_ACLs_beside_its_block()
    {
        var (bucket, versions) = await CreateSourceAsync(Source);
        var published = versions.Single(version => version.Key == ByAcl);
        await ProtectAsync(Source, bucket, "BlockPublicAcls");

        var notes = await RestoreAsync(Source, Source, new BucketRestoreSettings(bucket), DeleteAsync);

        (await ListPublicAsync(Source, bucket)).ShouldBe([ByAcl, ByPolicy]);
        notes.ShouldContain(Counted);

        Task DeleteAsync() =>
            Source.Client.DeleteObjectAsync(bucket, ByAcl, published.VersionId, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task A_restored_block_does_not_confirm_an_import_into_the_bucket_of_another_account()
    {
        await using var target = await StartWithGuestAsync();
        var bucket = await RestoreBlockOfGuestAsync(target);
        await CreateBucketAsync(Source, bucket);

        (await ImportAsync(1, Source, target, bucket)).ShouldContain("belongs to another account");

        await ImportAsync(0, Source, target, bucket, "--to", bucket);
        await ImportAsync(0, Source, target, bucket);
    }

    [Fact]
    public async Task A_second_restore_does_not_turn_a_restored_block_into_a_confirmed_import()
    {
        await using var target = await StartWithGuestAsync();
        var restored = await RestoreBlockOfGuestAsync(target);
        var bucket = fixture.NewName();
        using var guest = target.CreateClient("guest", "guest-secret");
        await guest.PutBucketAsync(bucket, TestContext.Current.CancellationToken);
        await CreateBucketAsync(Source, bucket);

        await RestoreAsync(target, target, new BucketRestoreSettings(restored, ToBucket: bucket));

        (await ImportAsync(1, Source, target, bucket)).ShouldContain("belongs to another account");
    }

    [Fact]
    public async Task An_empty_bucket_with_a_restored_block_takes_the_settings_of_its_first_import()
    {
        var target = fixture[Default];
        var bucket = fixture.NewName();
        await CreateBucketAsync(Source, bucket);
        await ProtectAsync(Source, bucket, "BlockPublicAcls");
        await RestoreAsync(Source, target, new BucketRestoreSettings(bucket));
        await SendAsync(
            Source,
            "PUT",
            $"/{bucket}?tagging",
            "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
        );

        await ImportAsync(0, Source, target, bucket);

        await ImportAsync(0, Source, target, bucket, "--verify");
    }

    [Fact]
    public async Task A_target_with_the_same_complete_block_imports_a_closed_bucket_cleanly()
    {
        var target = fixture[Default];
        var (bucket, _) = await CreateSourceAsync(Source);
        await CreateBucketAsync(target, bucket);
        await ProtectAsync(Source, bucket, Flags);
        await ProtectAsync(target, bucket, Flags);

        await ImportAsync(0, Source, target, bucket);
        await ImportAsync(0, Source, target, bucket, "--verify");

        (await ListPublicAsync(target, bucket)).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_ACL_that_the_source_server_ignores_takes_no_effect_in_an_import_or_a_replica()
    {
        var source = fixture[MinioMode];
        var (bucket, versions) = await CreateSourceAsync(source);
        var standby = await CreateDestinationAsync(bucket, "none", Encrypts);

        await ImportAsync(0, source, fixture[Default], bucket);
        await ImportAsync(0, source, fixture[Default], bucket, "--verify");
        await ReplicateAsync(source, standby, bucket, versions);

        (await ListPublicAsync(fixture[Default], bucket)).ShouldBe([ByPolicy]);
        (await ListPublicAsync(standby, bucket)).ShouldBe([ByPolicy]);
    }

    [Fact]
    public async Task A_restore_into_a_public_bucket_needs_consent_and_counts_what_it_exposes()
    {
        var target = fixture[Default];
        var (bucket, _) = await CreateSourceAsync(Source);
        await CreateBucketAsync(target, bucket);
        var policy =
            $$"""{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::{{bucket}}","arn:aws:s3:::{{bucket}}/*"]} }""";
        await SendAsync(target, "PUT", $"/{bucket}?policy", policy);

        await Should.ThrowAsync<BackupTargetException>(() =>
            RestoreAsync(Source, target, new BucketRestoreSettings(bucket))
        );
        var notes = await RestoreAsync(Source, target, new BucketRestoreSettings(bucket) { AcceptsDifferences = true });

        notes.ShouldContain($"{Exposed}. This affects 1 version, such as: private");
        notes.ShouldContain(
            "overwrite or delete protected versions. This affects 4 versions, such as: by-acl, private, public/by-policy\n"
        );
        notes.ShouldContain("list keys");
    }

    [Fact]
    public async Task Publishing_the_target_fails_only_the_import_that_copies_private_objects()
    {
        var target = fixture[Default];
        var bucket = fixture.NewName();
        await CreateBucketAsync(Source, bucket);
        await SendAsync(Source, "PUT", $"/{bucket}/public/first", "text");
        await ImportAsync(0, Source, target, bucket);
        await ImportFixture.PublishAsync(target.Client, bucket);

        (await ImportAsync(0, Source, target, bucket)).ShouldContain(Exposed);
        await SendAsync(Source, "PUT", $"/{bucket}/public/second", "text");

        (await ImportAsync(1, Source, target, bucket)).ShouldContain(Exposed);
        (await ImportFixture.ListAsync(target.Client, bucket)).ShouldBe(["public/first"]);
        (await ImportAsync(1, Source, target, bucket, "--verify")).ShouldContain(Exposed);
    }

    [Fact]
    public async Task A_new_tag_does_not_drop_an_ACL_that_was_imported_before_the_block()
    {
        var target = fixture[Default];
        var (bucket, _) = await CreateSourceAsync(Source);
        await ImportAsync(0, Source, target, bucket);
        await ProtectAsync(target, bucket, "BlockPublicAcls");
        await SendAsync(
            Source,
            "PUT",
            $"/{bucket}/{ByAcl}?tagging",
            "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
        );

        (await ImportAsync(0, Source, target, bucket)).ShouldContain("1 updated");

        (await ListPublicAsync(target, bucket)).ShouldBe([ByAcl, ByPolicy]);
    }

    private static bool IgnoresPublicAcls(string setting) => setting is MinioMode or IgnoresAcls;

    private static string[] Predict(string protection, string setting, bool hasPolicy = true)
    {
        var honorsAcl =
            !IgnoresPublicAcls(setting)
            && protection is not ("BlockPublicAcls" or "IgnorePublicAcls" or "BucketOwnerEnforced");
        (string Key, bool IsPublic)[] samples =
        [
            (ByAcl, honorsAcl),
            (ByPolicy, hasPolicy && protection != "RestrictPublicBuckets"),
            (Unreviewed, protection == "BucketOwnerEnforced"),
        ];
        return [.. samples.Where(sample => sample.IsPublic).Select(sample => sample.Key)];
    }

    private static void ShouldDescribe(string report, string[] readable)
    {
        report.Contains(Exposed, StringComparison.Ordinal).ShouldBe(readable.Contains(Unreviewed), report);
        report
            .Contains(Closed, StringComparison.Ordinal)
            .ShouldBe(!readable.Contains(ByAcl) || !readable.Contains(ByPolicy), report);
        report.Contains(Counted, StringComparison.Ordinal).ShouldBe(readable.Contains(ByAcl), report);
    }

    private static Task ApplyAsync(TestServer server, string bucket, string protection) =>
        ProtectAsync(server, bucket, protection == "none" ? [] : [protection]);

    private static async Task ReplicateAsync(
        TestServer source,
        TestServer target,
        string bucket,
        List<ObjectRecord> versions
    )
    {
        var remote = new RemoteTarget(bucket, target.Endpoint.ToString(), target.AccessKey, [source.AccessKey])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = RemoteTarget.AutoProtocol,
            RecheckSeconds = 1,
        };
        var targets = source.Services.GetRequiredService<RemoteTargets>();
        (
            await targets.PutAsync(remote, target.SecretKey, replaces: false, TestContext.Current.CancellationToken)
        ).ShouldBeNull();
        var link = new ReplicaLink(
            source,
            bucket,
            $"arn:bleepstore:replication::{bucket}:{bucket}",
            target.Client,
            bucket
        );
        foreach (var version in versions)
        {
            await link.SendAsync(version.Key, version.VersionId);
        }
    }

    private static Task<TestServer> StartWithGuestAsync() =>
        TestServer.StartAsync(options => options.AddUser("guest", "guest-secret", id: "guest"));

    /// <summary>Returns a bucket of the guest that a restore has created with <c>BlockPublicAcls</c>.</summary>
    private async Task<string> RestoreBlockOfGuestAsync(TestServer server)
    {
        var original = fixture.NewName();
        var restored = fixture.NewName();
        using var guest = server.CreateClient("guest", "guest-secret");
        await guest.PutBucketAsync(original, TestContext.Current.CancellationToken);
        await guest.PutPublicAccessBlockAsync(
            new PutPublicAccessBlockRequest
            {
                BucketName = original,
                PublicAccessBlockConfiguration = new() { BlockPublicAcls = true },
            },
            TestContext.Current.CancellationToken
        );
        await RestoreAsync(server, server, new BucketRestoreSettings(original, ToBucket: restored));
        return restored;
    }

    private async Task<(string Bucket, List<ObjectRecord> Versions)> CreateSourceAsync(TestServer server)
    {
        var bucket = fixture.NewName();
        await CreateBucketAsync(server, bucket);
        await ImportFixture.PublishAsync(server.Client, bucket);
        return (bucket, await FillAsync(server, bucket));
    }

    private async Task<TestServer> CreateDestinationAsync(string bucket, string protection, string setting)
    {
        var target = fixture[setting];
        await CreateBucketAsync(target, bucket);
        await ImportFixture.PublishAsync(target.Client, bucket);
        await ApplyAsync(target, bucket, protection);
        return target;
    }
}
