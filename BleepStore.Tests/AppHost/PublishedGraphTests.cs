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
        store.GetProperty("image").GetString().ShouldBe($"bleepstore:{typeof(BleepStoreResource).Assembly.GetName().Version!.ToString(3)}");
        store.GetProperty("volumes")[0].GetProperty("name").GetString().ShouldBe("kept");
        store.GetProperty("env").GetProperty("BLEEPSTORE__DATA").GetString().ShouldBe(store.GetProperty("volumes")[0].GetProperty("target").GetString());
        store.GetProperty("env").GetProperty("BLEEPSTORE__SERVER__BUCKETS__0").GetString().ShouldBe("photos-of-2030");
        store.GetProperty("env").GetProperty("BLEEPSTORE__AUTH__SECRET_KEY").GetString().ShouldBe("{s3-secret-key.value}");
        store.GetProperty("bindings").GetProperty("s3").GetProperty("targetPort").GetInt32().ShouldBe(9000);

        resources.GetProperty("photos").GetProperty("connectionString").GetString().ShouldBe("{s3.connectionString};Bucket=photos-of-2030");
        var web = resources.GetProperty("web").GetProperty("env");
        web.GetProperty("ConnectionStrings__photos").GetString().ShouldBe("{photos.connectionString}");
        web.GetProperty("AWS_ENDPOINT_URL_S3").GetString().ShouldBe("{s3.bindings.s3.url}");
        web.GetProperty("AWS_SECRET_ACCESS_KEY").GetString().ShouldBe("{s3-secret-key.value}");
    }

    private static async Task<JsonDocument> PublishAsync(Action<IDistributedApplicationBuilder> describe)
    {
        var file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName() + ".json");
        try
        {
            var graph = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
            {
                Args = ["--publisher", "manifest", "--output-path", file],
                DisableDashboard = true,
            });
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
