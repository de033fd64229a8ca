using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Pipeline.Live;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Monitoring;

/// <summary>The <c>trace</c> command. Requests go to standard output, and notices about missing requests to standard error.</summary>
internal sealed class TraceCommand(CommandBuilder cli)
{
    private readonly Option<string?> _bucket = new("--bucket")
    {
        Description = "Show only requests for this bucket",
        HelpName = "NAME",
    };
    private readonly Option<string?> _user = new("--user")
    {
        Description = "Show only this user name, access key or ARN, or 'anonymous'",
        HelpName = "USER",
    };
    private readonly Option<bool> _errors = new("--errors")
    {
        Description = "Show only failed requests and denied batch deletes, starting with recent ones",
    };
    private readonly Option<bool> _verbose = new("--verbose", "-v")
    {
        Description = "Also show queries and headers, without secrets",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print requests and notices as JSON Lines" };
    private readonly Option<string?> _slowerThan = new("--slower-than")
    {
        Description = "Show only requests that took at least this long, such as 250ms",
        HelpName = "DURATION",
    };

    public Command Create() =>
        cli.CreateAdmin(
            "trace",
            "Show the requests of all servers as they finish, until Ctrl-C.",
            [_bucket, _user, _errors, _slowerThan, _verbose, _json],
            RunAsync
        );

    private static IEnumerable<string> Describe(TracedRequest request)
    {
        var resource = request.Key is null ? request.Bucket ?? "-" : $"{request.Bucket}/{request.Key}";
        var day = request.Earlier
            ? request.Time.UtcDateTime.ToString("yyyy-MM-dd'T'", CultureInfo.InvariantCulture)
            : "";
        var summary = string.Create(
            CultureInfo.InvariantCulture,
            $"{day}{request.Time.UtcDateTime:HH:mm:ss.fff}Z {request.Server} {request.Status} {request.Operation ?? request.Method} {resource}"
        );
        var details = string.Create(
            CultureInfo.InvariantCulture,
            $"user={request.User ?? request.AccessKey ?? "-"} client={request.Client} in={request.BytesIn} out={request.BytesOut} {request.DurationMs:0.0}ms"
        );
        yield return $"{summary}  {details}  {request.DescribeFailure()}".TrimEnd();
        if (request.Http is not { } http)
        {
            yield break;
        }

        yield return $"  > {request.Method} {http.Protocol} {(http.Query.Length > 0 ? "?" : "")}{http.Query}".TrimEnd();
        foreach (var (name, value) in http.RequestHeaders)
        {
            yield return $"  > {name}: {value}";
        }

        foreach (var (name, value) in http.ResponseHeaders)
        {
            yield return $"  < {name}: {value}";
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var call = CreateCall(parsed);
        try
        {
            await foreach (var (text, line) in client.StreamAsync(call, isFinal: _ => false, Ended, cancellationToken))
            {
                await PrintAsync(line, parsed.GetValue(_json) ? text : null);

                // Keep-alives also get here, so an idle trace ends too.
                if (cli.Output is TerminalWriter { HasLostReader: true })
                {
                    break;
                }
            }
        }
        catch (Exception e)
            when (e is CommandException or OperationCanceledException && cancellationToken.IsCancellationRequested)
        {
            // Stopping the command is its normal end.
        }
        catch (CommandException e)
            when (e.InnerException is HttpRequestException { StatusCode: HttpStatusCode.NotFound })
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"{client.Server} responded to {call.Route.Path} with status 404. Possible causes: this is not the admin port (server.admin_port); "
                    + "or a proxy does not forward that path.",
                e
            );
        }

        return ExitCodes.Success;

        static CommandException Ended(Exception? cause)
        {
            var reason =
                cause is JsonException
                    ? "The response is not a stream of live requests. Check that the URL leads to the admin port."
                    : "The connection was closed. Possible causes: the server stopped; the credential was revoked; or a proxy or the network ended it.";
            return new CommandException(ExitCodes.Failure, $"The trace ended. {reason}", cause);
        }
    }

    private RouteCall<TraceLine> CreateCall(ParseResult parsed)
    {
        if (parsed.GetValue(_slowerThan) is { } duration && !Durations.TryParse(duration, out _))
        {
            throw new ConfigurationException($"--slower-than = {duration}: must be a duration, such as 250ms or 2s.");
        }

        return TraceRoutes
            .TraceRequests.Call()
            .With("bucket", parsed.GetValue(_bucket))
            .With("user", parsed.GetValue(_user))
            .With("slower_than", parsed.GetValue(_slowerThan))
            .With("errors", parsed.GetValue(_errors))
            .With("earlier", parsed.GetValue(_errors))
            .With("headers", parsed.GetValue(_verbose));
    }

    private async Task PrintAsync(TraceLine line, string? json)
    {
        if (json is not null && line is TracedRequest or TraceNotice)
        {
            await cli.Output.WriteLineAsync(json);
        }
        else if (line is TracedRequest request)
        {
            // The output keeps line feeds, with which a key could forge an entry.
            await cli.Output.WriteLineAsync(string.Join('\n', Describe(request).Select(LogText.EscapeControls)));
        }
        else if (line is TraceNotice notice)
        {
            await cli.Errors.WriteLineAsync("bleepstore: " + LogText.EscapeControls(notice.Message));
        }

        await cli.Output.FlushAsync(CancellationToken.None);
    }
}
