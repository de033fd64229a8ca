using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace BleepStore.Tests.AppHost;

/// <summary>Redirects an Aspire application's log from the console to the test's output, which is shown only on failure.</summary>
internal sealed class GraphLog : IDisposable
{
    private readonly TestLog _log = new();

    // Health checks log a stack trace for every attempt while a resource starts.
    public GraphLog(IServiceCollection services) =>
        services.AddLogging(logging =>
            logging
                .ClearProviders()
                .AddProvider(_log)
                .AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.None)
        );

    public IEnumerable<string> Lines => _log.Lines;

    public void Dispose()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', _log.Lines));
        _log.Dispose();
    }
}
