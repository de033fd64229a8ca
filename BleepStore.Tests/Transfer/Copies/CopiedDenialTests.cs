using BleepStore.S3.Rules.Copies;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>An import or a restore copies nothing into a bucket in which a Deny of the source would not apply.</summary>
public sealed class CopiedDenialTests(CopyFixture fixture) : IClassFixture<CopyFixture>
{
    private const string Foreign = "arn:aws:iam::111122223333:user/";

    private readonly string _name = fixture.NewName();

    private TestServer Source => fixture.Source;

    private TestServer Target => fixture[Default];

    [Theory]
    [InlineData("'Principal':{'AWS':'" + Foreign + "NAME'}")]
    [InlineData("'Principal':{'AWS':'" + Foreign + "staff/NAME'}")]
    [InlineData("'Principal':{'AWS':'111122223333'}")]
    [InlineData("'Principal':'*','Condition':{'ArnLike':{'aws:PrincipalArn':'" + Foreign + "NAME*'}}")]
    [InlineData("'Principal':'*','Condition':{'StringEquals':{'aws:userid':'AIDAOFANOTHERSTORE'}}")]
    public async Task A_Deny_that_misses_a_namesake_with_access_stops_the_bucket(string who)
    {
        await CreateSourceAsync(Deny(who));
        var reader = await CreateUserAsync(Target, hasAccess: true);

        var dryRun = await ImportAsync(1, Source, Target, _name, "--dry-run");
        var output = await ImportAsync(1, Source, Target, _name);
        var refusal = await Should.ThrowAsync<BackupTargetException>(() =>
            RestoreAsync(Source, Target, new BucketRestoreSettings(_name))
        );

        (await reader.S3Async("GET", $"/{_name}/salaries")).Code.ShouldBe("NoSuchBucket");
        output.ShouldMatch($"may be its successor.*--accept-differences {_name}");
        dryRun.ShouldStartWith(output.Split('\n')[0]);
        refusal.Message.ShouldMatch("may be its successor.*--accept-differences");
        (await ImportAsync(0, Source, Target, _name, "--accept-differences", _name)).ShouldContain("accepted:");
        (await reader.S3Async("GET", $"/{_name}/salaries")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_Deny_whose_namesake_has_no_access_stops_nothing(bool isFilled)
    {
        await CreateSourceAsync(Deny($"'Principal':{{'AWS':'{Foreign}NAME'}}"));
        await CreateUserAsync(Target, hasAccess: false);
        await (isFilled ? FillTargetAsync() : Task.CompletedTask);

        await ImportAsync(1, Source, Target, _name);

        (await ImportFixture.ListAsync(Target.Client, _name)).ShouldContain("salaries");
    }

    [Theory]
    [InlineData("'Principal':'*','Condition':{'StringEquals':{'aws:username':'NAME'}}")]
    [InlineData("'Principal':'*','Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}")]
    public async Task A_target_with_other_data_receives_nothing_until_it_has_the_Deny(string who)
    {
        await CreateSourceAsync(Deny(who));
        await CreateUserAsync(Target, hasAccess: true);
        await FillTargetAsync();

        (await ImportAsync(1, Source, Target, _name)).ShouldMatch(
            "would lack the Deny in statement 1.*holds other data"
        );
        await Should.ThrowAsync<BackupTargetException>(() =>
            RestoreAsync(Source, Target, new BucketRestoreSettings(_name, ToBucket: _name))
        );
        (await ImportFixture.ListAsync(Target.Client, _name)).ShouldBe(["trial"]);

        await SendAsync(Target, "PUT", $"/{_name}?policy", Deny(who));
        await ImportAsync(0, Source, Target, _name);
        (await ImportFixture.ListAsync(Target.Client, _name)).ShouldContain("salaries");
    }

    [Fact]
    public async Task A_Deny_of_the_successor_takes_the_place_of_the_sources()
    {
        await CreateSourceAsync(Deny($"'Principal':{{'AWS':'{Foreign}NAME'}}"));
        var reader = await CreateUserAsync(Target, hasAccess: true);
        var arn = (await new QueryClient(Target).IamAsync("GetUser", ("UserName", _name))).Ok()["Arn"];
        await CreateBucketAsync(Target, _name);
        await SendAsync(Target, "PUT", $"/{_name}?policy", Deny($"'Principal':{{'AWS':'{arn}'}}"));

        (await ImportAsync(1, Source, Target, _name)).ShouldContain("1 version copied");

        (await reader.S3Async("GET", $"/{_name}/salaries")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_Deny_that_the_operator_has_removed_after_the_import_stops_nothing()
    {
        await CreateSourceAsync(Deny("'Principal':'*','Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}"));
        await ImportAsync(0, Source, Target, _name);
        await SendAsync(Target, "DELETE", $"/{_name}?policy");
        await SendAsync(Source, "PUT", $"/{_name}/later", "text");

        (await ImportAsync(0, Source, Target, _name)).ShouldContain("1 version copied");
    }

    [Fact]
    public async Task A_policy_that_cannot_be_read_stops_the_bucket()
    {
        await CreateBucketAsync(Source, _name);
        await SendAsync(Source, "PUT", $"/{_name}/salaries", "secret");
        var root = new QueryClient(Source);
        var (key, secret) = await root.CreateUserWithKeyAsync(_name);
        const string Policy =
            """{"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"},{"Effect":"Deny","Action":"s3:GetBucketPolicy","Resource":"*"}]}""";
        (
            await root.IamAsync("PutUserPolicy", ("UserName", _name), ("PolicyName", "p"), ("PolicyDocument", Policy))
        ).Ok();

        var output = await ImportFixture.RunAsync(
            1,
            ImportFixture.CreateEnvironment(key, secret, Target),
            Source.Endpoint,
            Target.Endpoint,
            $"s3://{_name}"
        );

        output.ShouldMatch("(?s)may have a Deny.*0 versions copied");
    }

    [Fact]
    public async Task A_bucket_that_a_restore_creates_under_another_name_gets_the_Denies()
    {
        var reader = await CreateUserAsync(Source, hasAccess: true);
        await CreateSourceAsync(Deny("'Principal':'*','Condition':{'StringEquals':{'aws:username':'NAME'}}"));
        var settings = new BucketRestoreSettings(_name, ToBucket: $"again-{_name}");

        await RestoreAsync(Source, Source, settings);
        var resumed = await RestoreAsync(Source, Source, settings);

        (await reader.S3Async("GET", $"/again-{_name}/salaries")).Status.ShouldBe(403);
        (await ImportFixture.ListAsync(Source.Client, $"again-{_name}")).ShouldBe(["salaries"]);
        resumed.ShouldBeEmpty();
    }

    [Fact]
    public async Task The_option_must_name_a_bucket_of_the_import() =>
        (await ImportAsync(2, Source, Target, _name, "--accept-differences", "other")).ShouldContain(
            "not a bucket of this import"
        );

    [Theory]
    [InlineData("box", "new")]
    [InlineData("box/a/*", "new/a/*")]
    [InlineData("bo*", "new*")]
    [InlineData("b?x/a", "new/a")]
    [InlineData("*", "*")]
    [InlineData("boxes/a", "boxes/a")]
    public void A_resource_follows_the_bucket_to_its_new_name(string before, string after) =>
        CopiedPolicies.Rename($"\"arn:aws:s3:::{before}\"", "box", "new").ShouldBe($"\"arn:aws:s3:::{after}\"");

    private string Deny(string who) =>
        $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Deny",{{who}},"Action":"s3:GetObject","Resource":"arn:aws:s3:::{{_name}}/*"}]}"""
            .Replace('\'', '"')
            .Replace("NAME", _name, StringComparison.Ordinal);

    private async Task CreateSourceAsync(string policy)
    {
        await CreateBucketAsync(Source, _name);
        await SendAsync(Source, "PUT", $"/{_name}/salaries", "secret");
        await SendAsync(Source, "PUT", $"/{_name}?policy", policy);
    }

    private async Task FillTargetAsync()
    {
        await CreateBucketAsync(Target, _name);
        await SendAsync(Target, "PUT", $"/{_name}/trial", "text");
    }

    private async Task<QueryClient> CreateUserAsync(TestServer server, bool hasAccess)
    {
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync(_name);
        var policy =
            $$"""{"Statement":[{"Effect":"Allow","Action":"s3:Get*","Resource":"arn:aws:s3:::{{(hasAccess ? $"*{_name}" : "other")}}/*"}]}""";
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", _name),
                ("PolicyName", "read"),
                ("PolicyDocument", policy)
            )
        ).Ok();
        return new QueryClient(server, key, secret);
    }
}
