using BleepStore.S3.Pipeline.Live;
using BleepStore.Tests.Admin.Live;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Minio;

/// <summary>The real <c>mc admin trace</c>.</summary>
[Part(Parts.Clients)]
public sealed class McTraceTests
{
    [Fact]
    public async Task Requests_are_printed_and_filtered_without_secrets()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        using var mc = await McProgram.FindAsync(server.Endpoint, server.AccessKey, server.SecretKey);
        await server.SendAsync("PUT", "/photos");
        (string Flags, string Operations)[] cases =
        [
            ("--no-color", "PutObject GetObject"),
            ("--errors", "GetObject"),
            ("--path photos/new/*", "PutObject"),
            ("-v", "PutObject GetObject"),
            ("--status-code 404", "GetObject"),
            ("--method PUT", "PutObject"),
            ("--funcname s3.GetObject", "GetObject"),
            ("--all", "PutObject GetObject"),
            ("--json", "PutObject GetObject"),
            ("--response-duration 1h", ""),
            ("--call storage", ""),
        ];
        var runs = cases.ToDictionary(
            item => item.Flags,
            item => mc.TryAsync($"admin trace {item.Flags} s"),
            StringComparer.Ordinal
        );
        var live = server.Services.GetRequiredService<LiveRequests>();
        await TestTimeout.UntilAsync(() =>
            live.WatcherCount == cases.Length || runs.Values.Any(run => run.IsCompleted)
        );
        using var own = await TraceClient.OpenAsync(server);

        await server.SendAsync("PUT", "/photos/new/a", "12345", headers: ("Cookie", "hunter2"));
        await own.ReadUntilAsync("operation", "PutObject");
        await server.SendAsync("GET", "/photos/%1B%5B2J");
        await own.ReadUntilAsync("operation", "GetObject");
        await server.StopAsync(TestContext.Current.CancellationToken);

        foreach (var (flags, operations) in cases)
        {
            var result = await runs[flags];
            string[] names = ["PutObject", "GetObject"];
            string.Join(
                    ' ',
                    names.Where(name => result.StandardOutput.Contains("s3." + name, StringComparison.Ordinal))
                )
                .ShouldBe(operations, result.Describe());
            result.StandardOutput.ShouldNotContain("\u001b[2J");
        }

        var verbose = (await runs["-v"]).StandardOutput;
        verbose.ShouldContain("Authorization: *REDACTED*");
        verbose.ShouldContain("NoSuchKey: ");
        verbose.ShouldNotContain("hunter2");
        (await runs["--call storage"]).StandardOutput.ShouldContain("traces only S3");
    }
}
