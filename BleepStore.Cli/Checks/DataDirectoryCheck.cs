using System.Text.Json;
using BleepStore.Admin.Local;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Checks;

/// <summary>
/// Keeps a command that has found no runtime file from the wrong server. The configured address then selects the server, so without these
/// checks a command could change a store other than the one that it names.
/// </summary>
internal static class DataDirectoryCheck
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public static bool IsNeeded(BleepStoreOptions options) =>
        options is { Cluster: null, Metadata.IsOnDisk: true }
        && options.Effective.Any(setting => setting is { Key: "data", Origin: "--data" });

    /// <summary>Checks the configured server for a command that uses the S3 port. The admin address is unknown if <c>--url</c> is given.</summary>
    /// <exception cref="ConfigurationException">The server uses another data directory.</exception>
    public static async Task RunAsync(BleepStoreOptions options, string? s3Url, CancellationToken cancellationToken)
    {
        if (s3Url is null && options.Server.AdminPort > 0 && IsNeeded(options))
        {
            using var client = new AdminClient(options, url: null);
            await client.CheckDataDirectoryAsync(cancellationToken);
        }
    }

    /// <summary>Fails if the configuration leads to a store on this host, but the server at its address has another one open.</summary>
    /// <exception cref="ConfigurationException">The server uses another directory.</exception>
    public static async Task RejectCopyAsync(BleepStoreOptions options, Uri server, CancellationToken cancellationToken)
    {
        var directory = StoreDirectory.Find(options);
        if (StoreDirectory.Identify(directory) is not { } own)
        {
            return;
        }

        using var handler = ServerConnection.CreateHandler(options.Server);
        using var http = new HttpClient(handler, disposeHandler: false) { Timeout = Timeout };
        using var request = new HttpRequestMessage(HttpMethod.Head, new Uri(server, "/healthz"));
        request.Headers.Add(RuntimeRecord.Header, RuntimeRecord.StoreVerb);
        request.Headers.Add(ListenerProtocol.Header, "?");
        try
        {
            using var response = await http.SendAsync(request, cancellationToken);
            if (response.Headers.TryGetValues(RuntimeRecord.Header, out var values) && values.First() != own)
            {
                throw new ConfigurationException(
                    $"The server at {server} does not use the store in {directory}, which may be a copy. "
                        + "Start a server for this store, or select the running one with its own --config, its own --data or --url."
                );
            }
        }
        catch (HttpRequestException)
        {
            // The command's own request reports an unreachable server.
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"The server at {server} did not respond within {Timeout.TotalSeconds:0} seconds.",
                e
            );
        }
    }

    /// <summary>Compares <c>--data</c> with a response of <c>/admin/storage</c>.</summary>
    /// <exception cref="ConfigurationException">The server uses another data directory.</exception>
    public static void Compare(BleepStoreOptions options, Uri server, string response)
    {
        var directory = Path.GetDirectoryName(Path.GetFullPath(options.Metadata.Location))!;
        var used = JsonElement.Parse(response).GetProperty("metadata").GetString() ?? "";
        var prefix = Path.Join(StoreDirectory.Resolve(directory), $"{Path.DirectorySeparatorChar}");
        if (
            Path.IsPathFullyQualified(used)
            && !StoreDirectory.Resolve(used).StartsWith(prefix, StringComparison.Ordinal)
        )
        {
            throw new ConfigurationException(
                $"--data = {directory}: the server at {server} keeps its metadata in {used}. "
                    + "Select the right server with --url or --config, or remove --data."
            );
        }
    }
}
