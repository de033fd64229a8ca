namespace BleepStore.AppHost.Groups;

/// <summary>The dashboard command that starts every group. A group that fails or hangs does not keep the others from starting.</summary>
internal static class StartAllCommand
{
    public const string Name = "start-all-groups";

    // Groups start in turn, because a dozen servers that start together can fail their first health checks on a small computer.
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(45);

    public static void WithStartAllCommand(this IResourceBuilder<IResource> resource) =>
        resource.WithCommand(
            Name,
            "Start all groups",
            context =>
                ExecuteAsync(resource.ApplicationBuilder.Resources.OfType<ResourceGroup>(), context.CancellationToken),
            new()
            {
                Description = "Starts the brokers, the cluster, the stateless servers and the clouds.",
                IconName = "PlayMultiple",
                IsHighlighted = true,
            }
        );

    private static async Task<ExecuteCommandResult> ExecuteAsync(
        IEnumerable<ResourceGroup> groups,
        CancellationToken cancellationToken
    )
    {
        List<Task<string?>> starts = [];
        foreach (var group in groups.OrderBy(group => group.StartsAfter is not null))
        {
            starts.Add(StartAsync(group));
            await Task.WhenAny(starts[^1], Task.Delay(HeadStart, cancellationToken));
            cancellationToken.ThrowIfCancellationRequested();
        }

        var failures = (await Task.WhenAll(starts)).OfType<string>().ToList();
        return failures.Count == 0
            ? CommandResults.Success()
            : CommandResults.Failure($"Not every group started. {string.Join("; ", failures)}");
    }

    /// <summary>Returns why the group did not start, or null if it runs.</summary>
    private static async Task<string?> StartAsync(ResourceGroup group)
    {
        var result = await group.Runner.StartAsync();
        return result.Success ? null : $"{group.Name}: {result.Message ?? "Stopped"}";
    }
}
