using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>Tests what a server loads before its first request.</summary>
[Part(Parts.Processes)]
public sealed class IdleServerTests
{
    private static readonly string[] OnlyWhenUsed =
    [
        // The admin API client, bulk blob deletion, process metrics, exporters and configuration files.
        "System.Net.Http.dll",
        "System.Threading.Tasks.Parallel.dll",
        "System.Diagnostics.Process.dll",
        "OpenTelemetry.dll",
        "OpenTelemetry.Exporter.OpenTelemetryProtocol.dll",
        "YamlDotNet.dll",
        // Request documents, patterns and expressions, and certificates.
        "System.Private.Xml.dll",
        "System.Text.RegularExpressions.dll",
        "System.Linq.Expressions.dll",
        "System.Net.Security.dll",
        // Cloud services, brokers and sign-in.
        "AWSSDK.Core.dll",
        "Azure.Core.dll",
        "Google.Apis.Auth.dll",
        "Microsoft.Identity.Client.dll",
        "Microsoft.IdentityModel.Tokens.dll",
        "Npgsql.dll",
        "StackExchange.Redis.dll",
    ];

    [Fact]
    public async Task An_idle_server_does_not_load_assemblies_that_only_requests_and_other_commands_need()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Requires Linux to read memory mappings from /proc.");
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var server = await ServerProcess.StartAsync(cancellationToken);

        // Wait until every background worker has completed its first pass.
        await Task.Delay(TimeSpan.FromSeconds(2), cancellationToken);

        var loaded = (await File.ReadAllLinesAsync($"/proc/{server.Id}/maps", cancellationToken))
            .Select(line => Path.GetFileName(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^1]))
            .ToHashSet(StringComparer.Ordinal);
        loaded.ShouldContain("System.Private.CoreLib.dll");
        loaded.ShouldContain("bleepstore.dll");
        OnlyWhenUsed.Where(loaded.Contains).ShouldBeEmpty();
    }
}
