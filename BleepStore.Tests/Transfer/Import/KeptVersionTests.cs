using System.Globalization;
using Amazon.S3;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Transfer.Replication;
using static BleepStore.Tests.Transfer.Import.Backdating;
using static BleepStore.Tests.Transfer.Import.ImportFixture;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Imports from an unversioned bucket into one with versioning.</summary>
public sealed class KeptVersionTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private const string Key = "report";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client Source => fixture.Source.Client;

    private AmazonS3Client Target => fixture.Target.Client;

    [Fact]
    public async Task Replaced_content_is_kept_and_later_runs_leave_it_alone()
    {
        const string Bucket = "kept";
        await ImportAsync(Bucket, "first", "second", "second", "third");

        (await fixture.RunAsync(0, Bucket, "--delete")).ShouldNotContain("deleted at the source");
        await fixture.RunAsync(0, Bucket, "--verify");

        (await HistoryAsync(Bucket)).ShouldBe(["third", "second", "first"]);
    }

    [Fact]
    public async Task A_deletion_hides_the_kept_versions_until_the_source_has_the_key_again()
    {
        const string Bucket = "hidden";
        await ImportAsync(Bucket, "first", "second");
        await Source.DeleteObjectAsync(Bucket, Key, Token);

        await fixture.RunAsync(0, Bucket, "--delete");
        (await fixture.RunAsync(0, Bucket, "--delete")).ShouldNotContain("deleted at the source");
        await fixture.RunAsync(0, Bucket, "--verify");
        (await HistoryAsync(Bucket)).ShouldBe([null, "first"]);

        await PutAsync(Source, Bucket, Key, "third", put => Backdate(put));
        await fixture.RunAsync(0, Bucket, "--recopy-deleted");
        await fixture.RunAsync(0, Bucket, "--verify");
        (await HistoryAsync(Bucket)).ShouldBe(["third", null, "first"]);
    }

    [Fact]
    public async Task A_deletion_that_would_hide_an_older_version_of_the_source_fails()
    {
        const string Bucket = "suspended";
        await Source.PutBucketAsync(Bucket, Token);
        await MinioServer.SetVersioningAsync(Source, Bucket, VersionStatus.Enabled);
        await PutAsync(Source, Bucket, Key, "versioned");
        await MinioServer.SetVersioningAsync(Source, Bucket, VersionStatus.Suspended);
        await fixture.RunAsync(0, Bucket);
        await MinioServer.SetVersioningAsync(Target, Bucket, VersionStatus.Enabled);
        foreach (var content in new[] { "first", "second" })
        {
            await PutAsync(Source, Bucket, Key, content);
            await fixture.RunAsync(0, Bucket);
        }

        await Source.DeleteObjectAsync(Bucket, Key, "null", Token);

        (await fixture.RunAsync(1, Bucket, "--delete")).ShouldContain("not removed");
        (await HistoryAsync(Bucket)).ShouldBe(["second", "first", "versioned"]);

        var kept = (await Target.ListVersionsAsync(Bucket, Token)).Versions[1];
        await Target.DeleteObjectAsync(Bucket, Key, kept.VersionId, Token);
        await fixture.RunAsync(0, Bucket, "--delete");
        (await HistoryAsync(Bucket)).ShouldBe(["versioned"]);
    }

    [Fact]
    public async Task Content_with_an_earlier_time_still_becomes_current()
    {
        const string Bucket = "backdated";
        await ImportAsync(Bucket, "first");
        await PutAsync(Source, Bucket, Key, "second", put => Backdate(put));

        await fixture.RunAsync(0, Bucket);

        (await HistoryAsync(Bucket)).ShouldBe(["second", "first"]);
    }

    [Fact]
    public async Task New_metadata_adds_a_version_but_new_encryption_does_not()
    {
        const string Bucket = "rewritten";
        await ImportAsync(Bucket);
        await PutAsync(Source, Bucket, Key, "data", put => Backdate(put));
        await fixture.RunAsync(0, Bucket);
        await PutAsync(Source, Bucket, Key, "data", put =>
        {
            put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256;
            Backdate(put, year: 2021);
        });
        await fixture.RunAsync(0, Bucket);
        (await HistoryAsync(Bucket)).ShouldBe(["data"]);

        await PutAsync(Source, Bucket, Key, "data", put => put.Metadata["author"] = "ann");
        await fixture.RunAsync(0, Bucket);

        (await HistoryAsync(Bucket)).ShouldBe(["data", "data"]);
    }

    [Fact]
    public async Task A_kept_version_that_is_current_is_a_difference()
    {
        const string Bucket = "exposed";
        await ImportAsync(Bucket, "first", "second");
        await Source.DeleteObjectAsync(Bucket, Key, Token);
        await Target.DeleteObjectAsync(Bucket, Key, "null", Token);

        (await fixture.RunAsync(1, Bucket, "--verify")).ShouldContain("It is current in the target");
    }

    [Fact]
    public async Task A_rewind_reaches_a_kept_version()
    {
        const string Bucket = "rewound";
        await ImportAsync(Bucket, "first");
        var time = TimeProvider.System.GetUtcNow();
        await TestTimeout.UntilAsync(() =>
            TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() > time.ToUnixTimeSeconds()
        );
        await PutAsync(Source, Bucket, Key, "second");
        await fixture.RunAsync(0, Bucket);

        await using var output = new StringWriter();
        string[] arguments =
        [
            "bucket",
            "rewind",
            Bucket,
            "--to",
            time.ToString("O", CultureInfo.InvariantCulture),
            "--yes",
            "--url",
            fixture.Target.AdminEndpoint!.ToString(),
        ];
        (await CommandLineApp.RunAsync(arguments, new Dictionary<string, string>(), output, output)).ShouldBe(
            0,
            output.ToString()
        );

        (await ReadAsync(Target, Bucket, Key)).ShouldBe("first");
    }

    [Theory]
    [InlineData("onward", "")]
    [InlineData("mirrored", "<DeleteReplication><Status>Enabled</Status></DeleteReplication>")]
    public async Task Kept_versions_are_replicated(string bucket, string more)
    {
        await ImportAsync(bucket);
        await Target.PutBucketAsync(bucket + "-copy", Token);
        await MinioServer.SetVersioningAsync(Target, bucket + "-copy", VersionStatus.Enabled);
        var rules = ReplicationSource.Document(ReplicationSource.Rule(bucket + "-copy", more: more));
        (await new QueryClient(fixture.Target).S3Async("PUT", $"/{bucket}?replication", rules)).Status.ShouldBe(200);
        var replication = new ReplicationSource(fixture.Target);

        foreach (var content in new[] { "first", "second", "third" })
        {
            await PutAsync(Source, bucket, Key, content);
            await fixture.RunAsync(0, bucket);
            await replication.RunAsync(0, "status", bucket, "--wait", "--timeout", "60s");
            (await ReadAsync(Target, bucket + "-copy", Key)).ShouldBe(content);
            await replication.RunAsync(0, "verify", bucket, "--read-data");
        }
    }

    private async Task ImportAsync(string bucket, params string[] contents)
    {
        await Source.PutBucketAsync(bucket, Token);
        await Target.PutBucketAsync(bucket, Token);
        await MinioServer.SetVersioningAsync(Target, bucket, VersionStatus.Enabled);
        foreach (var content in contents)
        {
            await PutAsync(Source, bucket, Key, content);
            await fixture.RunAsync(0, bucket);
        }
    }

    /// <summary>Returns the contents of the target's versions, newest first, and null for a delete marker.</summary>
    private async Task<List<string?>> HistoryAsync(string bucket)
    {
        var history = new List<string?>();
        foreach (var version in (await Target.ListVersionsAsync(bucket, Token)).Versions)
        {
            using var found =
                version.IsDeleteMarker == true
                    ? null
                    : await Target.GetObjectAsync(bucket, Key, version.VersionId, Token);
            using var reader = found is null ? null : new StreamReader(found.ResponseStream);
            history.Add(reader is null ? null : await reader.ReadToEndAsync(Token));
        }

        return history;
    }
}
