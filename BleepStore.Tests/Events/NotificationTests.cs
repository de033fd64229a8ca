using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Events;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Metadata.Records;
using BleepStore.Tests.S3.BucketConfigurations;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>Tests S3 bucket notifications from the request to the broker.</summary>
public sealed class NotificationTests : IAsyncLifetime
{
    private readonly ScriptedSink _queue = new();
    private readonly ScriptedSink _all = new();
    private S3TestHost _host = null!;
    private TestBucket _bucket = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var delivery = new DeliverySettings(
            [("photos", () => _queue), ("all", () => _all)],
            "all",
            new DispatchSettings { MaxPending = 1000 }
        );
        _host = await S3TestHost.StartAsync(configure: services => services.AddSingleton(delivery));
        _bucket = await TestBucket.CreateAsync(_host);
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _host.DisposeAsync();
    }

    [Theory]
    [InlineData("day%3D1/", ".jpg", "day=1/a.jpg")]
    [InlineData("my+files/", "%281%29.jpg", "my files/a(1).jpg")]
    [InlineData("c++/", "%C3%A9", "c++/café")]
    [InlineData("c%2B%2B/", "100%", "c++/100%")]
    [InlineData("a%20b/", ".jpg", "a%20b/a.jpg")]
    public async Task A_filter_matches_literally_or_URL_decoded(string prefix, string suffix, string key)
    {
        await ConfigureAsync("s3:ObjectCreated:*", prefix, suffix);
        await _bucket.PutAsync("other/" + key, "no");
        await _bucket.PutAsync(key, "text");

        var (_, created) = await TakeAsync();

        System
            .Net.WebUtility.UrlDecode(
                created.GetProperty("Records")[0].GetProperty("s3").GetProperty("object").GetProperty("key").GetString()
            )
            .ShouldBe(key);
    }

    [Fact]
    public async Task A_new_configuration_receives_a_test_event_and_then_the_matching_events()
    {
        await ConfigureAsync("s3:ObjectCreated:*", "a/", ".jpg");
        await _bucket.PutAsync("b/1.jpg", "no");
        await _bucket.PutAsync("a/1.png", "no");
        var put = await _bucket.PutAsync("a/größe 100%+(1).jpg", "text");
        var (test, put1) = await TakeAsync();

        test.GetProperty("Event").GetString().ShouldBe("s3:TestEvent");
        test.GetProperty("Service").GetString().ShouldBe("Amazon S3");
        test.GetProperty("Bucket").GetString().ShouldBe(_bucket.Name);

        var record = put1.GetProperty("Records")[0];
        record.GetProperty("eventVersion").GetString().ShouldBe("2.1");
        record.GetProperty("eventSource").GetString().ShouldBe("aws:s3");
        record.GetProperty("awsRegion").GetString().ShouldBe("us-east-1");
        record.GetProperty("eventName").GetString().ShouldBe("ObjectCreated:Put");
        record
            .GetProperty("eventTime")
            .GetDateTimeOffset()
            .ShouldBe(TimeProvider.System.GetUtcNow(), TestTimeout.Limit);
        record.GetProperty("userIdentity").GetProperty("principalId").GetString().ShouldNotBeNullOrEmpty();
        record.GetProperty("requestParameters").GetProperty("sourceIPAddress").GetString().ShouldBe("127.0.0.1");
        record
            .GetProperty("responseElements")
            .GetProperty("x-amz-request-id")
            .GetString()
            .ShouldBe(put.Header("x-amz-request-id")!);
        record
            .GetProperty("responseElements")
            .GetProperty("x-amz-id-2")
            .GetString()
            .ShouldBe(put.Header("x-amz-id-2")!);
        var s3 = record.GetProperty("s3");
        s3.GetProperty("s3SchemaVersion").GetString().ShouldBe("1.0");
        s3.GetProperty("configurationId").GetString().ShouldBe("rule 1");
        s3.GetProperty("bucket").GetProperty("name").GetString().ShouldBe(_bucket.Name);
        s3.GetProperty("bucket").GetProperty("arn").GetString().ShouldBe($"arn:aws:s3:::{_bucket.Name}");
        s3.GetProperty("bucket")
            .GetProperty("ownerIdentity")
            .GetProperty("principalId")
            .GetString()
            .ShouldNotBeNullOrEmpty();
        var entry = s3.GetProperty("object");
        entry.GetProperty("key").GetString().ShouldBe("a/gr%C3%B6%C3%9Fe+100%25%2B%281%29.jpg");
        entry.GetProperty("size").GetInt64().ShouldBe(4);
        entry.GetProperty("eTag").GetString().ShouldBe(put.Header("ETag")!.Trim('"'));
        entry.GetProperty("sequencer").GetString()!.Length.ShouldBe(16);
        entry.TryGetProperty("versionId", out _).ShouldBeFalse();
    }

    [Fact]
    public async Task Each_kind_of_object_change_has_its_event_name()
    {
        await ConfigureAsync(
            "s3:ObjectCreated:*",
            "s3:ObjectRemoved:*",
            "s3:ObjectTagging:*",
            "s3:ObjectAcl:Put",
            "s3:LifecycleExpiration:*"
        );
        await _bucket.PutAsync("a", "text");
        await _bucket.CopyAsync("a", "b");
        (
            await _bucket.SendAsync(
                "PUT",
                "a",
                "tagging",
                "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"u8.ToArray()
            )
        ).Status.ShouldBe(200);
        (await _bucket.SendAsync("DELETE", "a", "tagging", null)).Status.ShouldBe(204);
        var upload = await _bucket.CreateUploadAsync("c");
        var part = await _bucket.SendAsync("PUT", "c", $"partNumber=1&uploadId={upload}", [1, 2, 3]);
        var parts =
            $"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{part.Header("ETag")!}</ETag></Part></CompleteMultipartUpload>";
        (
            await _bucket.SendAsync("POST", "c", $"uploadId={upload}", System.Text.Encoding.UTF8.GetBytes(parts))
        ).Status.ShouldBe(200);
        await _bucket.DeleteAsync("a");
        await _bucket.SetVersioningAsync("Enabled");
        await _bucket.DeleteAsync("b");

        await TestTimeout.UntilAsync(() => _queue.Taken.Length == 8);
        _queue
            .Taken.Where(message => message.Subject.EndsWith("/a", StringComparison.Ordinal))
            .Select(message => message.Type)
            .ShouldBe(["ObjectCreated:Put", "ObjectTagging:Put", "ObjectTagging:Delete", "ObjectRemoved:Delete"]);
        _queue
            .Taken.Where(message => message.Subject.EndsWith("/b", StringComparison.Ordinal))
            .Select(message => message.Type)
            .ShouldBe(["ObjectCreated:Copy", "ObjectRemoved:DeleteMarkerCreated"]);
        _queue
            .Taken.Where(message => message.Subject.EndsWith("/c", StringComparison.Ordinal))
            .Select(message => message.Type)
            .ShouldBe(["ObjectCreated:CompleteMultipartUpload"]);
        var marker = Parse(_queue.Taken.Single(message => message.Type == "ObjectRemoved:DeleteMarkerCreated"))
            .GetProperty("Records")[0]
            .GetProperty("s3")
            .GetProperty("object");
        marker.GetProperty("versionId").GetString().ShouldNotBeNullOrEmpty();
        marker.TryGetProperty("size", out _).ShouldBeFalse();
    }

    [Fact]
    public async Task Lifecycle_deletions_are_published_as_lifecycle_events()
    {
        await ConfigureAsync("s3:LifecycleExpiration:*");
        await _bucket.PutAsync("old", "text");
        const string Rules =
            "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Prefix/></Filter><Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>";
        (await _bucket.PutDocumentAsync("lifecycle", Rules)).Status.ShouldBe(200);
        var work = _host.Services.GetRequiredService<LifecycleWorker>();
        await TestTimeout.StepUntilAsync(async () =>
        {
            await work.RunBatchAsync(Token);
            return _queue.Taken.Length == 2;
        });
        var record = Parse(_queue.Taken[1]).GetProperty("Records")[0];
        record.GetProperty("eventName").GetString().ShouldBe("LifecycleExpiration:Delete");
        record.GetProperty("eventVersion").GetString().ShouldBe("2.3");
        record.GetProperty("userIdentity").GetProperty("principalId").GetString().ShouldBe("s3.amazonaws.com");
    }

    [Fact]
    public async Task Store_events_cover_bucket_object_and_multipart_changes()
    {
        await _bucket.PutAsync("a", "text");
        var upload = await _bucket.CreateUploadAsync("c");
        await _bucket.SendAsync("PUT", "c", $"partNumber=1&uploadId={upload}", [1, 2, 3]);
        await _bucket.SendAsync("DELETE", "c", $"uploadId={upload}", null);
        await _bucket.DeleteAsync("a");
        (await _bucket.SendAsync(_bucket.Request("DELETE"))).Status.ShouldBe(204);

        await TestTimeout.UntilAsync(() => _all.Taken.Length == 7);
        _all.Taken.Select(message => message.Type)
            .Order(StringComparer.Ordinal)
            .ShouldBe([
                "bucket.created",
                "bucket.deleted",
                "multipart.aborted",
                "multipart.created",
                "object.created",
                "object.deleted",
                "part.uploaded",
            ]);
        var put = Parse(_all.Taken.Single(message => message.Type == "object.created"));
        put.GetProperty("id").GetString().ShouldStartWith("evt_");
        put.GetProperty("data").GetProperty("size").GetInt64().ShouldBe(4);
        var part = Parse(_all.Taken.Single(message => message.Type == "part.uploaded"));
        part.GetProperty("data").GetProperty("key").GetString().ShouldBe("c");
    }

    [Fact]
    public async Task An_unknown_destination_is_rejected_by_name_unless_validation_is_skipped()
    {
        var document = System.Text.Encoding.UTF8.GetBytes(
            Document("arn:aws:sqs:us-east-1:000000000000:typo", ["s3:ObjectCreated:*"])
        );
        var refusal = await _bucket.SendAsync("PUT", null, "notification", document);
        refusal.ShouldRefuse(400, "InvalidArgument");
        refusal.Element("Message").ShouldBe("Unable to validate the following destination configurations");
        refusal.Element("ArgumentValue1")!.ShouldContain("no queue.targets entry named typo");
        (await _bucket.GetDocumentAsync("notification")).Document().ShouldBe("<NotificationConfiguration />");

        (
            await _bucket.SendAsync(
                "PUT",
                null,
                "notification",
                document,
                ("x-amz-skip-destination-validation", "true")
            )
        ).Status.ShouldBe(200);
        (await _bucket.PutAsync("a", "text")).Status.ShouldBe(200);
        await TestTimeout.UntilAsync(() => _all.Taken.Any(message => message.Type == "object.created"));
        await TestTimeout.UntilAsync(async () =>
            (await _host.Metadata.CountEventsAsync(Token)) == new OutboxCounters(0, 1)
        );
        (await _host.Metadata.ListDeadLettersAsync(after: null, 10, Token))
            .ShouldHaveSingleItem()
            .Event.Key.ShouldBe("a");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Changes_whose_events_cannot_be_queued_are_rejected_and_reads_continue()
    {
        await _bucket.PutAsync("a", "text");
        _all.Before = _ => Task.FromException(new EventSinkUnavailableException("no answer"));
        var delivery = _host.Services.GetRequiredService<EventDelivery>();
        for (var i = 0; !delivery.IsFull; i++)
            (await _bucket.PutAsync("b", "text")).Status.ShouldBeOneOf(200, 503);

        (await _bucket.PutAsync("b", "text")).ShouldRefuse(503, "SlowDown");
        (await _bucket.GetAsync("a")).Status.ShouldBe(200);
        _all.Before = _ => Task.CompletedTask;
        await TestTimeout.UntilAsync(async () => (await _bucket.PutAsync("b", "text")).Status == 200);
    }

    private static JsonElement Parse(EventMessage message) => JsonDocument.Parse(message.Body).RootElement;

    private static string Document(string arn, ImmutableArray<string> events, string filter = "") =>
        $"<NotificationConfiguration><QueueConfiguration><Id>rule 1</Id><Queue>{arn}</Queue>{string.Concat(events.Select(name => $"<Event>{name}</Event>"))}{filter}</QueueConfiguration></NotificationConfiguration>";

    private Task ConfigureAsync(string name, string prefix, string suffix) =>
        ConfigureAsync(
            [name],
            $"<Filter><S3Key><FilterRule><Name>prefix</Name><Value>{prefix}</Value></FilterRule><FilterRule><Name>suffix</Name><Value>{suffix}</Value></FilterRule></S3Key></Filter>"
        );

    private Task ConfigureAsync(params ImmutableArray<string> events) => ConfigureAsync(events, "");

    private async Task ConfigureAsync(ImmutableArray<string> events, string filter) =>
        (
            await _bucket.SendAsync(
                "PUT",
                null,
                "notification",
                System.Text.Encoding.UTF8.GetBytes(Document("arn:bleepstore:sqs::photos", events, filter))
            )
        ).Status.ShouldBe(200);

    private async Task<(JsonElement First, JsonElement Second)> TakeAsync()
    {
        await TestTimeout.UntilAsync(() => _queue.Taken.Length >= 2);
        _queue.Taken.Length.ShouldBe(2);
        return (Parse(_queue.Taken[0]), Parse(_queue.Taken[1]));
    }
}
