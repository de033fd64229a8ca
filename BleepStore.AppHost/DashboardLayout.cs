using BleepStore.AppHost.Groups;
using BleepStore.AppHost.Store;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace BleepStore.AppHost;

/// <summary>Arranges the dashboard's resource list. Nothing here changes what runs, or in which order.</summary>
internal static partial class DashboardLayout
{
    /// <summary>
    /// Nests each dependency among <paramref name="resources"/> under the first server that waits for it, and the rest under
    /// <paramref name="root"/>. In a profile, all servers remain at the top level, where the dashboard sorts the main server first.
    /// </summary>
    public static void NestUnder(
        this IDistributedApplicationBuilder builder,
        IResource root,
        IEnumerable<IResource> resources
    )
    {
        var rows = resources.Where(resource => resource is not ParameterResource).ToList();
        foreach (var server in builder.GetServers().Select(server => server.Resource).Where(rows.Contains))
            Adopt(server);

        foreach (var row in rows.Where(row => IsTopLevel(row) && (root is ResourceGroup || row is OmittedResource)))
            builder.CreateResourceBuilder(row).WithParentRelationship(root);

        void Adopt(IResource parent)
        {
            foreach (
                var dependency in parent
                    .Annotations.OfType<WaitAnnotation>()
                    .Select(wait => wait.Resource)
                    .Where(IsTopLevel)
            )
            {
                builder.CreateResourceBuilder(dependency).WithParentRelationship(parent);
                Adopt(dependency);
            }
        }
    }

    /// <summary>Lists a dependency that does not run without containers, and logs the reason.</summary>
    public static void AddOmittedContainer(
        this IDistributedApplicationBuilder builder,
        string name,
        string noContainersReason
    )
    {
        var reason = $"Runs only as a container, but {noContainersReason}";
        builder
            .AddResource(new OmittedResource(name))
            .WithInitialState(
                new()
                {
                    ResourceType = "Container",
                    State = new("Skipped", KnownResourceStateStyles.Warn),
                    Properties = [new(CustomResourceKnownProperties.Source, reason)],
                }
            )
            .OnInitializeResource(
                (_, initialize, _) =>
                {
                    Log.Skipped(initialize.Logger, name, noContainersReason);

                    // The terminal mentions only what the user has asked for.
                    var hasGroups = builder.Resources.OfType<ResourceGroup>().Any();
                    if (
                        !hasGroups
                        && !initialize
                            .Services.GetRequiredService<DistributedApplicationOptions>()
                            .EnableResourceLogging
                    )
                    {
                        Log.Skipped(
                            initialize.Services.GetRequiredService<ILoggerFactory>().CreateLogger("BleepStore"),
                            name,
                            noContainersReason
                        );
                    }

                    return Task.CompletedTask;
                }
            );
    }

    private static bool IsTopLevel(IResource resource) =>
        resource is not IResourceWithParent
        && !resource.Annotations.OfType<ResourceRelationshipAnnotation>().Any(relation => relation.Type == "Parent");

    private sealed class OmittedResource(string name) : Resource(name);

    private static partial class Log
    {
        [LoggerMessage(6451, LogLevel.Warning, "Skipped {Name}: it runs only as a container, but {Reason}")]
        public static partial void Skipped(ILogger logger, string name, string reason);
    }
}
