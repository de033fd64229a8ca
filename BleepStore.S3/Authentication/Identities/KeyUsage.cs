using System.Collections.Concurrent;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>What is known about the use of an access key. Both values are null if its use is not tracked.</summary>
/// <param name="UnusedSince">If no use is known, the time since which one would have been recorded.</param>
internal sealed record KeyActivity(DateTimeOffset? LastUsed = null, DateTimeOffset? UnusedSince = null);

/// <summary>
/// Tracks when each access key was last used, to within an hour (ADR 127). Requests only note the time in memory, and
/// <see cref="SaveAsync"/> stores it in store properties. Thread-safe, but saves must not overlap.
/// </summary>
internal sealed class KeyUsage(IMetadataStore metadata, TimeProvider time)
{
    private const string Prefix = "key-use/";
    private const string SinceProperty = "key-use-since";
    private const int PageSize = 1000;

    private static readonly TimeSpan Precision = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, DateTimeOffset> _unsaved = new(StringComparer.Ordinal);
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();

    public bool HasUnsaved => !_unsaved.IsEmpty;

    public void Record(string accessKey, DateTimeOffset now) => _unsaved[accessKey] = now;

    public async Task<KeyActivity> FindAsync(CredentialRecord key, CancellationToken cancellationToken)
    {
        if (key.IsStoreRoot)
        {
            return new KeyActivity();
        }

        DateTimeOffset?[] uses =
        [
            _unsaved.TryGetValue(key.AccessKey, out var recent) ? recent : null,
            Parse(await metadata.FindPropertyAsync(Prefix + key.AccessKey, cancellationToken)),
        ];

        // An earlier use was that of a deleted key with the same ID.
        if (uses.Max() is { } last && last >= key.CreatedAt)
        {
            return new KeyActivity(last);
        }

        return await FindStartAsync(cancellationToken) is { } start
            ? new KeyActivity(UnusedSince: start > key.CreatedAt ? start : key.CreatedAt)
            : new KeyActivity();
    }

    /// <summary>Stores the uses that are at least an hour later than the stored ones, and the time at which tracking began.</summary>
    public async Task SaveAsync(CancellationToken cancellationToken)
    {
        foreach (var use in _unsaved)
        {
            var stored = await metadata.FindPropertyAsync(Prefix + use.Key, cancellationToken);
            var key = await metadata.FindCredentialAsync(use.Key, cancellationToken);
            var isCurrent = key is null || (Parse(stored) >= key.CreatedAt && use.Value - Parse(stored) < Precision);
            if (isCurrent || await UpdateAsync(Prefix + use.Key, stored, use.Value, cancellationToken))
            {
                _unsaved.TryRemove(use);
            }
        }

        await SaveStartAsync(cancellationToken);
    }

    /// <summary>Removes the times of keys that were deleted.</summary>
    public async Task RemoveDeletedAsync(CancellationToken cancellationToken)
    {
        string? after = null;
        while (await metadata.ListPropertiesAsync(Prefix, after, PageSize, cancellationToken) is [.., var last] page)
        {
            foreach (var (accessKey, stored) in page)
            {
                if (await metadata.FindCredentialAsync(accessKey, cancellationToken) is null)
                {
                    await UpdateAsync(Prefix + accessKey, stored, value: null, cancellationToken);
                }
            }

            after = last.Key;
        }
    }

    private static DateTimeOffset? Parse(string? text) =>
        text is null ? null : DateTimeOffset.ParseExact(text, "O", CultureInfo.InvariantCulture);

    private async Task<bool> HasOldServerAsync(CancellationToken cancellationToken) =>
        await ServerFeatures.FindOldServerAsync(metadata, ServerFeatures.SafeDefaults, cancellationToken) is not null;

    private async Task<DateTimeOffset?> FindStartAsync(CancellationToken cancellationToken)
    {
        if (await HasOldServerAsync(cancellationToken))
        {
            return null;
        }

        var stored = Parse(await metadata.FindPropertyAsync(SinceProperty, cancellationToken));
        return stored ?? (metadata.IsShared ? null : _startedAt);
    }

    // An older server records nothing, so tracking begins again once it is gone. A store with only the root key has nothing to track.
    private async Task SaveStartAsync(CancellationToken cancellationToken)
    {
        var stored = await metadata.FindPropertyAsync(SinceProperty, cancellationToken);
        var isTracked = !await HasOldServerAsync(cancellationToken);
        if (stored is not null && !isTracked)
        {
            await UpdateAsync(SinceProperty, stored, value: null, cancellationToken);
        }

        if (stored is not null || !isTracked)
        {
            return;
        }

        var keys = await metadata.ListCredentialsAsync(after: null, limit: 2, cancellationToken);
        if (keys.Length > 1)
        {
            var since = metadata.IsShared ? time.GetUtcNow() : _startedAt;
            await UpdateAsync(SinceProperty, expected: null, since, cancellationToken);
        }
    }

    private ValueTask<bool> UpdateAsync(
        string name,
        string? expected,
        DateTimeOffset? value,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new UpdateProperty
            {
                Time = time.GetUtcNow(),
                Name = name,
                Expected = expected,
                Value = value?.ToString("O", CultureInfo.InvariantCulture),
            },
            cancellationToken
        );
}
