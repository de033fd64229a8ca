using System.Collections.Immutable;
using System.Text.Json.Nodes;
using BleepStore.Events;
using BleepStore.Events.Dispatch;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Notifications;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>Which events a commit sends, to which targets, and in whose name (ADR 19).</summary>
public sealed class CommitEventTests : IAsyncLifetime
{
    private const string Bucket = "files";

    private readonly ScriptedSink _all = new();
    private readonly ScriptedSink _hook = new();
    private TestServer _server = null!;
    private int _seen;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IMetadataStore Metadata => _server.Services.GetRequiredService<IMetadataStore>();

    private EventIntents Intents => _server.Services.GetRequiredService<EventIntents>();

    public async ValueTask InitializeAsync() =>
        _server = await TestServer.StartAsync(options =>
            ScriptedTargets.Use(options.Set("server.buckets.0", Bucket), "hook", name => name == "hook" ? _hook : _all)
        );

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _all.DisposeAsync();
        await _hook.DisposeAsync();
    }

    [Fact]
    public async Task A_declared_bucket_is_announced_and_an_unchanged_ACL_is_not()
    {
        (await TakeTypesAsync()).ShouldBe(["bucket.created"]);

        await SendAsync("PUT", "/a", "text");
        foreach (var target in (string[])["?acl", "/a?acl"])
            (await _server.SendAsync("PUT", $"/{Bucket}{target}", headers: ("x-amz-acl", "private"))).Status.ShouldBe(
                200
            );

        (await TakeTypesAsync()).ShouldBe(["object.created"]);
    }

    [Fact]
    public async Task Only_a_key_that_is_no_longer_readable_is_reported_as_deleted()
    {
        await SendAsync("PUT", "/a", "null version");
        await EnableVersioningAsync();
        var newer = (
            await _server.Client.PutObjectAsync(
                new()
                {
                    BucketName = Bucket,
                    Key = "a",
                    ContentBody = "new",
                },
                Token
            )
        ).VersionId;
        await TakeTypesAsync();

        var marker = (await _server.Client.DeleteObjectAsync(Bucket, "a", Token)).VersionId;
        (await TakeTypesAsync()).ShouldBe(["object.deleted"]);

        await SendAsync("DELETE", $"/a?versionId={marker}");
        (await TakeTypesAsync()).ShouldBe(["object.version.deleted", "object.created"]);
        ((string?)DataOf(_all.Taken[^1])["version_id"]).ShouldBe(newer);

        await SendAsync("DELETE", "/a?versionId=null");
        (await TakeTypesAsync()).ShouldBe(["object.version.deleted"]);
        ((string?)DataOf(_all.Taken[^1])["version_id"]).ShouldBe("null");

        await SendAsync("DELETE", $"/a?versionId={newer}");
        (await TakeTypesAsync()).ShouldBe(["object.deleted"]);
    }

    [Fact]
    public async Task A_write_that_began_before_a_rule_existed_reaches_its_target()
    {
        var bucket = await GetBucketAsync();
        var put = new PutObject
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = Bucket,
            BucketId = bucket.BucketId,
            Object = new ObjectRecord { Key = "slow", Acl = bucket.Acl },
            Event = Intents.ForServer(EventTypes.ObjectCreated, "s3:ObjectCreated:Put", bucket),
        };

        await SubscribeAsync("Queue", "arn:bleepstore:sqs::hook");
        await Metadata.ExecuteAsync(put, Token);

        await TakeTypesAsync();
        _hook.Taken.Select(message => message.Type).ShouldBe(["TestEvent", "ObjectCreated:Put"], ignoreOrder: true);
    }

    [Theory]
    [InlineData("Topic", "arn:aws:sns:us-east-1:000000000000:hook", false, 1)]
    [InlineData("Topic", "arn:aws:sns:us-east-1:000000000000:hook", true, 0)]
    [InlineData("CloudFunction", "arn:aws:lambda:us-east-1:000000000000:function:hook", false, 0)]
    public async Task Only_a_validated_topic_or_queue_gets_a_test_event(string kind, string arn, bool skips, int count)
    {
        await SubscribeAsync(kind, arn, skips);

        await TakeTypesAsync();
        _hook.Taken.Length.ShouldBe(count);
    }

    [Fact]
    public async Task A_late_replica_has_a_greater_sequencer_only_if_it_becomes_current()
    {
        await EnableVersioningAsync();
        var start = TimeProvider.System.GetUtcNow().AddHours(-1).UtcTicks;
        var removed = (
            await _server.Client.PutObjectAsync(
                new()
                {
                    BucketName = Bucket,
                    Key = "a",
                    ContentBody = "x",
                },
                Token
            )
        ).VersionId;
        await SendAsync("DELETE", $"/a?versionId={removed}");
        await TakeTypesAsync();
        var deletion = (string)DataOf(_all.Taken[^1])["sequencer"]!;

        await AddReplicaAsync(start + 2, isMarker: false);
        (await TakeTypesAsync()).ShouldBe(["object.created"]);
        string.CompareOrdinal((string)DataOf(_all.Taken[^1])["sequencer"]!, deletion).ShouldBePositive();

        await AddReplicaAsync(start + 1, isMarker: false);
        await AddReplicaAsync(start, isMarker: true);
        (await TakeTypesAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_principal_of_a_user_is_its_unique_ID()
    {
        var root = new QueryClient(_server);
        var (accessKey, secret) = await root.CreateUserWithKeyAsync("ann");
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "all"),
                ("PolicyDocument", QueryClient.Allow("s3:*"))
            )
        ).Ok();
        var id = (await root.IamAsync("GetUser", ("UserName", "ann")))["UserId"];
        using var ann = _server.CreateClient(accessKey, secret);

        await ann.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = "a",
                ContentBody = "x",
            },
            Token
        );
        await SendAsync("PUT", "/a", "text");

        await TakeTypesAsync();
        _all.Taken.Where(message => message.Type == EventTypes.ObjectCreated)
            .Select(message => (string?)DataOf(message)["principal"])
            .ShouldBe([$"AWS:{id}", (await GetBucketAsync()).OwnerId]);
    }

    [Fact]
    public async Task An_expired_upload_is_reported_as_aborted()
    {
        await SendAsync("POST", "/a?uploads");
        await TakeTypesAsync();

        await new UploadReaper(Metadata, TimeSpan.FromTicks(1), TimeProvider.System, Intents).ReapBatchAsync(Token);

        (await TakeTypesAsync()).ShouldBe(["multipart.aborted"]);
    }

    [Fact]
    public async Task A_missing_key_does_not_split_the_batch_delete_of_an_unversioned_bucket()
    {
        await SendAsync("PUT", "/a", "text");
        await SendAsync("PUT", "/c", "text");
        await TakeTypesAsync();

        await SendAsync(
            "POST",
            "?delete",
            "<Delete><Object><Key>a</Key></Object><Object><Key>b</Key></Object><Object><Key>c</Key></Object></Delete>"
        );

        (await TakeTypesAsync()).ShouldBe(["objects.deleted"]);
        DataOf(_all.Taken[^1])["keys"]!.AsArray().Select(key => (string?)key).ShouldBe(["a", "c"]);
    }

    [Theory]
    [InlineData("v1")]
    [InlineData("null")]
    public void A_batch_delete_is_not_joined_across_another_event(string versionId)
    {
        ImmutableArray<string> types =
        [
            EventTypes.ObjectsDeleted,
            EventTypes.ObjectsDeleted,
            EventTypes.ObjectCreated,
            EventTypes.ObjectsDeleted,
        ];
        var rows = types.Select(
            (type, index) =>
                new OutboxEvent(
                    1,
                    index,
                    new EventIntent("e", type, "", "", "", default, ["queue"]),
                    Bucket,
                    "a",
                    index,
                    "",
                    0,
                    ""
                )
        );

        TargetDispatcher
            .Group(rows)
            .Select(group => string.Concat(group.Select(row => row.Ordinal)))
            .ShouldBe(["01", "2", "3"]);

        // The event in between has been delivered.
        var rest = rows.Where(row => row.Ordinal != 2).Select(row => row with { VersionId = versionId });
        TargetDispatcher.Group(rest).Select(group => group.Length).ShouldBe([2, 1]);
    }

    private static JsonNode DataOf(EventMessage message) => JsonNode.Parse(message.Body.Span)!["data"]!;

    private async Task<BucketRecord> GetBucketAsync() => (await Metadata.FindBucketAsync(Bucket, Token))!;

    private async Task SendAsync(string method, string target, string body = "") =>
        (await _server.SendAsync(method, $"/{Bucket}{target}", body)).Status.ShouldBeOneOf(200, 204);

    private Task EnableVersioningAsync() =>
        SendAsync("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");

    private async Task SubscribeAsync(string kind, string arn, bool skipsValidation = false)
    {
        var document =
            $"<NotificationConfiguration><{kind}Configuration><{kind}>{arn}</{kind}>"
            + $"<Event>s3:ObjectCreated:*</Event></{kind}Configuration></NotificationConfiguration>";
        var skip = ("x-amz-skip-destination-validation", skipsValidation ? "true" : "false");
        (await _server.SendAsync("PUT", $"/{Bucket}?notification", document, headers: skip)).Status.ShouldBe(200);
    }

    private async Task AddReplicaAsync(long order, bool isMarker)
    {
        var bucket = await GetBucketAsync();
        var add = new AddReplica
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = Bucket,
            BucketId = bucket.BucketId,
            Version = new ObjectRecord
            {
                Key = "a",
                Order = order,
                VersionId = VersionIds.Of(order, salt: 1),
                IsNull = false,
                IsDeleteMarker = isMarker,
                Acl = bucket.Acl,
            },
            Event = Intents.Describe(EventTypes.ObjectCreated, "s3:ObjectCreated:Put"),
        };
        (await Metadata.ExecuteAsync(add, Token)).IsDone.ShouldBeTrue();
        Intents.OnCommitted(add.Event);
    }

    /// <summary>Waits for the outbox to drain, and returns the types of the server-wide events since the last call.</summary>
    private async Task<string[]> TakeTypesAsync()
    {
        await TestTimeout.UntilAsync(async () => (await Metadata.CountEventsAsync(Token)).Events == 0);
        string[] types = [.. _all.Taken.Skip(_seen).Select(message => message.Type)];
        _seen += types.Length;
        return types;
    }
}
