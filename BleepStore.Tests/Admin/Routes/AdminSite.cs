using System.Net.Http.Headers;
using BleepStore.Admin.Routes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Routes;

/// <summary>A server with the bucket <c>photos</c>, and a client that sends its admin token.</summary>
public sealed class AdminSite : IAsyncLifetime
{
    public const string AdminToken = "admin-token-of-the-tests";

    public TestServer Server { get; private set; } = null!;

    public HttpClient Http { get; private set; } = null!;

    internal IEnumerable<AdminRoute> Routes =>
        Server.Services.GetServices<IAdminRoutes>().SelectMany(group => group.Routes, (_, route) => route.Definition);

    public async ValueTask InitializeAsync()
    {
        Server = await TestServer.StartAsync(options =>
            options.Set("server.admin_token", AdminToken).Set("server.buckets", "photos")
        );
        Http = Server.CreateAdminClient();
        Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", AdminToken);
    }

    public async Task<(int Status, string Text)> SendAsync(string method, string target, string? body = null)
    {
        var token = TestContext.Current.CancellationToken;
        using var request = new HttpRequestMessage(new HttpMethod(method), target)
        {
            Content = body is null ? null : new StringContent(body),
        };
        using var response = await Http.SendAsync(request, token);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(token));
    }

    public ValueTask DisposeAsync() => Server.DisposeAsync();
}
