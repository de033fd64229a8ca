using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.Tests.EndToEnd.Clients;

namespace BleepStore.Tests.AppHost;

/// <summary>Tests <c>examples/Photos.AppHost</c>, an Aspire application that uses BleepStore.</summary>
[Part(Parts.Processes)]
public sealed class PhotosExampleTests
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_project_that_refers_to_a_bucket_uses_it_without_any_setting()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(TestTimeout.Limit);
        var data = Directory.CreateTempSubdirectory("bleepstore-photos-");
        try
        {
            var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.Photos_AppHost>(
                [
                    "--Parameters:s3-secret-key=a-secret-of-the-graph",
                    "--Parameters:photos-write-key-secret=a-limited-secret",
                ],
                limit.Token
            );
            var store = builder.Resources.OfType<BleepStoreResource>().Single();
            using var keys = new TemporaryDirectory();
            var (certificateFile, keyFile) = SelfSignedCertificate.Create(keys.Path, TimeProvider.System);
            using var certificate = X509Certificate2.CreateFromPemFile(certificateFile, keyFile);
#pragma warning disable ASPIRECERTIFICATES001 // Aspire's certificate API is experimental.
            builder.CreateResourceBuilder(store).WithDataBindMount(data.FullName).WithHttpsCertificate(certificate);
#pragma warning restore ASPIRECERTIFICATES001
            using var log = new GraphLog(builder.Services);
            await using var graph = await builder.BuildAsync(limit.Token);
            await graph.StartAsync(limit.Token);
            await graph.ResourceNotifications.WaitForResourceHealthyAsync("web", limit.Token);

            using var web = graph.CreateHttpClient("web");
            (await web.GetStringAsync("/health", limit.Token)).ShouldBe("Healthy");
            (await web.GetStringAsync("/sun.svg", limit.Token)).ShouldStartWith("<svg");
            (await web.GetAsync("/cat.png", limit.Token)).StatusCode.ShouldBe(HttpStatusCode.NotFound);
            using var photo = new ByteArrayContent([1, 2, 3])
            {
                Headers = { ContentType = new MediaTypeHeaderValue("image/png") },
            };
            (await web.PutAsync("/cat.png", photo, limit.Token)).StatusCode.ShouldBe(HttpStatusCode.Created);
            using var answer = await web.GetAsync("/cat.png", limit.Token);
            answer.Content.Headers.ContentType!.MediaType.ShouldBe("image/png");
            (await answer.Content.ReadAsByteArrayAsync(limit.Token)).ShouldBe([1, 2, 3]);

            var connection = await graph.GetConnectionStringAsync("photos", limit.Token);
            connection.ShouldBe(
                $"Endpoint={store.PrimaryEndpoint.Url};AccessKey=bleepstore;SecretKey=a-secret-of-the-graph;Region=us-east-1;Bucket=photos"
            );
            File.Exists(Path.Combine(data.FullName, "metadata.db")).ShouldBeTrue();
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }
}
