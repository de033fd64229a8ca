using System.Net;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using Amazon.S3;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Processes;

#pragma warning disable ASPIRECERTIFICATES001 // Aspire's certificate API is experimental.

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the hosting package's HTTPS, combined keys, notifications and console link under Aspire.</summary>
[Part(Parts.Processes)]
public sealed class ConnectedGraphTests
{
    [Fact]
    public async Task A_project_copies_between_buckets_over_https_and_is_notified()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(3 * TestTimeout.Limit);
        var token = limit.Token;
        using var directory = new TemporaryDirectory();
        var (certificateFile, keyFile) = SelfSignedCertificate.Create(directory.Path, TimeProvider.System);
        using var certificate = X509Certificate2.CreateFromPemFile(certificateFile, keyFile);
        var port = TestPorts.Allocate();
        using var receiver = new HttpListener { Prefixes = { $"http://127.0.0.1:{port}/" } };
        receiver.Start();

        // The example supplies the paths of the server and the orchestrator. Its own resources are not needed.
        string[] secrets = ["s3-secret-key", "photos-write-key-secret", "store-secret-key", "app-store-key-secret"];
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.Photos_AppHost>(
            [.. secrets.Select(name => $"--Parameters:{name}={name}")],
            token
        );
        builder.Resources.Clear();
        var store = builder.AddBleepStore("store").WithAdminApi().WithHttpsCertificate(certificate);
        var app = builder
            .AddExecutable("app", "dotnet", directory.Path)
            .WithExplicitStart()
            .WithHttpEndpoint(port, isProxied: false)
            .WithEndpoint("http", endpoint => endpoint.TargetHost = "127.0.0.1");
        var inbox = store.AddBucket("inbox").WithSeedFolder(directory.Path);
        var kept = store.AddBucket("kept").WithNotifications(app, "/uploaded", suffix: ".pem");
        app.WithCombinedKey(store)
            .WithReference(inbox, BleepStoreAccess.Read)
            .WithReference(kept, BleepStoreAccess.Write);
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(token);
        await graph.StartAsync(token);
        await graph.ResourceNotifications.WaitForResourceAsync("inbox", KnownResourceStates.Running, token);

        var endpoint = store.Resource.PrimaryEndpoint.Url;
        endpoint.ShouldStartWith("https://");
        var config = new AmazonS3Config { ServiceURL = endpoint, HttpClientFactory = new TrustingClients(certificate) };
        using var s3 = new AmazonS3Client("app-store-key", "app-store-key-secret", config);
        await s3.CopyObjectAsync("inbox", "server.crt", "kept", "ignored.txt", token);
        await s3.CopyObjectAsync("inbox", "server.crt", "kept", "copy.pem", token);
        (await ReceiveRecordsAsync(receiver, token)).ShouldContain("copy.pem");
        var denial = await Should.ThrowAsync<AmazonS3Exception>(s3.DeleteObjectAsync("inbox", "server.crt", token));
        denial.StatusCode.ShouldBe(HttpStatusCode.Forbidden);

        await graph.RunCommandAsync("store", "scrub", token);
        var link = new Uri(
            store.Resource.Annotations.OfType<ResourceUrlAnnotation>().Single(url => url.DisplayText == "Console").Url
        );
        link.Fragment.ShouldBe("#sign-in?access_key=bleepstore&secret_key=store-secret-key");
        using var http = config.HttpClientFactory.CreateHttpClient(config);
        (await http.GetStringAsync(new Uri(link, "settings.json"), token)).ShouldContain(endpoint);
    }

    private static async Task<string> ReceiveRecordsAsync(HttpListener receiver, CancellationToken cancellationToken)
    {
        while (true)
        {
            var context = await receiver.GetContextAsync().WaitAsync(cancellationToken);
            context.Request.RawUrl.ShouldBe("/uploaded");
            using var reader = new StreamReader(context.Request.InputStream);
            var body = await reader.ReadToEndAsync(cancellationToken);
            context.Response.Close();
            if (!body.Contains("s3:TestEvent", StringComparison.Ordinal))
            {
                return body;
            }
        }
    }

    private sealed class TrustingClients(X509Certificate2 root) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
            new(
                new SocketsHttpHandler
                {
                    SslOptions = { CertificateChainPolicy = new X509ChainPolicy().TrustOnly([root]) },
                }
            );
    }
}
