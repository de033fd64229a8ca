using System.Net;
using System.Text;
using System.Xml.Linq;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>A conditional upload and a copy in parts of an encrypted object, which one server starts and another completes.</summary>
internal sealed class UploadsInFlight(string conditionalId, string copyId, string[] eTags)
{
    private const string Sse = "x-amz-server-side-encryption";
    private const string Path = "/" + CrashClient.Bucket;

    private static readonly byte[] Head = SeededBytes.Create(5 << 20, seed: 1);
    private static readonly byte[] Secret = SeededBytes.Create(10_000, seed: 2);

    public static async Task<UploadsInFlight> StartAsync(CrashClient client, CancellationToken token)
    {
        var created = await client.SendAsync("POST", $"{Path}/once?uploads", [], token, ("if-none-match", "*"));
        var conditionalId = Read(created, "UploadId");
        var once = await client.PutPartAsync("once", conditionalId, 1, [1], token);

        // The first part is unencrypted, so a server that does not know of inherited encryption would complete an unreadable object.
        (await client.SendAsync("PUT", $"{Path}/secret", Secret, token, (Sse, "AES256"))).Expect(HttpStatusCode.OK);
        var copyId = await client.CreateUploadAsync("secret-copy", token);
        var head = await client.PutPartAsync("secret-copy", copyId, 1, Head, token);
        var target = $"{Path}/secret-copy?partNumber=2&uploadId={copyId}";
        var copied = await client.SendAsync("PUT", target, [], token, ("x-amz-copy-source", $"{Path}/secret"));
        (await client.DeleteAsync("secret", token)).Expect(HttpStatusCode.NoContent);
        return new UploadsInFlight(conditionalId, copyId, [once, head, Read(copied, "ETag")]);
    }

    /// <summary>Completes the uploads, and checks their condition and encryption.</summary>
    public async Task FinishAsync(CrashClient client, CancellationToken token)
    {
        (await client.PutAsync("once", [2], token)).Expect(HttpStatusCode.OK);
        var completed = await client.CompleteUploadAsync("once", conditionalId, [(1, eTags[0])], token);
        completed.Expect(HttpStatusCode.PreconditionFailed);
        await client.AbortUploadAsync("once", conditionalId, token);

        (await client.CompleteUploadAsync("secret-copy", copyId, [(1, eTags[1]), (2, eTags[2])], token)).Expect(
            HttpStatusCode.OK
        );
        var copy = (await client.SendAsync("GET", $"{Path}/secret-copy", [], token)).Expect(HttpStatusCode.OK);
        byte[] expected = [.. Head, .. Secret];
        copy.Body.ShouldBe(expected);
        copy.Headers.ContainsKey(Sse).ShouldBeTrue();

        (await client.DeleteAsync("once", token)).Expect(HttpStatusCode.NoContent);
        (await client.DeleteAsync("secret-copy", token)).Expect(HttpStatusCode.NoContent);
    }

    private static string Read(CrashResponse response, string name) =>
        XDocument
            .Parse(Encoding.UTF8.GetString(response.Expect(HttpStatusCode.OK).Body))
            .Descendants()
            .First(element => element.Name.LocalName == name)
            .Value;
}
