using System.Runtime.CompilerServices;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Connection;

/// <summary>Reads a response in JSON Lines. The server sends its status before it does the work, so only the final line proves that it finished.</summary>
internal static class StreamedResult
{
    public const string ConnectionClosed =
        "The server closed the connection. It may have stopped, or the credential may have been revoked.";

    /// <summary>Returns each line with its text, and ends with the final line.</summary>
    /// <param name="unfinished">Creates the error for a missing final line. Its argument is the cause, or null if the response simply ended.</param>
    /// <exception cref="CommandException">The request failed, or the response ended, broke, was canceled or was malformed before its final line.</exception>
    public static async IAsyncEnumerable<(string Text, T Line)> StreamAsync<T>(
        this AdminClient client,
        RouteCall<T> call,
        Func<T, bool> isFinal,
        Func<Exception?, CommandException> unfinished,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
        where T : class
    {
        await using var reader = client.ReadLinesAsync(call, cancellationToken).GetAsyncEnumerator(cancellationToken);
        T line;
        do
        {
            try
            {
                if (!await reader.MoveNextAsync())
                {
                    throw unfinished(null);
                }

                line = ClientJson.Parse<T>(reader.Current);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException or JsonException)
            {
                throw unfinished(e);
            }

            yield return (reader.Current, line);
        } while (!isFinal(line));
    }
}
