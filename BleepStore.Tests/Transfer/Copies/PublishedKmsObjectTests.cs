using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>MinIO mode serves SSE-KMS objects to anonymous clients, so an import or a restore must not copy those that only their key kept private.</summary>
public sealed class PublishedKmsObjectTests(CopyFixture fixture) : IClassFixture<CopyFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Default, 0)]
    [InlineData(MinioMode, 1)]
    public async Task An_SSE_KMS_object_that_the_source_refuses_does_not_become_public(string setting, int exitCode)
    {
        var bucket = fixture.NewName();
        var source = fixture.Source;
        var target = fixture[setting];
        await SendAsync(source, "PUT", $"/{bucket}");
        await SendAsync(source, "PUT", $"/{bucket}/public/plain", "text");
        await SendAsync(source, "PUT", $"/{bucket}/public/kms", "secret", ("x-amz-server-side-encryption", "aws:kms"));
        await ImportFixture.PublishAsync(source.Client, bucket);

        await ImportAsync(exitCode, source, target, bucket, "--dry-run");
        await ImportAsync(exitCode, source, target, bucket);

        var http = target.CreateHttpClient();
        using var response = await http.GetAsync($"{bucket}/public/kms", Token);
        response.IsSuccessStatusCode.ShouldBeFalse();
        (await http.GetStringAsync($"{bucket}/public/plain", Token)).ShouldBe("text");
        await ImportAsync(0, source, target, bucket, "--accept-differences", bucket);
        (await ImportFixture.ReadAsync(target.Client, bucket, "public/kms")).ShouldBe("secret");
    }

    [Fact]
    public async Task An_ACL_does_not_publish_an_SSE_KMS_object_that_the_source_refuses()
    {
        var bucket = fixture.NewName();
        var source = fixture.Source;
        await using var target = await StartAsync(MinioMode, "server.public_acls=honor");
        var acl = ("x-amz-acl", "public-read");
        await SendAsync(source, "PUT", $"/{bucket}");
        await SendAsync(source, "PUT", $"/{bucket}/plain", "text", acl);
        await SendAsync(source, "PUT", $"/{bucket}/kms", "secret", acl, ("x-amz-server-side-encryption", "aws:kms"));

        await ImportAsync(0, source, target, bucket);

        var http = target.CreateHttpClient();
        using var response = await http.GetAsync($"{bucket}/kms", Token);
        response.IsSuccessStatusCode.ShouldBeFalse();
        (await http.GetStringAsync($"{bucket}/plain", Token)).ShouldBe("text");
        (await ImportFixture.ReadAsync(target.Client, bucket, "kms")).ShouldBe("secret");
    }

    [Fact]
    public async Task An_SSE_KMS_object_keeps_its_ACL_where_its_key_keeps_it_private()
    {
        var bucket = fixture.NewName();
        var source = fixture.Source;
        var target = fixture[Default];
        var acl = ("x-amz-acl", "public-read");
        await SendAsync(source, "PUT", $"/{bucket}");
        await SendAsync(source, "PUT", $"/{bucket}/kms", "secret", acl, ("x-amz-server-side-encryption", "aws:kms"));

        await ImportAsync(0, source, target, bucket);

        var copied = await target.Client.GetObjectAclAsync(new() { BucketName = bucket, Key = "kms" }, Token);
        copied.Grants.ShouldContain(grant => grant.Grantee.URI == "http://acs.amazonaws.com/groups/global/AllUsers");
        using var response = await target.CreateHttpClient().GetAsync($"{bucket}/kms", Token);
        response.IsSuccessStatusCode.ShouldBeFalse();
    }

    [Fact]
    public async Task A_restore_into_another_store_in_MinIO_mode_withholds_an_SSE_KMS_object_that_it_would_publish()
    {
        var bucket = fixture.NewName();
        var source = fixture.Source;
        var target = fixture[MinioMode];
        await SendAsync(source, "PUT", $"/{bucket}");
        await SendAsync(source, "PUT", $"/{bucket}/public/kms", "secret", ("x-amz-server-side-encryption", "aws:kms"));
        await ImportFixture.PublishAsync(source.Client, bucket);
        var settings = new BucketRestoreSettings(bucket);

        var error = await Should.ThrowAsync<BackupTargetException>(() => RestoreAsync(source, target, settings));

        error.Message.ShouldContain("skips 1 version");
        await RestoreAsync(source, fixture[Default], settings);
        await RestoreAsync(source, target, settings with { AcceptsDifferences = true });
        (await ImportFixture.ReadAsync(target.Client, bucket, "public/kms")).ShouldBe("secret");
    }
}
