using BleepStore.Api.CommandLine;
using BleepStore.Tests.Minio;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>A restored copy of a store that starts with the original's configuration.</summary>
[Part(Parts.Slow)]
public sealed class RestoredDeclarationTests
{
    private const string Rule =
        "{Status: Enabled, Filter: {}, DeleteMarkerReplication: {Status: Enabled}, Destination: {Bucket: 'arn:aws:s3:::copy'}}";

    [Fact]
    public async Task A_declared_destination_that_the_backup_lacks_is_paused_until_replication_is_resumed()
    {
        await using var copy = new DeclaredSite();
        await RestoreAsync(copy);

        await copy.StartAsync(Declare("one"));
        await copy.Root.S3Async("PUT", "/one/key", "data");

        (await DeclaredSite.RunAsync(copy.Server, "replication", "status", "one")).Output.ShouldContain("paused");
        (await copy.Root.S3Async("GET", "/copy/key")).Status.ShouldBe(404);
        await copy.RunAsync(0, "replication", "resume", "one");
        await TestTimeout.UntilAsync(async () => (await copy.Root.S3Async("GET", "/copy/key")).Status == 200);

        await copy.RunAsync(0, "replication", "resume", "--destination", "arn:aws:s3:::copy");
        await copy.ApplyAsync(Declare("two"));
        (await DeclaredSite.RunAsync(copy.Server, "replication", "status", "two")).Output.ShouldContain("paused");

        await copy.RunAsync(0, "replication", "resume");
        await copy.ApplyAsync(Declare("three"));
        (await DeclaredSite.RunAsync(copy.Server, "replication", "status", "three")).Output.ShouldNotContain("paused");
    }

    [Theory]
    [InlineData("/admin/replication/resume")]
    [InlineData("/admin/replication/resume?destination=arn%3Aaws%3As3%3A%3A%3Acopy")]
    [InlineData("/admin/buckets/one/replication/resume")]
    public async Task An_administrator_cannot_resume_replication_until_root_has_released_it(string target)
    {
        await using var copy = new DeclaredSite();
        await RestoreAsync(copy);
        var user = DeclaredSite.User("ann", "attached_policies: [BleepStoreAdministrator]");
        await copy.StartAsync($"{Declare("one")}\nauth: {{users: [{user}]}}");
        var ann = new SignedClient(copy.Server.AdminEndpoint!, "ann", DeclaredSite.Secret);

        (await ann.SendAsync("POST", "/admin/replication/pause")).Status.ShouldBe(200);
        (await ann.SendAsync("POST", target)).Status.ShouldBe(403);
        (await DeclaredSite.RunAsync(copy.Server, "replication", "status", "one")).Output.ShouldContain("paused");

        await copy.RunAsync(0, "replication", "resume");
        (await ann.SendAsync("POST", "/admin/replication/pause")).Status.ShouldBe(200);
        (await ann.SendAsync("POST", target)).Status.ShouldBe(200);
    }

    private static async Task RestoreAsync(DeclaredSite copy)
    {
        await using var original = new DeclaredSite();
        await original.StartAsync("server: {buckets: [one]}");
        await original.RunAsync(0, "backup", original.Join("backup"), "--with-root-key");
        await using var output = new StringWriter();
        (
            await CommandLineApp.RunAsync(
                ["restore", original.Join("backup"), "--data", copy.Join("data")],
                new Dictionary<string, string>(),
                output,
                output
            )
        ).ShouldBe(0, output.ToString());
    }

    private static string Declare(string bucket) =>
        $"server: {{buckets: [{{name: copy, versioning: true}}, {{name: {bucket}, replication: [{Rule}]}}]}}";
}
