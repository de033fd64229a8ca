using System.Net;
using System.Reflection;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Sdk;
using Xunit.v3;

namespace BleepStore.Tests.Common;

/// <summary>Tests what a broken invariant does to an operation, a server and a test.</summary>
[Collection(nameof(NonParallel))]
public sealed class InvariantTests
{
    private const string Bucket = "photos";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void A_check_that_holds_allocates_nothing()
    {
        Invariant.Check(true, "The first call may load types.");
        var before = GC.GetAllocatedBytesForCurrentThread();

        Invariant.Check(before >= 0, "A count must not be negative.");

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
    }

    [Fact]
    public async Task A_violation_fails_the_request_and_keeps_the_object_and_degrades_the_server()
    {
        MistakenStorage? storage = null;
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services =>
                services.AddSingleton<IObjectStorage>(provider =>
                    storage = new MistakenStorage(provider.GetRequiredService<OpenedStore>().Storage)
                )
        );
        await server.Client.PutBucketAsync(Bucket, Token);
        var original = new string('a', 10_000);
        await PutAsync(server, original);
        storage!.RepeatsFirstBlob = true;

        var violations = await InvariantGuardAttribute.ExpectAsync(async () =>
        {
            for (var attempt = 0; attempt < 2; attempt++)
            {
                var error = await Should.ThrowAsync<AmazonS3Exception>(() => PutAsync(server, new string('b', 10_000)));
                error.StatusCode.ShouldBe(HttpStatusCode.InternalServerError);
            }
        });

        violations.Length.ShouldBe(2);
        using var stored = await server.Client.GetObjectAsync(Bucket, "key", Token);
        using var reader = new StreamReader(stored.ResponseStream);
        (await reader.ReadToEndAsync(Token)).ShouldBe(original);
        ViolationLines(server).ShouldHaveSingleItem().ShouldContain("PendingBlobs");
        var health = await ReadHealthAsync(server);
        health["status"]!.ToString().ShouldBe("degraded");
        health["checks"]!["invariants"]!["message"]!.ToString().ShouldContain("event ID 7800");

        await using var later = await TestServer.StartAsync(_ => { });
        (await ReadHealthAsync(later))["status"]!.ToString().ShouldBe("ok");
    }

    [Theory]
    [InlineData("memory")]
    [InlineData("sqlite")]
    [InlineData("local")]
    public async Task A_command_that_breaks_an_invariant_is_rolled_back_and_the_store_continues(string engine)
    {
        using var directory = new TemporaryDirectory();
        await using var server = await TestServer.StartAsync(options =>
        {
            options.IsDurable = engine != "memory";
            options.DataDirectory = options.IsDurable ? directory.Path : null;
            options.Set("metadata.engine", engine);
        });
        var metadata = server.Services.GetRequiredService<IMetadataStore>();

        await InvariantGuardAttribute.ExpectAsync(() =>
            Should.ThrowAsync<InvariantException>(() =>
                metadata.ExecuteAsync(new FaultyCommand { Time = TimeProvider.System.GetUtcNow() }, Token).AsTask()
            )
        );

        (await metadata.FindPropertyAsync(FaultyCommand.Property, Token)).ShouldBeNull();
        await server.Client.PutBucketAsync(Bucket, Token);
        ViolationLines(server).ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_violation_that_a_job_swallows_is_logged_and_fails_the_test()
    {
        await using var server = await TestServer.StartAsync(_ => { });
        var jobs = server.Services.GetRequiredService<JobRunner>();
        var guard = Assembly.GetExecutingAssembly().GetCustomAttribute<InvariantGuardAttribute>()!;
        var test = (IXunitTest)TestContext.Current.Test!;

        await InvariantGuardAttribute.ExpectAsync(async () =>
        {
            guard.Before(test.TestMethod.Method, test);
            jobs.BeforeStep = name => Invariant.Check(name != "garbage_collection", "The job must not run.");
            await Should.ThrowAsync<InvariantException>(() => jobs.RunPassAsync("garbage_collection"));
            jobs.BeforeStep = null;
            await jobs.RunPassAsync("garbage_collection");

            Should
                .Throw<FailException>(() => guard.After(test.TestMethod.Method, test))
                .Message.ShouldContain("The job must not run.");
        });

        var line = ViolationLines(server).ShouldHaveSingleItem();
        (await ReadHealthAsync(server))["checks"]!["invariants"]!["status"]!.ToString().ShouldBe("degraded");

        // The same line, written by a server process, is a violation too.
        var seen = await InvariantGuardAttribute.ExpectAsync(() =>
        {
            new ProcessLog().AddOutput(line);
            return Task.CompletedTask;
        });
        seen.ShouldBe([line]);
    }

    private static string[] ViolationLines(TestServer server) =>
        [.. server.Log.Lines.Where(line => line.StartsWith("Critical ", StringComparison.Ordinal))];

    private static async Task PutAsync(TestServer server, string body) =>
        await server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = "key",
                ContentBody = body,
            },
            Token
        );

    private static async Task<JsonNode> ReadHealthAsync(TestServer server) =>
        JsonNode.Parse(await server.CreateHttpClient().GetStringAsync("/health", Token))!;

    /// <summary>Can return the first blob for every write. An overwrite would then queue the data of the new object for deletion.</summary>
    private sealed class MistakenStorage(IObjectStorage inner) : ForwardingObjectStorage(inner)
    {
        private StoredBlob? _first;

        public bool RepeatsFirstBlob { get; set; }

        public override async ValueTask<StoredBlob> WriteAsync(
            BlobAddress address,
            Stream content,
            long? length,
            CancellationToken cancellationToken
        )
        {
            var blob = await base.WriteAsync(address, content, length, cancellationToken);
            var first = _first ??= blob;
            return RepeatsFirstBlob ? first : blob;
        }
    }

    private sealed record FaultyCommand : MetadataCommand<bool>
    {
        public const string Property = "written-before-the-violation";

        public override bool Apply(IMetadataTransaction transaction)
        {
            transaction.PutProperty(Property, "1");
            transaction.AddGarbage(GarbageKind.Segment, segment: null);
            return true;
        }
    }
}
