namespace BleepStore.AppHost.Services;

/// <summary>The operating systems whose users need different advice.</summary>
internal enum HostSystem
{
    Debian,
    MacOS,
    Windows,
    Other,
}

/// <summary>Software that a local process needs, with the name under which each system offers it.</summary>
/// <param name="Name">The product's own name.</param>
/// <param name="Debian">The package in Debian and Ubuntu.</param>
/// <param name="Homebrew">The Homebrew formula.</param>
/// <param name="RunsOnWindows">Whether Windows has a build that the AppHost can start.</param>
internal sealed record Package(string Name, string Debian, string Homebrew, bool RunsOnWindows)
{
    public static readonly Package Etcd = new("etcd", "etcd-server", "etcd", RunsOnWindows: true);

    // Debian's nodejs package is too old for the emulators.
    public static readonly Package Node = new("Node.js 26", "Node.js 26", "node", RunsOnWindows: true);
    public static readonly Package Postgres = new("PostgreSQL", "postgresql", "postgresql@17", RunsOnWindows: false);
    public static readonly Package RabbitMq = new("RabbitMQ", "rabbitmq-server", "rabbitmq", RunsOnWindows: false);
    public static readonly Package Redis = new("Redis", "redis-server", "redis", RunsOnWindows: false);

    public static HostSystem CurrentSystem { get; } = DetectSystem();

    /// <summary>Returns the instruction that installs the packages, or null if the AppHost could not start one of them.</summary>
    public static string? FindInstruction(HostSystem system, params IReadOnlyList<Package> packages)
    {
        return system switch
        {
            HostSystem.Debian => $"Install {Join(" and ", package => package.Debian)}",
            HostSystem.MacOS => $"Run 'brew install {Join(" ", package => package.Homebrew)}'",
            HostSystem.Windows when packages.Any(package => !package.RunsOnWindows) => null,
            _ => $"Install {Join(" and ", package => package.Name)}",
        };

        string Join(string separator, Func<Package, string> getName) =>
            string.Join(separator, packages.Select(getName).Distinct(StringComparer.Ordinal));
    }

    /// <summary>Tells the user how to get missing programs, either from their packages or as containers.</summary>
    /// <param name="system">The user's system.</param>
    /// <param name="runtime">The container runtime's state at startup, or null if the user has turned containers off.</param>
    /// <param name="packages">The packages of the missing programs.</param>
    public static string Advise(HostSystem system, RuntimeStatus? runtime, params IReadOnlyList<Package> packages)
    {
        var containers = runtime is null
            ? "Start Docker and restart the AppHost without --containers false"
            : $"{runtime.Remedy} and restart the AppHost";
        if (FindInstruction(system, packages) is not { } install)
            return $"{containers}.";

        return runtime is null or { State: RuntimeState.Missing }
            ? Offer(install, containers)
            : Offer(containers, install);
    }

    private static string Offer(string first, string second) =>
        $"{first}, or {char.ToLowerInvariant(second[0])}{second[1..]}.";

    private static HostSystem DetectSystem()
    {
        if (OperatingSystem.IsWindows())
            return HostSystem.Windows;

        if (OperatingSystem.IsMacOS())
            return HostSystem.MacOS;

        return File.Exists("/etc/debian_version") ? HostSystem.Debian : HostSystem.Other;
    }
}
