using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using Amazon.S3;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.Aspire.Client;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Processes;

#pragma warning disable ASPIRECERTIFICATES001 // Aspire's certificate API is experimental.

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the hosting package's HTTPS, combined keys, notifications and console link under Aspire.</summary>
[Part(Parts.Processes)]
public sealed class ConnectedGraphTests
{
    [Fact]
    [Part(Parts.Lengthy)]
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
        var store = builder.AddBleepStore("store").WithHttpsCertificate(certificate);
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
        var config = new EndpointS3Config(new Uri(endpoint), "us-east-1")
        {
            HttpClientFactory = new TrustingClients(certificate),
        };
        using var s3 = new EndpointS3Client("app-store-key", "app-store-key-secret", config);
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

    [Fact]
    public async Task An_application_keeps_its_own_admin_endpoint_and_port()
    {
        const string variable = "BLEEPSTORE__SERVER__ADMIN_PORT";
        var token = TestContext.Current.CancellationToken;
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.Photos_AppHost>(
            ["--Parameters:s3-secret-key=unused", "--Parameters:photos-write-key-secret=unused"],
            token
        );
        builder.Resources.Clear();
        var secret = builder.AddParameter("secret", "a-long-enough-secret");
        var secure = builder.AddBleepStore("secure", secretKey: secret).WithHttpsEndpoint(7001, name: "admin");
        var annotated = builder
            .AddBleepStore("annotated", secretKey: secret)
            .WithAnnotation(new EndpointAnnotation(ProtocolType.Tcp, uriScheme: "http", name: "admin", port: 7002));
        var chosen = builder.AddBleepStore("chosen", secretKey: secret).WithAdminApi(7003).WithAdminApi();
        var disabled = builder.AddBleepStore("disabled", secretKey: secret).WithEnvironment(variable, "off");
        await using var graph = await builder.WithoutOrchestrator().BuildAsync(token);

        await graph.StartAsync(token);

        AdminOf(secure).ShouldBe("https://localhost:7001");
        AdminOf(annotated).ShouldBe("http://localhost:7002");
        AdminOf(chosen).ShouldBe("http://127.0.0.1:7003");
        var context = new EnvironmentCallbackContext(
            builder.ExecutionContext,
            disabled.Resource,
            cancellationToken: token
        );
        foreach (var annotation in disabled.Resource.Annotations.OfType<EnvironmentCallbackAnnotation>())
            await annotation.Callback(context);

        context.EnvironmentVariables[variable].ShouldBe("off");

        static string AdminOf(IResourceBuilder<BleepStoreResource> store)
        {
            var admin = store
                .Resource.Annotations.OfType<EndpointAnnotation>()
                .Single(endpoint => endpoint.Name == "admin");
            return $"{admin.UriScheme}://{admin.TargetHost}:{admin.Port}";
        }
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
