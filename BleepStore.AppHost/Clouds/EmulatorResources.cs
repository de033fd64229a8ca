using System.Globalization;

namespace BleepStore.AppHost.Clouds;

/// <summary>Adds the .NET and Node.js emulators from <c>BleepStore.Emulators</c>. The npm packages are installed on first start.</summary>
internal sealed class EmulatorResources(IDistributedApplicationBuilder builder)
{
    private const string Http = "http";
    private const string Ready = "ready";

    private readonly string _scripts = Path.GetFullPath("../BleepStore.Emulators/node", builder.AppHostDirectory);
    private IResourceBuilder<ExecutableResource>? _packages;

    /// <summary>Adds a .NET emulator.</summary>
    public (IResourceBuilder<IResource> Resource, string Port) Add(string name)
    {
        var port = LoopbackPort.Claim(0, name);
        var program = Path.Join(AppContext.BaseDirectory, "BleepStore.Emulators.dll");
        return (builder.AddExecutable(name, "dotnet", AppContext.BaseDirectory, "exec", program, name, Text(port)).WithEndpoint(port: port, targetPort: port, name: Http, scheme: Http, isProxied: false).WithHttpHealthCheck("/ready", endpointName: Http), Text(port));
    }

    /// <summary>Adds a Node.js emulator with a separate readiness endpoint.</summary>
    public (IResourceBuilder<IResource> Resource, string Port) AddScript(string name, string script, params string[] arguments)
    {
        _packages ??= AddPackages();
        var (port, ready) = (LoopbackPort.Claim(0, name), LoopbackPort.Claim(0, name));
        var program = builder.AddExecutable(name, "node", _scripts, ["ready.js", Text(ready), script, Text(port), .. arguments])
            .WithEndpoint(port: port, targetPort: port, name: Http, scheme: Http, isProxied: false)
            .WithEndpoint(port: ready, targetPort: ready, name: Ready, scheme: Http, isProxied: false)
            .WithHttpHealthCheck("/", endpointName: Ready)
            .WaitForCompletion(_packages);
        return (program, Text(port));
    }

    /// <summary>Installs the npm packages from the lock file unless they are up to date.</summary>
    private IResourceBuilder<ExecutableResource> AddPackages()
    {
        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Any(folder => File.Exists(Path.Join(folder, OperatingSystem.IsWindows() ? "npm.cmd" : "npm"))))
            throw new SettingException("The 'clouds' profile requires Node.js and npm to run the Azure and Firestore emulators. Install them and add them to PATH.");

        var isInstalled = File.GetLastWriteTimeUtc(Path.Join(_scripts, "node_modules", ".package-lock.json")) > File.GetLastWriteTimeUtc(Path.Join(_scripts, "package-lock.json"));
        return isInstalled
            ? builder.AddExecutable("emulator-packages", "npm", _scripts, "--version")
            : builder.AddExecutable("emulator-packages", "npm", _scripts, "ci", "--ignore-scripts", "--loglevel=error");
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
