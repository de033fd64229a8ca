using System.Globalization;
using BleepStore.AppHost.Services;
using Microsoft.Extensions.Configuration;

namespace BleepStore.AppHost;

/// <summary>
/// AppHost settings from arguments and environment variables, validated before startup. <c>--s3:port 9200</c> and <c>S3__PORT=9200</c> are
/// equivalent.
/// </summary>
internal sealed record HostSettings
{
    private const int DefaultDashboardPort = 15000;
    private const int MaxShutdownSeconds = 3600;

    /// <summary>The name of the profile to run.</summary>
    public string Profile { get; private init; } = Profiles.Embedded;

    /// <summary>Whether the dashboard offers the rest of the system as groups, which it does unless a profile is selected.</summary>
    public bool HasGroups { get; private init; }

    /// <summary>The S3 port, which was free when the settings were read.</summary>
    public int S3Port { get; private init; }

    /// <summary>The admin API port, or null if the admin API is disabled.</summary>
    public int? AdminPort { get; private init; }

    /// <summary>
    /// The first node's cluster port. Each node needs three consecutive ports, and prefers the next two for S3 and its console. With
    /// the default of 9100, the first node uses 9100-9104, the second 9110-9114, and the third 9120-9124.
    /// </summary>
    public int ClusterPort { get; private init; }

    /// <summary>The dashboard port, or null if the dashboard is disabled.</summary>
    public int? DashboardPort { get; private init; }

    /// <summary>The S3, admin and dashboard ports that are enabled.</summary>
    public IReadOnlyList<int> Ports => [.. new[] { S3Port, AdminPort, DashboardPort }.OfType<int>()];

    /// <summary>How long to wait for in-flight requests at shutdown, or null if the option is not given.</summary>
    public TimeSpan? ShutdownTimeout { get; private init; }

    /// <summary>The absolute path of the data directory, or null if not specified.</summary>
    public string? DataDirectory { get; private init; }

    /// <summary>Whether dependencies run as containers instead of local processes.</summary>
    public bool UsesContainers => NoContainersReason is null;

    /// <summary>Why dependencies run as local processes, such as "Docker is not installed". Null if they run as containers.</summary>
    public string? NoContainersReason => Containers.Problem;

    /// <summary>The container runtime, and the choice between it and local processes.</summary>
    public required ContainerSettings Containers { get; init; }

    /// <summary>The Azure deployment that the user has confirmed, or null.</summary>
    public string? AzureDeployment { get; private init; }

    /// <summary>Whether the AppHost is publishing a manifest instead of running.</summary>
    public bool IsPublishing { get; private init; }

    /// <summary>Reads and validates the settings, and selects free ports where requested.</summary>
    /// <exception cref="SettingException">A value is invalid or a port is in use.</exception>
    public static HostSettings Read(string[] args)
    {
        var environment = new ConfigurationBuilder().AddEnvironmentVariables().Build();
        HostArguments.Check(NormalizeSwitches(args), Console.Error);
        var arguments = new ConfigurationBuilder().AddCommandLine(NormalizeSwitches(args)).Build();
        var configuration = new ConfigurationBuilder()
            .AddConfiguration(environment)
            .AddConfiguration(arguments)
            .Build();

        // Aspire reads these two settings only from arguments.
        var isPublishing = arguments["publisher"] is not null || arguments["operation"] == "publish";
        var selected = ReadCommonName("profile", Profiles.All.Contains);
        var profile = Profiles.Validate(selected ?? Profiles.Embedded, isPublishing);
        var containers = ReadSwitch(ReadCommonName("containers", text => bool.TryParse(text, out _)), "containers");
        var engine = new ContainerEngine(configuration);
        var settings = new HostSettings
        {
            Containers = new(engine, requested: true, hasGroups: false),
            Profile = profile,
            IsPublishing = isPublishing,
            AzureDeployment = configuration["azure:deployment"] is { Length: > 0 } deployment ? deployment : null,
            ShutdownTimeout = ReadShutdownTimeout(configuration["shutdown:seconds"]),
            DataDirectory = configuration["data:directory"] is { Length: > 0 } directory
                ? Path.GetFullPath(directory)
                : null,
        };
        settings = isPublishing
            ? settings
            : settings with
            {
                ClusterPort = LoopbackPort.Parse(configuration["cluster:port"] ?? "9100", "cluster:port"),
                S3Port = ReadPort(configuration, "s3:port", "BLEEPSTORE:SERVER:PORT", "9000"),
                AdminPort = ReadAdminPort(),
                DashboardPort = ReadDashboard(),
            };
        if (settings.Ports.Distinct().Count() != settings.Ports.Count)
            throw new SettingException("Use different ports for s3:port, admin:port and dashboard:port.");

        if (isPublishing)
            return settings;

        var hasGroups = selected is null && settings.DashboardPort is not null;
        return settings with { HasGroups = hasGroups, Containers = new(engine, containers, hasGroups) };

        // Other tools also set environment variables named PROFILE and CONTAINERS, so a value that means nothing here is not an error.
        string? ReadCommonName(string name, Func<string, bool> isValid)
        {
            if (arguments[name] is not null || environment[name] is not { Length: > 0 } value)
                return arguments[name];

            if (isValid(value))
                return value;

            Console.Error.WriteLine(
                $"Ignoring the environment variable {name.ToUpperInvariant()}, because its value is not valid for --{name}."
            );
            return null;
        }

        int? ReadAdminPort() =>
            configuration["admin:port"] is null && configuration["BLEEPSTORE:SERVER:ADMIN_PORT"] is "off"
                ? null
                : ReadPort(configuration, "admin:port", "BLEEPSTORE:SERVER:ADMIN_PORT", "9001");

        int? ReadDashboard() =>
            configuration["no-dashboard"] is null or "false"
                ? ReadDashboardPort(configuration["dashboard:port"])
                : null;
    }

