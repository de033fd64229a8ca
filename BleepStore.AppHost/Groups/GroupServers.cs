using Server = Aspire.Hosting.ApplicationModel.IResourceBuilder<Aspire.Hosting.ApplicationModel.ProjectResource>;

namespace BleepStore.AppHost.Groups;

/// <summary>Settings that servers need only because they share the default graph.</summary>
internal static class GroupServers
{
    private const string EncryptionSettings = "BLEEPSTORE__ENCRYPTION__";

    private static readonly string[] ServerSettings = ["BLEEPSTORE__", "ConnectionStrings__"];

    // The AppHost uses the first four for its own requests to every server.
    private static readonly string[] SharedSettings =
    [
        "BLEEPSTORE__AUTH__ACCESS_KEY",
        "BLEEPSTORE__AUTH__SECRET_KEY",
        "BLEEPSTORE__SERVER__REGION",
        "BLEEPSTORE__SERVER__TLS__",
        "BLEEPSTORE__LOGGING__",
    ];

    /// <summary>
    /// Hides the user's configuration file and environment variables from a group's server. They are meant for the main server, and may name
    /// its database, disks, tiers or backups.
    /// </summary>
    public static void WithoutInheritedSettings(this IResourceBuilder<IResourceWithEnvironment> server) =>
        server.WithEnvironment(context =>
        {
            var variables = context.EnvironmentVariables;
            variables["BLEEPSTORE_CONFIG"] = Path.Join(
                server.ApplicationBuilder.AppHostDirectory,
                "Groups",
                "no-settings.yaml"
            );
            var hidden = Environment
                .GetEnvironmentVariables()
                .Keys.Cast<string>()
                .Where(name => StartsWithAny(name, ServerSettings) && !IsInherited(name, server.Resource))
                .ToList();
            foreach (var name in hidden)
                variables.TryAdd(name, "");

            // Aspire cannot remove an inherited variable, and the server takes an empty protective one for a mistake unless it is listed here.
            if (hidden.Count > 0)
                variables["BLEEPSTORE_HIDDEN_VARIABLES"] = string.Join(',', hidden);
        });

    /// <summary>
    /// Connects the server to a group, if that group is running when the server starts. The connection is part of the graph in either case.
    /// </summary>
    public static void ConnectWhileRunning(this Server server, ResourceGroup group, Action<Server> connect)
    {
        var annotations = server.Resource.Annotations;
        var earlier = annotations.ToList();
        connect(server);
        var added = annotations
            .Except(earlier, ReferenceEqualityComparer.Instance)
            .OfType<IResourceAnnotation>()
            .ToList();
        foreach (
            var annotation in added.Where(annotation => annotation is EnvironmentCallbackAnnotation or WaitAnnotation)
        )
            annotations.Remove(annotation);

        if (server.Resource.FindGroup() is { } own)
            own.StartsAfter = group;

        server.WithEnvironment(async context =>
        {
            if (!group.IsRunning)
                return;

            foreach (var setting in added.OfType<EnvironmentCallbackAnnotation>())
                await setting.Callback(context);
        });
    }

    // Data that is kept was encrypted with the keys that the user gave the same servers in a profile.
    private static bool IsInherited(string name, IResource server) =>
        server is ProjectResource
        && (
            StartsWithAny(name, SharedSettings)
            || (StartsWithAny(name, EncryptionSettings) && server.FindGroup() is { DiscardsData: false })
        );

    private static bool StartsWithAny(string name, params string[] prefixes) =>
        Array.Exists(prefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
