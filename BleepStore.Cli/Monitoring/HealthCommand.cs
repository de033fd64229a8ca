using System.CommandLine;
using System.Text.Json.Nodes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Monitoring;

/// <summary>
/// The <c>health</c> command, which queries <c>/health</c>. It exists for container images that have no other HTTP client.
/// </summary>
internal sealed class HealthCommand(CommandBuilder cli)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly Option<string?> _url = ServerConnection.CreateUrlOption();

    public Command Create() =>
        cli.CreateSearching(
            "health",
            "Check whether a running server can serve S3 requests. Exits 0 if it can.",
            [],
            _url,
            async (parsed, token) =>
                await CheckAsync(
                    await FindAsync(parsed, token),
                    CommandConventions.FindFormat(parsed) is not null,
                    token
                )
        );

    private async Task<ServerTarget> FindAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var file = parsed.GetValue<string?>("--config");
        var url = parsed.GetValue(_url);
        try
        {
            return await cli.FindTargetAsync(parsed, _url, cli.Errors, cancellationToken);
        }
        catch (ConfigurationException) when (url is not null && file is null)
        {
            // The request needs no credentials, so a container's probe must not fail because of a file that it did not name.
            return ServerTarget.At(url);
        }
    }

    private async Task<int> CheckAsync(ServerTarget target, bool isIndented, CancellationToken cancellationToken)
    {
        var server = await target.ResolveS3UrlAsync(cancellationToken);
        using var handler = target.CreateS3Handler();
        using var http = new HttpClient(handler) { Timeout = RequestTimeout };
        try
        {
            using var response = await http.GetAsync(new Uri(server, "/health"), cancellationToken);
            var text = await response.Content.ReadAsStringAsync(cancellationToken);

            // A table would show a single line of JSON as one very wide row.
            await cli.Output.WriteLineAsync(
                isIndented && response.Content.Headers.ContentType?.MediaType == "application/json"
                    ? JsonNode.Parse(text)?.ToString()
                    : text,
                CancellationToken.None
            );
            return response.IsSuccessStatusCode ? ExitCodes.Success : ExitCodes.Failure;
        }
        catch (Exception e)
            when (e is HttpRequestException or TaskCanceledException && !cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"Cannot connect to {server}: {ServerConnection.Explain(e)}",
                e
            );
        }
    }
}
