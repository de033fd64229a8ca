using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;

namespace BleepStore.Tests.Support;

/// <summary>Sends admin requests as a script writes them, independently of the definitions of the routes.</summary>
internal static class RawAdminCalls
{
    public static Task<string> SendAsync(
        this AdminClient client,
        string method,
        string target,
        string? body,
        CancellationToken cancellationToken
    ) => client.SendAsync(Create(method, target) with { Body = body }, cancellationToken);

    public static IAsyncEnumerable<string> ReadLinesAsync(
        this AdminClient client,
        string target,
        CancellationToken cancellationToken
    ) => client.ReadLinesAsync(Create("GET", target), cancellationToken);

    private static RouteCall<JsonElement> Create(string method, string target) =>
        new AdminRoute<JsonElement>($"{method} {target}", summary: "").Call();
}