    /// <summary>Returns a copy with other S3 and admin ports, for use by an additional server.</summary>
    /// <param name="preferred">The S3 port to use if it is free, followed by the admin port.</param>
    public HostSettings WithFreePorts(int? preferred = null)
    {
        return this with { S3Port = Choose(preferred), AdminPort = AdminPort is null ? null : Choose(preferred + 1) };

        int Choose(int? port) =>
            port is > 0 and <= ushort.MaxValue
            && !Ports.Contains(port.Value)
            && LoopbackPort.Find(port.Value) is { } free
                ? free
                : LoopbackPort.Allocate();
    }

    /// <summary>Returns a copy with a different data directory.</summary>
    public HostSettings WithDataDirectory(string directory) => this with { DataDirectory = directory };

    /// <summary>Creates the application. Its dashboard uses plain HTTP on loopback, and needs no launch profile.</summary>
    public IDistributedApplicationBuilder CreateBuilder(string[] args)
    {
        var builder = DistributedApplication.CreateBuilder(ToOptions(args));

        // The dashboard's pages require Aspire's login token. Telemetry needs a key only if the user asks for authentication explicitly.
        if (
            DashboardPort is not null
            && builder.Configuration["ASPIRE_DASHBOARD_UNSECURED_ALLOW_ANONYMOUS"] is null or ""
        )
            builder.Configuration["AppHost:OtlpApiKey"] = "";

        return builder;
    }

    private DistributedApplicationOptions ToOptions(string[] args)
    {
        List<string> all = [.. NormalizeSwitches(args), "--DcpPublisher:WaitForResourceCleanup=true"];
        if (DashboardPort is { } port)
        {
            // The user's environment variables override these defaults.
            string[] fallback =
            [
                "ASPIRE_ALLOW_UNSECURED_TRANSPORT=true",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"ASPIRE_DASHBOARD_OTLP_ENDPOINT_URL=http://localhost:{LoopbackPort.Allocate()}"
                ),
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"ASPIRE_RESOURCE_SERVICE_ENDPOINT_URL=http://localhost:{LoopbackPort.Allocate()}"
                ),
            ];
            all.Add(string.Create(CultureInfo.InvariantCulture, $"--ASPNETCORE_URLS=http://localhost:{port}"));

            // The dashboard listens only on loopback, so suppress its warning about unsecured telemetry. The dashboard reads this setting
            // from an environment variable.
            Environment.SetEnvironmentVariable("DASHBOARD__OTLP__SUPPRESSUNSECUREDTELEMETRYMESSAGE", "true");
            all.AddRange(
                fallback
                    .Where(setting => Environment.GetEnvironmentVariable(setting.Split('=')[0]) is null)
                    .Select(setting => "--" + setting)
            );
        }

        if (ParentProcess.FindProcessId() is { } parentId)
            all.Add(string.Create(CultureInfo.InvariantCulture, $"--ASPIRE_CLI_PID={parentId}"));

        return new()
        {
            Args = [.. all],
            AllowUnsecuredTransport = true,
            TrustDeveloperCertificate = false,
            DisableDashboard = DashboardPort is null,
            EnableResourceLogging = DashboardPort is null,
        };
    }

    /// <summary>Gives <c>--no-dashboard</c> an explicit value so that it does not consume the next argument.</summary>
    private static string[] NormalizeSwitches(string[] args) =>
        [.. args.Select(argument => argument == "--no-dashboard" ? "--no-dashboard=true" : argument)];

    private static bool? ReadSwitch(string? text, string setting) =>
        text is null ? null
        : bool.TryParse(text, out var value) ? value
        : throw new SettingException($"Invalid value '{text}' for {setting}. Use true or false.");

    private static int ReadPort(IConfiguration configuration, string setting, string serverKey, string fallback) =>
        LoopbackPort.Claim(
            LoopbackPort.Parse(configuration[setting] ?? configuration[serverKey] ?? fallback, setting),
            setting
        );

    /// <summary>Falls back to a free port if no port was specified and the default is in use.</summary>
    private static int ReadDashboardPort(string? requested) =>
        requested is null
            ? LoopbackPort.Find(DefaultDashboardPort) ?? LoopbackPort.Allocate()
            : LoopbackPort.Claim(LoopbackPort.Parse(requested, "dashboard:port"), "dashboard:port");

    private static TimeSpan? ReadShutdownTimeout(string? seconds) =>
        seconds is null ? null
        : int.TryParse(seconds, CultureInfo.InvariantCulture, out var number)
        && number is >= 0 and <= MaxShutdownSeconds
            ? TimeSpan.FromSeconds(number)
        : throw new SettingException(
            $"Invalid value '{seconds}' for shutdown:seconds. Use a number from 0 to {MaxShutdownSeconds}."
        );
}
