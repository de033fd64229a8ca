namespace BleepStore.AppHost.Services;

/// <summary>
/// Locates installed programs, such as <c>redis-server</c>. The AppHost runs them as local processes when it does not use containers.
/// </summary>
internal static class InstalledPrograms
{
    /// <summary>
    /// Requires the program that the resource's command names. Each check searches the given directories and then PATH, so the program can be
    /// installed while the AppHost runs.
    /// </summary>
    public static IResourceBuilder<T> RequiresCommand<T>(
        this IResourceBuilder<T> process,
        string package,
        params string[] directories
    )
        where T : ExecutableResource
    {
        var program = process.Resource.Command;
        return process.Requires(() =>
        {
            if (Find(program, directories) is not { } path)
                return Missing(program, package);

            process.WithCommand(path);
            return null;
        });
    }

    public static Obstacle Missing(string program, string package) =>
        new(
            $"This profile requires {program}. Start a container runtime such as Docker, or install the {package} package.",
            package
        );

    /// <summary>Searches the given directories and then PATH. Returns null if the program is not installed.</summary>
    public static string? Find(string program, params IEnumerable<string> directories)
    {
        string[] names = OperatingSystem.IsWindows() ? [program + ".exe", program + ".cmd"] : [program];
        return directories
            .Concat(
                (Environment.GetEnvironmentVariable("PATH") ?? "").Split(
                    Path.PathSeparator,
                    StringSplitOptions.RemoveEmptyEntries
                )
            )
            .SelectMany(directory => names.Select(name => Path.Join(directory, name)))
            .FirstOrDefault(File.Exists);
    }
}
