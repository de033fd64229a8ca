using System.Net;
using BleepStore.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Photos.Tests;

/// <summary>Replaces the application's <c>IAmazonS3</c>, with a server that starts while the application's host is being built.</summary>
public sealed class RegisteredClientTests(WebApplicationFactory<Program> factory)
    : IClassFixture<WebApplicationFactory<Program>>
{
    [Fact]
    public async Task The_application_uses_the_registered_client()
    {
        var token = TestContext.Current.CancellationToken;
        BleepStoreServer? s3 = null;
        var calls = 0;
        using var web = factory
            .WithWebHostBuilder(builder =>
            {
                builder.UseSetting("Aspire:BleepStore:Client:Bucket", "photos");
                builder.UseSetting("Logging:LogLevel:Default", "None");
                builder.ConfigureServices(services =>
                {
                    Assert.Equal(1, ++calls);
                    s3 = Start(token);
                    services.AddSingleton(s3.Client);
                });
            })
            .CreateClient();
        await using var server = s3!;

        using var response = await web.PutAsync("/cat.jpg", new ByteArrayContent([1, 2, 3]), token);

        Assert.Equal(HttpStatusCode.Created, response.StatusCode);
        Assert.Equal("cat.jpg", Assert.Single(server.Requests).Key);
    }

#pragma warning disable VSTHRD002 // The factory's callbacks are synchronous.
    private static BleepStoreServer Start(CancellationToken token) =>
        BleepStoreServer.StartAsync(new() { Buckets = ["photos"] }, token).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
}
