using System.Globalization;
using System.Net;
using System.Text.Json;
using BleepStore.Cluster;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Requests;

namespace BleepStore.Admin.Routes;

/// <summary>Starts, watches and stops the scrubs and replica checks of other nodes through their peer ports, and lets them do the same here.</summary>
internal sealed class NodeScrubs(OpenedStore store, IntegrityChecks checks, ScrubOptions options, ReadOnlyMode readOnly)
    : IHostedService
{
    /// <summary>The query parameter for <see cref="ScrubSettings.OmitsOfflineDisks"/>.</summary>
    public const string OmitOffline = "omit_offline";

    private const string ReplicaParameter = "replica";

    public Task StartAsync(CancellationToken cancellationToken)
    {
        store.Cluster?.Health.PublishScrub(HandleAsync);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Returns the other nodes that hold object data which only they can verify.</summary>
    public async Task<ClusterPeer[]> ListAsync(CancellationToken cancellationToken) =>
        store.Cluster is { } cluster && checks.IsScrubPerNode
            ? [.. await cluster.ListPeersAsync(cancellationToken)]
            : [];

    /// <summary>Returns the other nodes that have a metadata replica of their own.</summary>
    public async Task<ClusterPeer[]> ListReplicasAsync(CancellationToken cancellationToken) =>
        store.Cluster is { Raft: not null } cluster ? [.. await cluster.ListPeersAsync(cancellationToken)] : [];

    /// <summary>Performs a request for <c>/admin/scrub</c> on another node. A scrub starts from the beginning there, and leaves the tiers out.</summary>
    /// <param name="rate">The rate of a new scrub, or null for that node's <c>scrub.rate</c>.</param>
    public async ValueTask<AdminResponse> SendAsync(
        string node,
        HttpMethod method,
        AdminRequest request,
        long? rate,
        CancellationToken cancellationToken
    )
    {
        if (Array.Find(await ListAsync(cancellationToken), peer => peer.Id == node) is not { } found)
        {
            return AdminResponse.NotFound("No other node with this ID holds object data.");
        }

        var query =
            method == HttpMethod.Post
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"?rate={rate}&checksums={request.Flag("checksums")}&{OmitOffline}={request.Flag(OmitOffline)}"
                )
                : "";
        var response = await ForwardAsync(found, method, query, cancellationToken);
        return response.Body is RunStatus run
            ? response with
            {
                Body = new IntegrityRoutes.ScrubView(run, ScrubbedUpTo: null, LastScrubbed: null),
            }
            : response;
    }

    /// <summary>Performs a request for <c>/admin/fsck</c> on another node, which verifies only its metadata replica.</summary>
    public async ValueTask<AdminResponse> SendToReplicaAsync(
        string node,
        HttpMethod method,
        CancellationToken cancellationToken
    ) =>
        Array.Find(await ListReplicasAsync(cancellationToken), peer => peer.Id == node) is { } found
            ? await ForwardAsync(found, method, $"?{ReplicaParameter}", cancellationToken)
            : AdminResponse.NotFound("No other node with this ID has a metadata replica.");

    private async Task<AdminResponse> ForwardAsync(
        ClusterPeer node,
        HttpMethod method,
        string query,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var (status, text) = await store.Cluster!.Health.SendScrubAsync(node, method, query, cancellationToken);
            return status switch
            {
                HttpStatusCode.OK or HttpStatusCode.Accepted => new AdminResponse(
                    (int)status,
                    new RunStatus(JsonElement.Parse(text))
                ),
                HttpStatusCode.Conflict => AdminResponse.Conflict(text),
                _ => Unavailable($"The node responded with status {(int)status}. It may be starting."),
            };
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException)
        {
            return Unavailable($"The node is unreachable: {e.Message}");
        }
    }

    private static AdminResponse Unavailable(string message) =>
        AdminResponse.Error(StatusCodes.Status502BadGateway, "NodeUnavailable", message);

    private async Task HandleAsync(HttpContext context)
    {
        var slot = context.Request.Query.ContainsKey(ReplicaParameter) ? checks.Replica : checks.Scrub;
        if (HttpMethods.IsDelete(context.Request.Method))
        {
            await slot.StopAsync();
        }
        else if (HttpMethods.IsPost(context.Request.Method))
        {
            if (TryStart(context.Request.Query) is { } conflict)
            {
                context.Response.StatusCode = StatusCodes.Status409Conflict;
                await context.Response.WriteAsync(conflict, context.RequestAborted);
                return;
            }

            context.Response.StatusCode = StatusCodes.Status202Accepted;
        }

        await context.Response.WriteAsync(RunStatus.OfCheck(slot.Run).Json.GetRawText(), context.RequestAborted);
    }

    // Returns the reason that nothing was started, or null.
    private string? TryStart(IQueryCollection query)
    {
        if (query.ContainsKey(ReplicaParameter))
        {
            return checks.TryStartReplicaCheck() is null ? "The replica is already being checked." : null;
        }

        if (!readOnly.IsEnabled && readOnly.Rejects(HttpMethods.Post))
        {
            return ReadOnlyMode.HoldMessage;
        }

        var rate = long.TryParse(query["rate"].ToString(), CultureInfo.InvariantCulture, out var given)
            ? given
            : options.TotalRate(checks.ScrubbedDisks);
        var started = checks.TryStartScrub(
            rate,
            query["checksums"] == bool.TrueString,
            fromStart: true,
            leavesTiers: true,
            omitsOfflineDisks: query[OmitOffline] == bool.TrueString
        );
        return started is null ? IntegrityRoutes.ScrubRunning : null;
    }
}
