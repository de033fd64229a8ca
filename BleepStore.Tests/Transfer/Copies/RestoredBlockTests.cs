using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Requests;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Backups.Buckets;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>The mark of a restored public access block has its own entry, also if release 0.9 put it into the import history.</summary>
public sealed class RestoredBlockTests(CopyFixture fixture) : IClassFixture<CopyFixture>
{
    private const string OnlyMark = """{"Source":"","Settings":{"restored-block":""},"Checkpoints":[]}""";

    private readonly string _name = fixture.NewName();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Source => fixture.Source;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restored_bucket_rejects_a_malformed_version_ID(bool hasOldMark)
    {
        await CreateBucketAsync(Source, _name);
        await ProtectAsync(Source, _name, "BlockPublicAcls");
        await (hasOldMark ? SetHistoryAsync(OnlyMark) : Task.CompletedTask);

        await RestoreAsync(Source, fixture[Default], new BucketRestoreSettings(_name));

        (await new QueryClient(fixture[Default]).S3Async("DELETE", $"/{_name}/key?versionId=None")).Status.ShouldBe(
            400
        );
    }

    [Theory]
    [InlineData(OnlyMark, false, null)]
    [InlineData(OnlyMark, true, """{"Source":"","Settings":{},"Checkpoints":[]}""")]
    [InlineData(
        """{"Source":"a","Settings":{"acl":"b","restored-block":""},"Checkpoints":[]}""",
        false,
        """{"Source":"a","Settings":{"acl":"b"},"Checkpoints":[]}"""
    )]
    public async Task The_migration_keeps_only_a_history_that_the_bucket_needs(
        string before,
        bool hasForeignId,
        string? after
    )
    {
        await CreateBucketAsync(Source, _name);
        await SendAsync(Source, "PUT", $"/{_name}/local", "text");
        if (hasForeignId)
        {
            await using var other = await ScriptedSource.StartAsync(_name, new ScriptedVersion(1, "text"));
            await ImportFixture.RunAsync(
                0,
                ImportFixture.CreateEnvironment("any", "any", Source),
                other.Url,
                Source.Endpoint,
                $"s3://{_name}"
            );
        }

        await SetHistoryAsync(before);
        RestoredBlock.IsOn(await GetBucketAsync()).ShouldBeTrue();
        using var migration = ActivatorUtilities.CreateInstance<RestoredBlockMigration>(Source.Services);

        (await migration.MigrateAsync(Token)).ShouldBeTrue();

        var bucket = await GetBucketAsync();
        bucket.Configurations.GetValueOrDefault(ObjectVersions.ImportConfiguration).ShouldBe(after);
        RestoredBlock.IsOn(bucket).ShouldBeTrue();
    }

    [Fact]
    public void A_history_with_only_the_old_mark_confirms_no_import() =>
        BucketImportState.IsUnconfirmed(OnlyMark).ShouldBeTrue();

    private async Task<BucketRecord> GetBucketAsync() =>
        (await Source.Services.GetRequiredService<IMetadataStore>().FindBucketAsync(_name, Token))!;

    private async Task SetHistoryAsync(string history)
    {
        var command = new SetBucketConfiguration
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = _name,
            BucketId = (await GetBucketAsync()).BucketId,
            Name = ObjectVersions.ImportConfiguration,
            Document = history,
        };
        await Source.Services.GetRequiredService<IMetadataStore>().ExecuteAsync(command, Token);
    }
}
