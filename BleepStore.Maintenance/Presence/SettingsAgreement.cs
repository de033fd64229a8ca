using System.Collections.Immutable;
using BleepStore.Common;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Maintenance.Presence;

/// <summary>
/// Compares the settings that all servers of a store must share. A heartbeat carries one hash of them all. Only while those differ does one
/// server of each configuration add a hash for each setting.
/// </summary>
/// <param name="readSettings">Returns the values by name, which can be secret. Its argument says whether to read the secret files again.</param>
internal sealed partial class SettingsAgreement(
    Func<bool, IReadOnlyDictionary<string, string>> readSettings,
    RootKey rootKey,
    TimeProvider time,
    ILogger<SettingsAgreement> logger
) : IHeartbeatPart, IHealthCondition
{
    public const string CheckName = "settings";

    private const int MaxConfigurations = 3;
    private const int MaxServers = 3;
    private const int MaxSettings = 8;

    private readonly RolloutWatch _rollout = new(time);
    private IReadOnlyDictionary<string, string>? _settings;
    private SettingHashes _own = SettingHashes.Compute(readSettings(false), rootKey);
    private Dictionary<long, string[]> _differences = [];
    private bool _sendsHashes;
    private volatile string? _problem;
    private volatile StatusFinding? _finding;

    public string Name => CheckName;

    public IEnumerable<StatusFinding> ListFindings() => _finding is { } finding ? [finding] : [];

    public string? FindProblem() => _problem;

    public ServerRecord AddTo(ServerRecord heartbeat)
    {
        // A difference may only mean that another server has already read a changed secret file.
        var settings = readSettings(_differences.Count > 0);
        if (_own.RootKeyId != rootKey.Id || settings != _settings)
        {
            _settings = settings;
            _own = SettingHashes.Compute(settings, rootKey);
        }

        return heartbeat with
        {
            SettingsStamp = _own.Stamp,
            SettingHashes = _sendsHashes ? _own.Text : null,
        };
    }

    public void Observe(ServerRecord own, ImmutableArray<ServerRecord> peers)
    {
        var others = peers.Where(peer => _own.DiffersFrom(peer.SettingsStamp)).ToLookup(peer => peer.SettingsStamp);
        _sendsHashes = others.Count > 0 && !peers.Any(peer => peer.SettingsStamp == _own.Stamp && peer.Boot < own.Boot);
        _differences = others.ToDictionary(group => group.Key, ListDifferences);
        var isLasting = _rollout.Observe(peers, differs: others.Count > 0);
        var text = string.Join(
            ' ',
            others.Where(group => _differences[group.Key].Length > 0).Take(MaxConfigurations).Select(Describe)
        );
        var problem =
            text.Length > 0 && isLasting
                ? $"{text} Give every server the same values, and restart the servers that you change."
                : null;
        if (problem is not null && problem != _problem)
        {
            Log.Differs(logger, problem);
        }

        var kind = isLasting ? StatusKinds.SettingsDiffer : StatusKinds.SettingsRollingOut;
        _finding = text.Length > 0 ? kind.Create(text) : null;
        _problem = problem;
    }

    private static string Abbreviate(string[] names, int limit) =>
        string.Join(", ", names.Take(limit)) + (names.Length > limit ? $" and {names.Length - limit} more" : "");

    // The previous result bridges the time in which the server that sent the hashes has stopped, and the next one has not noticed.
    private string[] ListDifferences(IGrouping<long, ServerRecord> servers) =>
        servers.Select(server => server.SettingHashes).FirstOrDefault(hashes => hashes is not null) is { } text
            ? _own.ListDifferences(text)
            : _differences.GetValueOrDefault(servers.Key, []);

    private string Describe(IGrouping<long, ServerRecord> servers) =>
        $"Settings differ between this server and {Abbreviate([.. servers.Select(server => server.DisplayName)], MaxServers)}: "
        + $"{Abbreviate(_differences[servers.Key], MaxSettings)}.";

    private static partial class Log
    {
        [LoggerMessage(1255, LogLevel.Warning, "Servers disagree: {Problem}")]
        public static partial void Differs(ILogger logger, string problem);
    }
}
