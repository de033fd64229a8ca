using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Testing;

namespace BleepStore.Tests.Testing;

/// <summary>Starts and uses a test server that has the bucket <c>photos</c>.</summary>
internal static class ServerShortcuts
{
    public static CancellationToken Token => TestContext.Current.CancellationToken;

    public static Task<BleepStoreServer> StartAsync(params (string Key, string Value)[] settings) =>
        BleepStoreServer.StartAsync(new() { Buckets = ["photos"], Settings = settings.ToDictionary() }, Token);

    public static Task<PutObjectResponse> PutAsync(this BleepStoreServer s3, string key, string text = "hello") =>
        s3.Client.PutObjectAsync(
            new()
            {
                BucketName = "photos",
                Key = key,
                ContentBody = text,
            },
            Token
        );

    /// <summary>Returns a key for each version and delete marker.</summary>
    public static async Task<string[]> ListAsync(this BleepStoreServer s3)
    {
        var listed = await s3.Client.ListVersionsAsync("photos", Token);
        return [.. (listed.Versions ?? []).Select(version => version.Key)];
    }

    public static GetPreSignedUrlRequest Presign(string key, HttpVerb verb = HttpVerb.GET) =>
        new()
        {
            BucketName = "photos",
            Key = key,
            Verb = verb,
            Expires = TimeProvider.System.GetUtcNow().UtcDateTime.AddMinutes(10),
        };
}
