using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Minio;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>A bucket setting that its file has dropped is removed, unless it protects data or the store has no proof that it was declared.</summary>
public sealed class DroppedSettingTests : IAsyncDisposable
{
    private const string Public = "public_read: true";
    private const string Lifecycle = "lifecycle: [{Status: Enabled, Filter: {}, Expiration: {Days: 1}}]";
    private const string Cors = "cors: [{AllowedOrigins: ['*'], AllowedMethods: [GET]}]";

    private readonly DeclaredSite _site = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IMetadataStore Metadata => _site.Server.Services.GetRequiredService<IMetadataStore>();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Theory]
    [InlineData("server: {buckets: [site]}")]
    [InlineData("")]
    public async Task A_restart_removes_the_dropped_settings_and_keeps_the_protections_and_the_objects(string next)
    {
        await _site.StartAsync(
            Declare(
                Public,
                Lifecycle,
                Cors,
                "tags: {a: b}, website: {IndexDocument: {Suffix: index.html}}, versioning: true, encryption: sse-s3",
                "quota: {max_objects: 9}, public_access_block: {BlockPublicAcls: true}, compression: true"
            )
        );
        await _site.Root.S3Async("PUT", "/site/a");

        await _site.StartAsync(next);

        (await ListAsync()).ShouldBe("compression encryption publicAccessBlock quota");
        (await FindAsync()).Versioning.ShouldBe(VersioningState.Enabled);
        (await _site.Root.S3Async("GET", "/site/a")).Status.ShouldBe(200);
        _site.ListStartupChanges().ShouldBe(["updated bucket site"]);
    }

    [Fact]
    public async Task A_dropped_policy_keeps_only_its_Deny_statements()
    {
        const string Objects = "Principal: '*', Resource: 'arn:aws:s3:::site/*'";
        await _site.StartAsync(
            Declare(
                $"policy: {{Statement: [{{Effect: Allow, Action: 's3:GetObject', {Objects}}}, "
                    + $"{{Effect: Deny, Action: 's3:DeleteObject', {Objects}}}]}}"
            )
        );

        await _site.StartAsync(Declare());
        await _site.StartAsync(Declare());

        (await FindAsync()).Configurations["policy"].ShouldNotContain("Allow");
        (await _site.Root.S3Async("DELETE", "/site/a")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_value_that_a_client_has_stored_since_is_kept()
    {
        await _site.StartAsync(Declare("tags: {a: b}", Cors));
        _site.Write("bleepstore.yaml", Declare());
        const string Tags = "<Tagging><TagSet><Tag><Key>own</Key><Value>1</Value></Tag></TagSet></Tagging>";
        (await _site.Server.SendAsync("PUT", "/site?tagging", Tags)).Status.ShouldBe(204);

        await _site.StartAsync(Declare());

        (await ListAsync()).ShouldBe("tagging");
    }

    [Fact]
    public async Task A_line_that_was_deleted_before_the_upgrade_changes_nothing()
    {
        await _site.StartAsync(Declare(Public, Lifecycle));
        const string Name = "declaration.settings/site";
        var forget = new UpdateProperty
        {
            Time = TimeProvider.System.GetUtcNow(),
            Name = Name,
            Expected = await Metadata.FindPropertyAsync(Name, Token),
            Value = null,
        };
        (await Metadata.ExecuteAsync(forget, Token)).ShouldBeTrue();

        await _site.StartAsync(Declare());

        (await ListAsync()).ShouldBe("lifecycle policy");
        await _site.Server.Log.WaitForAsync("The bucket site stays public");
    }

    [Fact]
    public async Task A_start_without_the_file_removes_nothing_until_a_file_lacks_the_setting()
    {
        await _site.StartAsync(Declare(Public, Lifecycle));

        await _site.StartWithoutFileAsync();
        (await ListAsync()).ShouldBe("lifecycle policy");

        await _site.StartAsync();
        (await ListAsync()).ShouldBe("");
    }

    [Fact]
    public async Task An_applied_file_removes_only_its_own_settings_and_only_with_a_prune()
    {
        await _site.StartAsync(Declare("tags: {a: b}"));
        await _site.ApplyAsync(Declare(Public, Lifecycle, Cors, "tags: {a: b}"));
        await _site.ApplyAsync(Declare(Cors), "--source", "other");
        await _site.StartAsync(Declare("tags: {a: b}"));

        (await _site.ApplyAsync(Declare())).ShouldContain("stays public");
        (await _site.ApplyAsync(Declare(), "--prune-own", "--dry-run")).ShouldContain("-lifecycle");
        (await ListAsync()).ShouldBe("cors lifecycle policy tagging");

        await _site.ApplyAsync(Declare(), "--prune-own");
        (await ListAsync()).ShouldBe("cors tagging");

        await _site.ApplyAsync("", "--prune-own", "--source", "other");
        (await ListAsync()).ShouldBe("tagging");
    }

    [Fact]
    public async Task Applying_the_file_of_the_server_removes_a_setting_at_once()
    {
        await _site.StartAsync(Declare(Public, Cors));

        await _site.RunAsync(0, "config", "apply", _site.Write("bleepstore.yaml", Declare(Cors)), "--prune-own");

        (await ListAsync()).ShouldBe("cors");
    }

    private static string Declare(params string[] settings) =>
        $"server: {{buckets: [{{{string.Join(", ", settings.Prepend("name: site"))}}}]}}";

    private async Task<BucketRecord> FindAsync() => (await Metadata.FindBucketAsync("site", Token)).ShouldNotBeNull();

    private async Task<string> ListAsync() =>
        string.Join(
            ' ',
            (await FindAsync())
                .Configurations.Keys.Where(name => !name.Contains('-', StringComparison.Ordinal))
                .Order(StringComparer.Ordinal)
        );
}
