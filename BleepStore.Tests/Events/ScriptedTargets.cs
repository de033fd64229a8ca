using BleepStore.Events;
using BleepStore.Events.Delivery;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>Configures event targets whose messages go to a test's own sinks.</summary>
internal static class ScriptedTargets
{
    private static readonly string Url = $"https://127.0.0.1:{TestPorts.Allocate()}/";

    /// <summary>The settings of the server-wide queue and of one named target. Nothing listens at their address.</summary>
    public static Dictionary<string, string> Settings(string target)
    {
        return new()
        {
            ["queue.enabled"] = "true",
            ["queue.backend"] = "webhook",
            ["queue.webhook.url"] = Url,
            ["queue.webhook.allow_private"] = "true",
            ["queue.targets.0.name"] = target,
            ["queue.targets.0.type"] = "webhook",
            ["queue.targets.0.url"] = Url,
            ["queue.targets.0.allow_private"] = "true",
        };
    }

    /// <summary>Adds <see cref="Settings"/>, and replaces both sinks.</summary>
    public static void Use(TestServerOptions options, string target, Func<string, IEventSink> createSink)
    {
        foreach (var (key, value) in Settings(target))
            options.Set(key, value);

        options.ConfigureServices = services =>
            services
                .AddSingleton(new HostedSink("queue", () => createSink("queue")))
                .AddSingleton(new HostedSink(target, () => createSink(target)));
    }
}
