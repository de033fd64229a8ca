using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Records;
using BleepStore.Storage.FileSystem;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A change that the metadata log cannot take is rejected, or makes a restore fail.</summary>
public sealed class UnloggedChangeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("sqlite", false)]
    [InlineData("local", true)]
    public async Task On_full_disks_only_removals_commit_and_a_restore_reports_them(string engine, bool isCleanStop)
    {
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        await using var store = new PoolDeployment(disks: 3, "1+2") { Settings = { ["metadata.engine"] = engine } };
        store.Configure = options => options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await store.PutAsync("deleted", 100);
        var metadata = store.Server.Services.GetRequiredService<IMetadataStore>();
        var key = (await metadata.FindCredentialAsync(store.Server.AccessKey, Token))! with
        {
            AccessKey = "leaver",
            IsStoreRoot = false,
        };
        await metadata.ExecuteAsync(new PutCredential { Time = default, Credential = key }, Token);
        files.FreeSpace = () => 0;
        files.Intercept = operation =>
            operation is FileOperation.Write or FileOperation.Create ? DiskErrors.Full() : null;

        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "deleted", Token);
        await ShouldRejectChangesAsync(store);
        await Should.ThrowAsync<MetadataUnavailableException>(async () =>
            await metadata.ExecuteAsync(
                new PutCredential { Time = default, Credential = key with { AccessKey = "new" } },
                Token
            )
        );
        (
            await metadata.ExecuteAsync(new DeleteCredential { Time = default, AccessKey = "leaver" }, Token)
        ).ShouldBeTrue();
        await store.StopAsync(isCleanStop);
        (files.FreeSpace, files.Intercept) = (null, null);

        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata")).ShouldContain("could not log");
        await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata", "--force");

        // The loss was accepted, so the next restore is complete.
        await store.StartAsync();
        await store.StopAsync(isClean: false);
        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata")).ShouldContain(
            "Every acknowledged change"
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_deletion_in_outdated_metadata_makes_the_restore_of_the_newer_copy_fail()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        var outdated = store.CreateDirectory("outdated");
        await store.StartAsync();
        await store.PutAsync("deleted", 100);
        await store.StopAsync(isClean: true);
        TestDeployment.CopyDirectory(store.Data, outdated);
        await store.StartAsync();
        await store.StopAsync(isClean: true);
        Directory.Delete(store.Data, recursive: true);
        TestFiles.Move(outdated, store.Data);

        // The server starts although it cannot log the configured bucket.
        store.Settings["server.buckets.1"] = "declared";
        await store.StartAsync();
        await ShouldRejectChangesAsync(store);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "deleted", Token);
        await store.StopAsync(isClean: true);

        Directory.Delete(store.Data, recursive: true);
        (await store.RunAsync(ExitCodes.DamageFound, "disk", "restore-metadata")).ShouldContain("could not log");
    }

    [Fact]
    public void Changes_that_only_take_access_away_need_no_log()
    {
        IdentityChange[] revocations =
        [
            new RemoveInlinePolicy("all"),
            new DetachPolicy("arn", PolicyName: null),
            new LeaveGroup("admins"),
            new ChangeAccess { IsDisabled = true },
            new SetInlinePolicy("revoke", """{"Statement":{"Effect":"Deny"}}""", Limit: 1),
        ];
        IdentityChange[] grants =
        [
            new AttachPolicy("arn", PolicyName: null, Limit: 1),
            new ChangeAccess { IsDisabled = false },
            new ChangeAccess { Leave = ["a"], Join = ["b"] },
            new SetInlinePolicy("all", """{"Statement":{"Effect":"Allow"}}""", Limit: 1),
        ];

        revocations.Select(NeedOf).ShouldAllBe(need => need == LogNeed.Removal);
        grants.Select(NeedOf).ShouldAllBe(need => need == LogNeed.Required);

        static LogNeed NeedOf(IdentityChange change) =>
            LogNeeds.Of(
                new ChangeIdentity
                {
                    Time = default,
                    AccountId = "account",
                    Kind = IdentityKind.User,
                    Name = "user",
                    Change = change,
                }
            );
    }

    [Theory]
    [InlineData("owner", true)]
    [InlineData("http://acs.amazonaws.com/groups/global/AllUsers", false)]
    public void Making_a_bucket_or_an_object_private_needs_no_log(string grantee, bool isPrivate)
    {
        var acl = new AccessControlList(
            "owner",
            [new AclGrant(isPrivate ? GranteeKind.CanonicalUser : GranteeKind.Group, grantee, AclPermission.Read)]
        );
        var need = isPrivate ? LogNeed.Removal : LogNeed.Required;

        LogNeeds
            .Of(
                new SetBucketAcl
                {
                    Time = default,
                    Bucket = "files",
                    BucketId = 1,
                    Acl = acl,
                }
            )
            .ShouldBe(need);
        LogNeeds
            .Of(
                new SetObjectAcl
                {
                    Time = default,
                    Bucket = "files",
                    BucketId = 1,
                    Key = "key",
                    Acl = acl,
                }
            )
            .ShouldBe(need);
    }

    [Theory]
    [InlineData("Deny", true)]
    [InlineData("Allow", false)]
    public void A_managed_or_trust_policy_that_only_denies_needs_no_log(string effect, bool isRevocation)
    {
        var (document, need) = (
            $$"""{"Statement":[{"Effect":"{{effect}}"}]}""",
            isRevocation ? LogNeed.Removal : LogNeed.Required
        );
        var trust = new ChangeIdentity
        {
            Time = default,
            AccountId = "account",
            Kind = IdentityKind.Role,
            Name = "role",
            Change = new SetDocument(document),
        };

        LogNeeds.Of(trust).ShouldBe(need);
        LogNeeds
            .Of(
                trust with
                {
                    Kind = IdentityKind.Policy,
                    Change = new ReplacePolicyDocument(document, SourceDocument: null, []),
                }
            )
            .ShouldBe(need);
        LogNeeds
            .Of(
                new CreatePolicyVersion
                {
                    Time = default,
                    AccountId = "account",
                    Name = "policy",
                    Document = document,
                }
            )
            .ShouldBe(need);
    }

    [Fact]
    public void Deleting_a_replication_configuration_needs_no_log() =>
        LogNeeds
            .Of(
                new SetBucketReplication
                {
                    Time = default,
                    Bucket = "files",
                    BucketId = 1,
                    Plan = null,
                    Home = "",
                }
            )
            .ShouldBe(LogNeed.Removal);

    private static async Task ShouldRejectChangesAsync(PoolDeployment store)
    {
        var versioning = new PutBucketVersioningRequest
        {
            BucketName = PoolDeployment.Bucket,
            VersioningConfig = new() { Status = VersionStatus.Enabled },
        };
        var error = await Should.ThrowAsync<AmazonS3Exception>(() =>
            store.Server.Client.PutBucketVersioningAsync(versioning, Token)
        );
        error.StatusCode.ShouldBe(HttpStatusCode.ServiceUnavailable);
        (
            await store.Server.Client.GetBucketVersioningAsync(PoolDeployment.Bucket, Token)
        ).VersioningConfig?.Status.ShouldNotBe(VersionStatus.Enabled);
    }
}
