using System.Net;
using System.Security.Cryptography;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Admin.Local;

/// <summary>Publishes the server's runtime file, and signs in the connections of the commands that have read it (ADR 69).</summary>
internal sealed partial class LocalAccess(BleepStoreOptions options, TimeProvider time, ILogger<LocalAccess> logger)
    : IDisposable
{
    private static readonly string[] ProxyHeaders = ["Forwarded", "X-Forwarded-For", "X-Real-IP", "Via"];

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private volatile RuntimeRecord? _record;
    private FileStream? _file;
    private ITimer? _timer;

    /// <summary>Writes the runtime file, which exists until the server is disposed. Logs a warning if no directory accepts it.</summary>
    public void Publish(
        int port,
        int? adminPort,
        IReadOnlyDictionary<string, SourcedValue> flags,
        IReadOnlyDictionary<string, string> environment
    )
    {
        var failures = new List<string>();
        foreach (var directory in RuntimeFiles.ListDirectories(environment))
        {
            try
            {
                _record ??= Describe(port, adminPort, flags, environment);
                _file = RuntimeFiles.Create(directory, _record);
                _timer = time.CreateTimer(_ => Restore(directory), state: null, CheckInterval, CheckInterval);
                Log.Published(logger, _file.Name);
                return;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                failures.Add(e.Message);
            }
        }

        Log.NotPublished(logger, EnvironmentSettings.RuntimeDirectoryVariable, string.Join(' ', failures));
    }

    /// <summary>
    /// Responds to a request with <see cref="RuntimeRecord.Header"/> from this host. Returns false for any other request. Call it before
    /// forwarding headers replace the connection's address.
    /// </summary>
    /// <param name="isSignedIn">True if the connection's further requests come from a local command.</param>
    public bool TryHandle(HttpContext context, out bool isSignedIn)
    {
        isSignedIn = false;
        if (
            !HttpMethods.IsHead(context.Request.Method)
            || context.Request.Headers[RuntimeRecord.Header] is not [{ } value]
            || _record is not { } record
            || context.Connection is not { RemoteIpAddress: { } remote, LocalIpAddress: { } own } connection
            || !IsSameHost(NetworkAddress.Normalize(remote), NetworkAddress.Normalize(own))
            || ProxyHeaders.Any(context.Request.Headers.ContainsKey)
        )
        {
            return false;
        }

        var command = new IPEndPoint(remote, connection.RemotePort);
        var server = new IPEndPoint(own, connection.LocalPort);
        var result = value.Split(' ') switch
        {
            [RuntimeRecord.ProveVerb, var nonce] => record.ProveServer(nonce, command, server),
            [RuntimeRecord.StoreVerb] => record.StoreIdentity,
            [RuntimeRecord.SignInVerb, var proof]
                when RuntimeRecord.IsSameProof(proof, record.ProveCommand(command, server)) => RuntimeRecord.SignInVerb,
            _ => null,
        };
        isSignedIn = result == RuntimeRecord.SignInVerb;
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers[RuntimeRecord.Header] = result;
        return true;
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _timer?.Dispose();
            _file?.Dispose();
            _file = null;
        }
    }

    private static bool IsSameHost(IPAddress remote, IPAddress own) =>
        IPAddress.IsLoopback(remote) || remote.Equals(own);

    // By default, systemd-logind deletes a regular user's files in /dev/shm when that user logs out, even if a service still runs.
    private void Restore(string directory)
    {
        lock (_lock)
        {
            if (_file is not { } deleted || _record is not { } record || File.Exists(deleted.Name))
            {
                return;
            }

            try
            {
                _file = RuntimeFiles.Create(directory, record);
                deleted.Dispose();
                Log.Published(logger, _file.Name);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The next check tries again.
            }
        }
    }

    private RuntimeRecord Describe(
        int port,
        int? adminPort,
        IReadOnlyDictionary<string, SourcedValue> flags,
        IReadOnlyDictionary<string, string> environment
    )
    {
        var store = StoreDirectory.Find(options);
        var backupTarget = options.Backup.DefaultTarget is { } target ? BackupTargets.Normalize(target) : null;
        var file = options.ConfigurationFile is { } path ? StoreDirectory.Resolve(path) : null;
        var record = new RuntimeRecord
        {
            Secret = RandomNumberGenerator.GetHexString(64, lowercase: true),
            Host = options.Server.Host,
            Port = port,
            AdminHost = options.Server.AdminHost,
            AdminPort = adminPort,
            IsTls = options.Server.IsTls,
            Region = options.Server.Region,
            AccessKey = options.Auth.AccessKey,
            PublicUrl = options.Console.S3Url,
            BackupTarget = backupTarget,
            BackupUsesManagedIdentity = options.Backup.UseManagedIdentity,
            ComparesBackupFolders = true,
            ConfigurationFile = file,
            WorkingDirectory = StoreDirectory.Resolve("."),
            StorePath = store,
            StoreIdentity = StoreDirectory.Identify(store),
            IsStoreNamed = StoreDirectory.IsNamed(flags, environment),
            Fingerprints = [],
        };
        return record with
        {
            Fingerprints = [.. RuntimeRecord.ReadCredentials(environment).Select(record.Fingerprint)],
        };
    }

    private static partial class Log
    {
        [LoggerMessage(8620, LogLevel.Debug, "Wrote the runtime file {Path}")]
        public static partial void Published(ILogger logger, string path);

        [LoggerMessage(
            8621,
            LogLevel.Warning,
            "Failed to write a runtime file, so commands on this host need a valid configuration and its credentials. "
                + "Set {Variable} to a writable directory for the server and the commands. {Reason}"
        )]
        public static partial void NotPublished(ILogger logger, string variable, string reason);
    }
}
