using System.Text;
using BleepStore.Tests.S3.Fuzz;
using BleepStore.Tests.Support.Http;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>An upload whose first half is sent before an event, and whose second half during or after it.</summary>
internal sealed class SlowUpload(World world, RawConnection connection, Call call, ModelVersion version, byte[] rest)
    : IDisposable
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task StartAsync(World world)
    {
        // Whether a quota or a lock admits the upload would depend on the moment at which the server checks.
        var bucket = world.PickBucket();
        if (bucket.Quota is not null || bucket.HasObjectLock)
        {
            return;
        }

        var wanted = Versions.Draw(world, bucket) with
        {
            Content = SeededBytes.Create(world.Pick(40_000, 300_000), world.Random.Next()),
            Checksum = null,
        };
        var call = Versions.Describe(new Call("PUT", bucket.Name, "doc/a") { Body = wanted.Content }, wanted);
        var endpoint = world.Store.Server.Endpoint;
        var bytes = world.Client.Sign(world.Store, endpoint, call.With("Expect", "100-continue")).ToBytes();
        var head = bytes.Length - wanted.Content.Length;
        var half = head + (wanted.Content.Length / 2);
        var connection = await RawConnection.OpenAsync(endpoint, Token);
        world.SlowUpload = new SlowUpload(
            world,
            connection,
            call,
            Versions.Encrypt(world, bucket, wanted),
            bytes[half..]
        );
        await connection.WriteAsync(bytes.AsMemory(0, head), Token);
        var reply = Encoding.Latin1.GetString(await connection.ReadUntilAsync("\r\n\r\n"u8.ToArray(), Token));
        world.Note($"{call} starts slowly, as {wanted.Class}: {reply.Split('\r')[0]}");
        if (reply.StartsWith("HTTP/1.1 100", StringComparison.Ordinal))
        {
            await connection.WriteAsync(bytes.AsMemory(head..half), Token);
        }
        else
        {
            world.SlowUpload.Dispose();
            world.SlowUpload = null;
        }
    }

    /// <summary>The upload may fail, because the event may have stopped its server or taken too long. It must then leave no version.</summary>
    public async Task FinishAsync()
    {
        await connection.WriteAsync(rest, Token);
        var reading = connection.ReadToEndAsync(Token);
        await world.Wait.WatchAsync("a slow upload", reading);
        var bytes = await reading;
        var response = bytes.Length == 0 ? null : RawResponse.Parse(bytes, call.Method);
        var outcome = response is null ? "no response" : Client.OutcomeOf(response);
        world.Note($"{call} ends slowly => {outcome} {response?.Header("x-amz-version-id")}");
        if (response is { Status: 200 })
        {
            Versions.Record(world, call, response, version, FuzzWorld.Md5(version.Content));
            return;
        }

        BrokenClaimException.Require(
            response is null or { Status: 503 or 507 } or { ErrorCode: "RequestTimeout" },
            $"a slow upload does not end with {outcome}",
            response?.Text ?? ""
        );
        world.MayHaveOrphans = true;
    }

    public void Dispose() => connection.Dispose();
}
