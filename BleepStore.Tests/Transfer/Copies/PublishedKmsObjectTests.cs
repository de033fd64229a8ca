using BleepStore.Tests.Transfer.Import;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>MinIO mode serves SSE-KMS objects to anonymous clients, so an import must not copy those that only their key kept private.</summary>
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
}
