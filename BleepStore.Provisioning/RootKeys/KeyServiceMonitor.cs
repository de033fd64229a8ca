using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>
/// Unwraps every protected key again and again, which enforces revocations and shows whether this server could restart. Also follows and
/// continues the rotations of a protected root key.
/// </summary>
internal sealed partial class KeyServiceMonitor : BackgroundService, IHealthCondition
{
    public const string RootKeyName = "root key";

    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    private const int ConcurrentChecks = 16;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, (long At, KeyServiceException? Failure)> _checks = new(
        StringComparer.Ordinal
    );
    private readonly IMetadataStore _metadata;
    private readonly RootKey _rootKey;
    private readonly EncryptionSettings _settings;
    private readonly KmsKeyCache _cache;
    private readonly ServiceRotation? _rotation;
    private readonly Heartbeat _heartbeat;
    private readonly ReadOnlyMode _readOnly;
    private readonly JobRunner _jobs;
    private readonly ILogger _logger;

    public KeyServiceMonitor(
        IMetadataStore metadata,
        RootKey rootKey,
        EncryptionSettings settings,
        KmsKeyCache cache,
        Heartbeat heartbeat,
        ReadOnlyMode readOnly,
        JobRunner jobs,
        ILogger<KeyServiceMonitor> logger,
        ServiceRotation? rotation = null
    )
    {
        _metadata = metadata;
        _rootKey = rootKey;
        _settings = settings;
        _cache = cache;
        _heartbeat = heartbeat;
        _readOnly = readOnly;
        _jobs = jobs;
        _logger = logger;
        _rotation = rotation;
        heartbeat.GetRootKeyIds = rotation is null ? null : rotation.DescribeKeys;
    }

    public string Name => "key_service";

    private bool IsWritable => !_readOnly.IsEnabled && _readOnly.Hold.IsCompleted;

    private bool AwaitsConversion => _rotation is not null && !_rootKey.IsProtected;

    public IEnumerable<StatusFinding> ListFindings()
    {
        var failures = ListProblems().Select(problem => StatusKinds.KeyServiceFailing.Create(problem));
        return AwaitsConversion && !_metadata.IsShared
            ? failures.Append(StatusKinds.RootKeyUnprotected.Create("The root key is still a local key."))
            : failures;
    }

    // Several servers can convert their store only after a rolling restart, which waits for each of them to be healthy.
    public string? FindProblem()
    {
        if (FindRootFailure() is not null)
        {
            return "The key service does not unwrap the root key, so the server could not restart. Run 'bleepstore key show'.";
        }

        if (ListProblems().Any())
        {
            return "The key service does not unwrap an SSE-KMS key. Run 'bleepstore key show'.";
        }

        if (AwaitsConversion && !_metadata.IsShared)
        {
            return "The root key is still a local key. Run 'bleepstore key protect'.";
        }

        return null;
    }

    /// <summary>Describes the keys that failed their last check. The text contains addresses.</summary>
    public IEnumerable<string> ListProblems() =>
        _settings
            .KmsKeys.Protected.Select(key => (Name: key.ToString(), Failure: _cache.FindFailure(key)))
            .Prepend((Name: RootKeyName, Failure: FindRootFailure()))
            .Where(check => check.Failure is not null)
            .Select(check => $"Failed to unwrap the {check.Name}. {check.Failure!.Message}");

    /// <summary>Unwraps the keys whose check is due, or all keys.</summary>
    public Task CheckAsync(bool includesAll, CancellationToken cancellationToken)
    {
        var keys = _settings.KmsKeys.Protected.Select(key => (KmsKey?)key).Concat(_rotation is null ? [] : [null]);
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = ConcurrentChecks,
            CancellationToken = cancellationToken,
        };
        return Parallel.ForEachAsync(keys, options, async (key, token) =>
        {
            var name = key?.ToString() ?? RootKeyName;
            var isKnown = _checks.TryGetValue(name, out var last);
            var isInOutage = (key is null ? last.Failure : _cache.FindFailure(key)) is { IsDenied: false };
            if (isKnown && !includesAll && !isInOutage && _jobs.Time.GetElapsedTime(last.At) < CheckInterval)
            {
                return;
            }

            var failure = key is null
                ? await CheckRootAsync(token)
                : await _cache.CheckAsync(key, mayCreate: IsWritable, token);
            _checks[name] = (_jobs.Time.GetTimestamp(), failure);
            JobState.Current?.ReportProgress();
            if (failure is not null && failure.IsDenied != last.Failure?.IsDenied)
            {
                Log.Failed(_logger, name, failure.Message);
            }
            else if (failure is null && last.Failure is not null)
            {
                Log.Recovered(_logger, name);
            }
        });
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (AwaitsConversion)
        {
            Log.NotProtected(_logger);
        }

        var check = Job.Every("key_check", Tick, token => CheckAsync(includesAll: false, token)) with
        {
            StallLimit = TimeSpan.FromMinutes(5),
        };
        var rotate = Job.Every("root_key_rotation", Tick, RotateAsync) with { StallLimit = TimeSpan.FromHours(1) };
        List<Job> jobs = _rotation is null ? [check] : [check, rotate];
        if (_settings.Vaults is { } vaults && vaults.Clients.Any())
        {
            jobs.Add(Job.Every("vault_token_renewal", Tick, vaults.RenewAsync));
        }

        return Task.WhenAll(jobs.Select(job => _jobs.RunAsync(job, stoppingToken)));
    }

    private KeyServiceException? FindRootFailure() => _checks.GetValueOrDefault(RootKeyName).Failure;

    private async Task RotateAsync(CancellationToken cancellationToken)
    {
        if (
            await _rotation!.StepAsync(mayAdvance: IsWritable && _heartbeat.IsLeader, cancellationToken) is
            (_, { } obstacle)
        )
        {
            JobState.Current?.ReportFailure(obstacle);
        }
    }

    private async Task<KeyServiceException?> CheckRootAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (await ProtectedKeys.ReadAsync(_metadata, cancellationToken) is { Root: not null } keys)
            {
                _ = await keys.OpenRootKeyAsync(_settings.RootKeyService, _metadata.StoreId, cancellationToken);
            }

            return null;
        }
        catch (IOException e)
        {
            // The metadata has its own health check. Its failure must not cancel the checks of the other keys.
            return e as KeyServiceException ?? FindRootFailure();
        }
    }

    private static partial class Log
    {
        [LoggerMessage(7850, LogLevel.Warning, "Failed to unwrap the {Key}: {Reason}")]
        public static partial void Failed(ILogger logger, string key, string reason);

        [LoggerMessage(7851, LogLevel.Information, "Unwrapped the {Key} again")]
        public static partial void Recovered(ILogger logger, string key);

        [LoggerMessage(
            7852,
            LogLevel.Warning,
            "The root key is still a local key. Run 'bleepstore key protect' once every server has the key service"
        )]
        public static partial void NotProtected(ILogger logger);
    }
}
