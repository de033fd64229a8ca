using System.Diagnostics.CodeAnalysis;
using BleepStore.Cli.Checks;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Connection;

/// <summary>The server that a command talks to: the one at <c>--url</c>, else the one with a matching runtime file, else the configured one.</summary>
internal sealed class ServerTarget
{
    public const string NotFound =
        "No running server with this configuration was found on this host. Check that it runs, and use its user or root.";

    private readonly string? _url;
    private readonly BleepStoreOptions? _configured;
    private ConfigurationException? _configurationError;
    private CommandException? _refusal;

    private ServerTarget(BleepStoreOptions? configured, string? url, LocalServer? local)
    {
        _configured = configured;
        _url = url;
        Local = local;
        Options = local?.Describe(configured) ?? configured!;
    }

    /// <summary>Null if the server was not found through its runtime file.</summary>
    public LocalServer? Local { get; }

    /// <summary>The credentials and settings for requests. To open the store, use <see cref="GetConfiguration"/> instead.</summary>
    public BleepStoreOptions Options { get; }

    public bool HasConfiguration => _configured is not null;

    /// <summary>Returns the server at a URL, with the default settings.</summary>
    public static ServerTarget At(string url) =>
        new(ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()), url, local: null);

    /// <summary>Finds the server. The configuration may be invalid if the server has a runtime file.</summary>
    /// <param name="errors">Receives the configuration's warnings.</param>
    /// <exception cref="ConfigurationException">The configuration is needed and invalid, or several servers match.</exception>
    public static async Task<ServerTarget> FindAsync(
        string? file,
        IReadOnlyDictionary<string, SourcedValue> flags,
        string? url,
        IReadOnlyDictionary<string, string> environment,
        TextWriter errors,
        CancellationToken cancellationToken,
        HostServers? host = null
    )
    {
        if (url is not null)
        {
            return new ServerTarget(CommonOptions.Load(file, environment, flags, errors), url, local: null);
        }

        BleepStoreOptions? configured = null;
        ConfigurationException? error = null;
        var reads = new ConfigurationReads();
        try
        {
            configured = reads.Record(() => CommonOptions.Load(file, environment, flags, errors));
        }
        catch (ConfigurationException e) when (file is not "")
        {
            error = e;
        }

        try
        {
            var named = file ?? ConfigurationLoader.FindNamedFile(environment);
            var selector = new ServerSelector(named, flags, environment, configured, host);
            var local = await LocalServer.FindAsync(selector, environment, cancellationToken);
            return local is null && error is not null
                ? throw Explain(error, reads)
                : new ServerTarget(configured, url: null, local) { _configurationError = error };
        }
        catch (CommandException e) when (configured is not null)
        {
            // A command that can work without a server must not fail yet.
            return new ServerTarget(configured, url: null, local: null) { _refusal = e };
        }
    }

    /// <summary>Returns the configuration as it is on disk now.</summary>
    /// <exception cref="ConfigurationException">It cannot be loaded.</exception>
    public BleepStoreOptions GetConfiguration() => _configured ?? throw _configurationError!;

    /// <summary>Creates a client for the admin API, which the caller must dispose.</summary>
    /// <exception cref="ConfigurationException">The address is unknown, or the server uses another store.</exception>
    [SuppressMessage("Reliability", "CA2000", Justification = "The client disposes the handler.")]
    public async Task<AdminClient> ConnectAsync(CancellationToken cancellationToken)
    {
        if (Local is not null)
        {
            var url = Local.AdminUrl
                ?? throw new ConfigurationException(
                    $"The server at {Local.S3Url} runs with server.admin_port off, but this command needs the admin API."
                );
            return new AdminClient(Options, url.ToString(), Local.CreateAdminHandler());
        }

        await CheckAsync(AdminClient.ResolveUrl(Options, _url), cancellationToken);
        return new AdminClient(Options, _url);
    }

    /// <summary>Returns the S3 endpoint. Requests to it need <see cref="CreateS3Handler"/>.</summary>
    /// <exception cref="ConfigurationException">The address is unknown, or the server uses another store.</exception>
    public async Task<Uri> ResolveS3UrlAsync(CancellationToken cancellationToken)
    {
        if (Local is not null)
        {
            return Local.S3Url;
        }

        var url = await ServerConnection.ResolveS3UrlAsync(Options.Server, _url, cancellationToken);
        await CheckAsync(url, cancellationToken);
        await DataDirectoryCheck.RunAsync(Options, _url, cancellationToken);
        return url;
    }

    /// <summary>Creates a handler for the S3 port.</summary>
    public HttpMessageHandler CreateS3Handler() =>
        Local?.CreateS3Handler() ?? ServerConnection.CreateHandler(Options.Server);

    // The service's variables and secret files are not the operator's, so their absence does not show that the configuration is wrong.
    private static ConfigurationException Explain(ConfigurationException error, ConfigurationReads reads) =>
        error.MissingVariables.IsEmpty && reads.MissingSecrets.Count == 0
            ? error
            : new ConfigurationException([.. error.Lines, NotFound]) { NeedsRunningServer = true };

    private async Task CheckAsync(Uri server, CancellationToken cancellationToken)
    {
        if (_refusal is not null)
        {
            throw _refusal;
        }

        if (_url is null)
        {
            await DataDirectoryCheck.RejectCopyAsync(Options, server, cancellationToken);
        }
    }
}
