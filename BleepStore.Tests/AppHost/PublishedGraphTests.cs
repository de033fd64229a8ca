using System.Text.Json;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace BleepStore.Tests.AppHost;

/// <summary>The published manifest of an Aspire application that uses BleepStore.</summary>
public sealed class PublishedGraphTests
{
    [Fact]
    public async Task A_store_is_published_as_a_versioned_image_with_a_volume_and_secret_parameters()
    {
        using var manifest = await PublishAsync(graph =>
        {
            var photos = graph.AddBleepStore("s3").WithDataVolume("kept").AddBucket("photos", "photos-of-2030");
            graph.AddContainer("web", "web").WithReference(photos);
        });
        var resources = manifest.RootElement.GetProperty("resources");
        var store = resources.GetProperty("s3");
        store.GetProperty("type").GetString().ShouldBe("container.v0");
        store
            .GetProperty("image")
            .GetString()
            .ShouldBe($"bleepstore:{typeof(BleepStoreResource).Assembly.GetName().Version!.ToString(3)}");
        store.GetProperty("volumes")[0].GetProperty("name").GetString().ShouldBe("kept");
        store
            .GetProperty("env")
            .GetProperty("BLEEPSTORE__DATA")
            .GetString()
            .ShouldBe(store.GetProperty("volumes")[0].GetProperty("target").GetString());
        store
            .GetProperty("env")
            .GetProperty("BLEEPSTORE__SERVER__BUCKETS__1000")
            .GetString()
            .ShouldBe("photos-of-2030");
        store
            .GetProperty("env")
            .GetProperty("BLEEPSTORE__AUTH__SECRET_KEY")
            .GetString()
            .ShouldBe("{s3-secret-key.value}");
        store.GetProperty("bindings").GetProperty("s3").GetProperty("targetPort").GetInt32().ShouldBe(9000);

        resources
            .GetProperty("photos")
            .GetProperty("connectionString")
            .GetString()
            .ShouldBe("{s3.connectionString};Bucket=photos-of-2030");
        var web = resources.GetProperty("web").GetProperty("env");
        web.GetProperty("ConnectionStrings__photos").GetString().ShouldBe("{photos.connectionString}");
        web.GetProperty("AWS_ENDPOINT_URL_S3").GetString().ShouldBe("{s3.bindings.s3.url}");
        web.GetProperty("AWS_SECRET_ACCESS_KEY").GetString().ShouldBe("{s3-secret-key.value}");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_limited_reference_is_published_without_the_root_credentials()
    {
        using var manifest = await PublishAsync(graph =>
        {
            var photos = graph
                .AddBleepStore("s3")
                .AddBucket("photos")
                .WithQuota(maxObjects: 5)
                .WithSeedFolder("absent");
            graph.AddContainer("web", "web").WithReference(photos, BleepStoreAccess.Read);
            graph.AddContainer("worker", "worker").WithReference(photos, BleepStoreAccess.Read, "input");
        });
        var resources = manifest.RootElement.GetProperty("resources");
        var store = resources.GetProperty("s3");
        store.TryGetProperty("volumes", out _).ShouldBeFalse();
        store
            .GetProperty("env")
            .GetProperty("BLEEPSTORE__SERVER__BUCKETS__1000__QUOTA__MAX_OBJECTS")
            .GetString()
            .ShouldBe("5");
        store
            .GetProperty("env")
            .GetProperty("BLEEPSTORE__AUTH__USERS__1000__SECRET_KEY")
            .GetString()
            .ShouldBe("{photos-read-key-secret.value}");
        store
            .GetProperty("env")
            .GetProperty("BLEEPSTORE__AUTH__USERS__1000__BUCKETS")
            .GetString()
            .ShouldBe("""{"photos":"read"}""");

        resources.GetProperty("photos-read-key-secret").GetProperty("type").GetString().ShouldBe("parameter.v0");
        resources
            .GetProperty("photos-read-key")
            .GetProperty("connectionString")
            .GetString()
            .ShouldBe(
                "Endpoint={s3.bindings.s3.url};AccessKey=photos-read-key;SecretKey={photos-read-key-secret.value};Region=us-east-1;Bucket=photos"
            );
        resources
            .GetProperty("worker")
            .GetProperty("env")
            .GetProperty("ConnectionStrings__input")
            .GetString()
            .ShouldBe("{photos-read-key.connectionString}");
        var web = resources.GetProperty("web").GetProperty("env");
        web.GetProperty("AWS_ACCESS_KEY_ID").GetString().ShouldBe("photos-read-key");
        web.GetProperty("PHOTOS_BUCKETNAME").GetString().ShouldBe("photos");
        web.GetRawText().ShouldNotMatch(@"s3-secret-key|\{(s3|photos)\.connectionString");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_combined_key_and_omitted_variables_affect_only_the_project_that_asks()
    {
        using var manifest = await PublishAsync(graph =>
        {
            var s3 = graph.AddBleepStore("s3");
            var web = graph.AddContainer("web", "web").WithCombinedKey(s3);
            var inbox = s3.AddBucket("inbox").WithNotifications(web, "/uploaded");
            var photos = s3.AddBucket("photos");
            web.WithHttpEndpoint(targetPort: 80)
                .WithReference(inbox, BleepStoreAccess.Read)
                .WithReference(photos, BleepStoreAccess.Write)
                .WithReference(photos, BleepStoreAccess.Read, "gallery")
                .WithoutAwsEnvironment();
            var worker = graph.AddContainer("worker", "worker").WithReference(inbox, BleepStoreAccess.Read);
            Should.Throw<InvalidOperationException>(() => worker.WithCombinedKey(s3));
        });

        Read("s3", "BLEEPSTORE__AUTH__USERS__1000__BUCKETS").ShouldBe("""{"inbox":"read","photos":"write"}""");
        Read("s3", "BLEEPSTORE__AUTH__USERS__1001__BUCKETS").ShouldBe("""{"inbox":"read"}""");
        Read("s3", "BLEEPSTORE__QUEUE__TARGETS__1000__URL").ShouldBe("{web.bindings.http.url}/uploaded");
        Read("s3", "BLEEPSTORE__SERVER__ADMIN_PORT").ShouldBe("off");
        Read("web", "INBOX_ACCESSKEY").ShouldBe("web-s3-key");
        Read("web", "PHOTOS_ACCESSKEY").ShouldBe("web-s3-key");
        VariablesOf("web").GetRawText().ShouldNotContain("AWS_");
        Read("worker", "AWS_ACCESS_KEY_ID").ShouldBe("inbox-read-key");

        JsonElement VariablesOf(string resource) =>
            manifest.RootElement.GetProperty("resources").GetProperty(resource).GetProperty("env");

        string? Read(string resource, string name) => VariablesOf(resource).GetProperty(name).GetString();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Long_resource_names_give_distinct_keys_of_at_most_64_characters()
    {
        var stem = new string('a', 39) + "-" + new string('b', 23);
        string[] projects = [stem + "1", stem + "2", stem[..57]];
        using var manifest = await PublishAsync(graph =>
        {
            var s3 = graph.AddBleepStore("s3");
            var bucket = s3.AddBucket(stem);
            foreach (var project in projects)
                graph.AddContainer(project, "web").WithCombinedKey(s3).WithReference(bucket, BleepStoreAccess.Write);

            graph.AddContainer("reader", "web").WithReference(bucket, BleepStoreAccess.Read);
            graph.AddContainer("writer", "web").WithReference(bucket, BleepStoreAccess.Write);
        });

        var resources = manifest.RootElement.GetProperty("resources");
        var keys = projects
            .Concat(["reader", "writer"])
            .Select(name => resources.GetProperty(name).GetProperty("env").GetProperty("AWS_ACCESS_KEY_ID").ToString())
            .ToList();
        keys.ShouldBeUnique();
        keys.ShouldAllBe(key => key.Length <= 64);
        keys[2].ShouldBe($"{projects[2]}-s3-key");
    }

    private static async Task<JsonDocument> PublishAsync(Action<IDistributedApplicationBuilder> describe)
    {
        var file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName() + ".json");
        try
        {
            var graph = DistributedApplication.CreateBuilder(
                new DistributedApplicationOptions
                {
                    Args = ["--publisher", "manifest", "--output-path", file],
                    DisableDashboard = true,
                }
            );
            describe(graph);
            using var log = new GraphLog(graph.Services);
            await using var application = graph.Build();
            await application.RunAsync(TestContext.Current.CancellationToken);
            return JsonDocument.Parse(await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
        }
        finally
        {
            File.Delete(file);
        }
    }
}
