using System.Net;
using BleepStore.Metadata.Firestore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace BleepStore.Tests.Metadata;

/// <summary>Firestore routes a request to a named database by a header that emulators ignore.</summary>
public sealed class FirestoreRoutingTests
{
    [Fact]
    public async Task A_request_names_its_project_and_database()
    {
        var token = TestContext.Current.CancellationToken;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
                kestrel.Listen(IPAddress.Loopback, 0, listener => listener.Protocols = HttpProtocols.Http2)
            );
        await using var service = builder.Build();
        string? routing = null;
        service.Run(context =>
        {
            routing = context.Request.Headers["x-goog-request-params"];
            context.Response.StatusCode = 403;
            return Task.CompletedTask;
        });
        await service.StartAsync(token);
        var address = new Uri(service.Urls.Single()).Authority;
        await using var store = new FirestoreRowStore(new("example.com:shop", "orders", "rows", address));

        await Should.ThrowAsync<Exception>(async () => await store.ReadHeadAsync(token));

        routing.ShouldBe("project_id=example.com%3Ashop&database_id=orders");
    }
}
