using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Integrity;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Restores into a bucket that lacks settings of the snapshot's bucket.</summary>
public sealed class RecreatedBucketTests : BackupTest
{
    private static readonly BucketRestoreSettings Whole = new(Bucket);

    [Theory]
    [InlineData("bucket policy")]
    [InlineData("Block Public Access")]
    [InlineData("BucketOwnerEnforced")]
    [InlineData("Requester Pays")]
    public async Task A_missing_limit_on_access_is_named_and_needs_confirmation(string setting)
    {
        await ApplyAsync(setting);
        await BackUpAndRecreateAsync();

        (await Should.ThrowAsync<BackupTargetException>(() => RestoreAsync(Whole))).Message.ShouldMatch(
            $"{setting}.*--accept-differences"
        );

        (await GetRecordAsync("a")).ShouldBeNull();
        var confirmed = await RestoreAsync(Whole with { AcceptsDifferences = true, IsDryRun = true });
        confirmed.Notes.ShouldHaveSingleItem().ShouldContain(setting);
        await ApplyAsync(setting);
        (await RestoreAsync(Whole)).Notes.ShouldBeEmpty();
        (await GetRecordAsync("a")).ShouldNotBeNull();
    }

    [Fact]
    public async Task The_printed_policy_can_be_applied_as_it_is()
    {
        var arn = (await new QueryClient(Server).IamAsync("CreateUser", ("UserName", "ann"))).Ok()["Arn"];
        var policy = $$"""
            {
              "Statement": [{"Effect": "Deny", "Principal": {"AWS": "{{arn}}"},
                "Action": "s3:GetObject", "Resource": "arn:aws:s3:::{{Bucket}}/two  spaces/*"}]
            }
            """;
        await Server.Client.PutBucketPolicyAsync(Bucket, policy, Token);
        await BackUpAndRecreateAsync();

        var message = (await Should.ThrowAsync<BackupTargetException>(() => RestoreAsync(Whole))).Message;

        message.ShouldContain($"\"{arn}\"");
        message.ShouldNotContain("\n");
        await Server.Client.PutBucketPolicyAsync(
            Bucket,
            message[message.IndexOf('{', StringComparison.Ordinal)..],
            Token
        );
        (await RestoreAsync(Whole)).Restored.ShouldBe(1);
    }

    [Fact]
    public async Task A_snapshot_without_the_bucket_names_the_stores_newest_one_that_has_it()
    {
        var location = Server.Services.GetRequiredService<BackupRunner>().Location;
        await BackUpAsync(location: location);
        await BackUpAsync(location: location);
        await BackUpAsync(location: "staging");
        await Server.Client.DeleteBucketAsync(Bucket, Token);
        await BackUpAsync(location: location);
        await BackUpAsync(location: location);

        var deleted = await Should.ThrowAsync<BackupTargetException>(() => RestoreAsync(Whole));
        var mistyped = await Should.ThrowAsync<BackupTargetException>(() => RestoreAsync(new("fotos")));

        deleted.Message.ShouldEndWith($"--snapshot {(await Repository.ListSnapshotsAsync(Token))[1]}.");
        mistyped.Message.ShouldContain("No other readable snapshot has it");
    }

    [Fact]
    public async Task Another_policy_does_not_replace_a_denial()
    {
        await ApplyAsync("bucket policy");
        await BackUpAndRecreateAsync();
        await PutPolicyAsync("Deny", "other/*");

        await Should.ThrowAsync<BackupTargetException>(() => RestoreAsync(Whole));
    }

    [Fact]
    public async Task A_policy_that_only_allowed_and_default_encryption_need_no_confirmation()
    {
        await PutPolicyAsync("Allow", "*");
        var rule = new ServerSideEncryptionRule
        {
            ServerSideEncryptionByDefault = new() { ServerSideEncryptionAlgorithm = ServerSideEncryptionMethod.AES256 },
        };
        await Server.Client.PutBucketEncryptionAsync(
            new()
            {
                BucketName = Bucket,
                ServerSideEncryptionConfiguration = new() { ServerSideEncryptionRules = [rule] },
            },
            Token
        );
        await BackUpAndRecreateAsync();

        var result = await RestoreAsync(Whole);

        result.Restored.ShouldBe(1);
        result.Notes.Length.ShouldBe(2);
        result.Notes[0].ShouldContain("default encryption");
        result.Notes[1].ShouldContain("stop being public");
    }

    [Fact]
    public async Task A_limit_that_was_removed_from_the_same_bucket_causes_only_a_warning()
    {
        await ApplyAsync("bucket policy");
        await BackUpAsync();
        await Server.Client.DeleteBucketPolicyAsync(Bucket, Token);

        (await RestoreAsync(Whole)).Notes.ShouldHaveSingleItem().ShouldContain("bucket policy");
    }

    private Task ApplyAsync(string setting) =>
        setting switch
        {
            "bucket policy" => PutPolicyAsync("Deny", "private/*"),
            "Block Public Access" => Server.Client.PutPublicAccessBlockAsync(
                new()
                {
                    BucketName = Bucket,
                    PublicAccessBlockConfiguration = new() { IgnorePublicAcls = true },
                },
                Token
            ),
            "BucketOwnerEnforced" => Server.Client.PutBucketOwnershipControlsAsync(
                new()
                {
                    BucketName = Bucket,
                    OwnershipControls = new()
                    {
                        Rules = [new() { ObjectOwnership = ObjectOwnership.BucketOwnerEnforced }],
                    },
                },
                Token
            ),
            _ => Server.Client.PutBucketRequestPaymentAsync(
                Bucket,
                new RequestPaymentConfiguration { Payer = "Requester" },
                Token
            ),
        };

    private async Task PutPolicyAsync(string effect, string keys) =>
        await Server.Client.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Statement":[{"Effect":"{{effect}}","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/{{keys}}"}]}""",
            Token
        );

    private async Task BackUpAndRecreateAsync()
    {
        await PutAsync("a");
        await BackUpAsync();
        await Server.Client.DeleteObjectAsync(Bucket, "a", Token);
        await Server.Client.DeleteBucketAsync(Bucket, Token);
        await Server.Client.PutBucketAsync(Bucket, Token);
    }

    private async Task<BucketRestoreResult> RestoreAsync(BucketRestoreSettings settings)
    {
        var report = new BucketRestoreReport(Target.Name, settings.IsDryRun);
        var run = new CheckRun("restore", TimeProvider.System.GetUtcNow());
        await Server.Services.GetRequiredService<BucketRestore>().RunAsync(Target, settings, report, run, Token);
        return report.ToResult();
    }
}
