using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Keeps a server that restarts with an older configuration from undoing a newer one. The store remembers a fingerprint of the configuration that
/// was applied last, the servers that started with it, and the fingerprints that it has replaced.
/// </summary>
/// <remarks>
/// A rollback is allowed: a server that has run with the newest configuration applies whatever it is restarted with. Any other server waits
/// until the last one with the newer configuration has left. A rotation of the root key forgets the replaced fingerprints.
/// </remarks>
/// <param name="boot">The boot under which this server is registered.</param>
internal sealed class DeclarationRollout(DeclarationScope scope, NodeBoot boot)
{
    private const string Property = "declaration.rollout";
    private const int MaxReplaced = 20;
    private const int MaxServerLines = 200;

    private readonly string _self = string.Create(
        CultureInfo.InvariantCulture,
        $"{scope.Options.Server.Port} {scope.Options.Cluster?.Self.Id ?? Environment.MachineName}"
    );

    private string Fingerprint => field ??= FingerprintOf(scope.Options);

    /// <summary>Returns the name of a running server whose configuration has replaced this one, or null.</summary>
    /// <param name="claims">True to record this configuration as the newest if the result is null.</param>
    public async Task<string?> FindNewerServerAsync(bool claims, CancellationToken cancellationToken)
    {
        while (scope.Metadata.IsShared)
        {
            var stored = await scope.Metadata.FindPropertyAsync(Property, cancellationToken);
            var (fingerprints, servers) = Decode(stored);

            // A server that has run with the newest configuration and now has another one was changed on purpose.
            var isReplaced = fingerprints.IndexOf(Fingerprint) > 0;
            if (isReplaced && !servers.Any(IsSelf))
            {
                var registered = await scope.Metadata.ListServersAsync(cancellationToken);
                var newer = registered.Servers.FirstOrDefault(running =>
                    running.Boot != boot.Boot && servers.Any(server => IsRunning(server, running))
                );
                if (newer is not null)
                {
                    return newer.Node ?? newer.Name;
                }
            }

            string[] peers =
                fingerprints.IndexOf(Fingerprint) == 0 ? [.. servers.Where(server => !IsSelf(server))] : [];
            var value = Encode(
                fingerprints.Prepend(Fingerprint).Distinct().Take(1 + MaxReplaced),
                peers.Prepend($"{Identify(Environment.ProcessId, boot.StartedAt)} {_self}").Take(MaxServerLines)
            );
            if (
                !claims
                || await scope.Metadata.ExecuteAsync(
                    new UpdateProperty
                    {
                        Time = scope.Time.GetUtcNow(),
                        Name = Property,
                        Expected = stored,
                        Value = value,
                    },
                    cancellationToken
                )
            )
            {
                break;
            }
        }

        return null;
    }

    // A server is listed as "PROCESS@START PORT NAME". Release 0.9.0 adds a second line without the start, which matches no server.
    private static bool IsRunning(string server, ServerRecord running) =>
        server.Split(' ', 3) is [var process, _, var name]
        && name == (running.Node ?? running.Name)
        && process == Identify(running.ProcessId, running.StartedAt);

    // Containers can share a host name and process ID.
    private static string Identify(int processId, DateTimeOffset? startedAt) =>
        string.Create(CultureInfo.InvariantCulture, $"{processId}@{startedAt?.ToUnixTimeMilliseconds()}");

    private static string PlaceOf(string server) => server.Split(' ', 2)[^1];

    // The documents are added because a setting may hold only the path of one.
    private static string FingerprintOf(BleepStoreOptions options)
    {
        var identities = options.Declaration.Identities.Concat(options.Auth.Users.Select(user => user.Identity));
        IEnumerable<string?> parts =
        [
            options.Auth.AccessKey,
            options.Auth.SecretKey,
            .. options
                .Effective.Where(setting =>
                    setting.Value.Length > 0 && DeclaredKeys.IsDeclared(setting.Key.Replace('.', ':'))
                )
                .Select(setting => $"{setting.Key}={setting.Value}"),
            .. identities.SelectMany(identity =>
                identity
                    .InlinePolicies.Concat(identity.Tags ?? [])
                    .Select(entry => entry.Value)
                    .Append(identity.Document)
            ),
            .. options.Auth.Users.Select(user => user.KeyPolicy),
            .. options.Server.DeclaredBuckets.SelectMany(bucket =>
                bucket
                    .Settings.Configurations.OrderBy(entry => entry.Key, StringComparer.Ordinal)
                    .Select(entry => entry.Value)
                    .Append(bucket.Replication?.Document)
            ),
        ];
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', parts))), 0, 16);
    }

    private bool IsSelf(string server) => PlaceOf(server) == _self;

    // The value is encrypted, because a fingerprint would let a reader of the database test guessed secrets.
    private string Encode(IEnumerable<string> fingerprints, IEnumerable<string> servers) =>
        Convert.ToBase64String(
            scope.RootKey.Wrap(
                Encoding.UTF8.GetBytes(string.Join('\n', servers.Prepend(string.Join(' ', fingerprints)))),
                Property
            )
        );

    private (List<string> Fingerprints, string[] Servers) Decode(string? stored)
    {
        try
        {
            var lines = stored is null
                ? [""]
                : Encoding.UTF8.GetString(scope.RootKey.Unwrap(Convert.FromBase64String(stored), Property)).Split('\n');
            return ([.. lines[0].Split(' ', StringSplitOptions.RemoveEmptyEntries)], lines[1..]);
        }
        catch (RootKeyException)
        {
            // The root key was rotated, so the history starts again.
            return ([], []);
        }
    }
}
