using System.Globalization;
using System.Net;
using System.Text.Json;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Replication;

/// <summary>The server process that replicates, and the requests that an operator sends to it.</summary>
/// <param name="replicatesDeletes">Whether to add a rule that also replicates permanent deletes.</param>
internal sealed class SourceSite(bool replicatesDeletes) : IAsyncDisposable
{
    public const string KeptPrefix = "kept/";
    public const string MirroredPrefix = "mirrored/";

    private const string AdminToken = "replication-fault-run-token";

    private readonly ServerProcess _server = ServerProcess.Launch(
        new ServerProcessOptions
        {
            Port = TestPorts.Allocate(),
            Environment = new Dictionary<string, string?>
            {
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = TestPorts.Allocate().ToString(CultureInfo.InvariantCulture),
                ["BLEEPSTORE__SERVER__ADMIN_TOKEN"] = AdminToken,
                ["BLEEPSTORE__LOGGING__ACCESS_LOG"] = "false",
            },
        }
    );

    private readonly HttpClient _admin = new()
    {
        Timeout = TestTimeout.Limit,
        DefaultRequestHeaders = { Authorization = new("Bearer", AdminToken) },
    };
    private volatile TaskCompletionSource _running = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public SiteBucket Bucket { get; } = new(new CrashClient { Name = "source" });

    public bool ReplicatesDeletes => replicatesDeletes;

    public string Log =>
        string.Join(
            '\n',
            _server.Log.Lines.Where(line => !line.Contains("BleepStore.Audit", StringComparison.Ordinal)).TakeLast(25)
        );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Returns whether an error can be the result of stopping the server.</summary>
    public static bool IsInterruption(Exception e) =>
        e
            is OutcomeUnknownException
                or HttpRequestException
                or IOException
                or System.Net.Sockets.SocketException
                or UnexpectedResponseException { Status: HttpStatusCode.ServiceUnavailable };

    /// <summary>Creates the bucket, and replicates it to a destination behind the link.</summary>
    public async Task ConnectAsync(Uri link, DestinationSite destination)
    {
        await _server.WaitUntilReadyAsync(Token);
        (Bucket.Client.Endpoint, _admin.BaseAddress) = (_server.S3Url, _server.AdminUrl);
        await Bucket.CreateAsync(hasObjectLock: true);
        var isUnversioned = destination.Kind == DestinationKind.Unversioned;
        var target = new
        {
            url = link,
            access_key = destination.AccessKey,
            secret_key = destination.SecretKey,
            allow_unversioned = isUnversioned,
            allow_unlocked = isUnversioned,
            recheck_seconds = FaultyLink.RecheckSeconds,
        };
        await ReadAsync(
            await _admin.PutAsJsonAsync(new Uri("/admin/replication/targets/away", UriKind.Relative), target, Token)
        );
        var mirrored = replicatesDeletes
            ? Rule(2, MirroredPrefix, "<DeleteReplication><Status>Enabled</Status></DeleteReplication>")
            : "";
        await Bucket.PutDocumentAsync(
            "?replication",
            $"<ReplicationConfiguration><Role>role</Role>{Rule(1, KeptPrefix, "")}{mirrored}</ReplicationConfiguration>"
        );
        _running.SetResult();

        static string Rule(int priority, string prefix, string more) =>
            string.Create(
                CultureInfo.InvariantCulture,
                $"<Rule><Priority>{priority}</Priority><Filter><Prefix>{prefix}</Prefix></Filter><Status>Enabled</Status>{more}"
                    + $"<Destination><Bucket>arn:aws:s3:::away/{DestinationSite.BucketName}</Bucket></Destination>"
                    + $"<DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication></Rule>"
            );
    }

    public Task WaitUntilRunningAsync() => _running.Task.WaitAsync(3 * TestTimeout.Limit, Token);

    /// <summary>Ends the process with SIGKILL or SIGTERM.</summary>
    public Task StopAsync(bool isKilled)
    {
        _running = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return isKilled ? _server.KillAsync(Token) : _server.StopAsync(Token);
    }

    public async Task RestartAsync()
    {
        await _server.RestartAsync(Token);
        _running.SetResult();
    }

    /// <summary>Returns the destination's status from the admin API.</summary>
    public async Task<JsonElement> GetStatusAsync() =>
        (await ReadAsync(await _admin.GetAsync(new Uri("/admin/replication", UriKind.Relative), Token))).GetProperty(
            "destinations"
        )[0];

    /// <summary>Runs <c>pause</c> or <c>resume</c>.</summary>
    public async Task ControlAsync(string action) =>
        await ReadAsync(
            await _admin.PostAsync(new Uri($"/admin/replication/{action}", UriKind.Relative), content: null, Token)
        );

    public async ValueTask DisposeAsync()
    {
        _admin.Dispose();
        Bucket.Client.Dispose();
        await _server.DisposeAsync();
    }

    private static async Task<JsonElement> ReadAsync(HttpResponseMessage response)
    {
        using (response)
        {
            var text = await response.Content.ReadAsStringAsync(Token);
            return response.IsSuccessStatusCode
                ? JsonElement.Parse(text)
                : throw new UnexpectedResponseException(response.StatusCode, text);
        }
    }
}

/// <summary>A running server that receives the replicas, and the means to kill and restart it.</summary>
internal sealed record DestinationSite(
    DestinationKind Kind,
    Uri Endpoint,
    string AccessKey,
    string SecretKey,
    Action Kill,
    Func<Task> RestartAsync
)
{
    public const string BucketName = "copy";
}
