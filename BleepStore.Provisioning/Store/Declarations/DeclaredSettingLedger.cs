using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Records which source has declared each bucket setting, and its value. That record is the only proof on which a plan removes a setting that
/// its source has dropped (ADR 114). Protections are never recorded.
/// </summary>
/// <remarks>A bucket's property holds its ID, and then a line "CONFIGURATION HASH SOURCE" for each setting and source.</remarks>
internal sealed class DeclaredSettingLedger(
    DeclarationScope scope,
    Dictionary<string, string> properties,
    DeclarationPlan plan
)
{
    private const string Prefix = "declaration.settings/";
    private const string ServerFile = "file";
    private const string ServerEnvironment = "environment";

    // A file whose path varies is a new source each time.
    private const int MaxSources = 10;

    private static readonly DeclaredDocument[] Removable = [.. DeclaredDocument.All.Where(kind => !kind.IsProtection)];

    private readonly HashSet<string> _keysInFile = new(
        DeclarationSource.KeysInFile(scope.Options).Select(key => string.Join('.', key.Split('.').Take(4))),
        StringComparer.OrdinalIgnoreCase
    );

    /// <summary>The names of the buckets that have a record.</summary>
    public IEnumerable<string> Buckets => properties.Keys;

    private string AppliedSource => scope.IsServerConfiguration ? ServerFile : HashOf(scope.AppliedName ?? "");

    public static async Task<DeclaredSettingLedger> ReadAsync(
        DeclarationScope scope,
        DeclarationPlan plan,
        CancellationToken cancellationToken
    )
    {
        var properties = await scope
            .Metadata.EnumeratePropertiesAsync(Prefix, after: null, cancellationToken)
            .ToDictionaryAsync(StringComparer.Ordinal, cancellationToken);
        return new DeclaredSettingLedger(scope, properties, plan);
    }

    /// <summary>Returns the configurations that this run removes, each with what remains of it: a policy's Deny statements, or null.</summary>
    public Dictionary<string, string?> FindDropped(DeclaredBucket declared, BucketRecord bucket)
    {
        var dropped = new Dictionary<string, string?>(StringComparer.Ordinal);
        var recorded = Read(bucket).ToLookup(entry => entry.Name, StringComparer.Ordinal);
        foreach (var kind in Removable.Where(kind => bucket.OwnerId == scope.RootId && !Declares(declared, kind)))
        {
            List<Entry> entries = [.. recorded[kind.Stored]];
            if (!entries.Exists(IsPruned) || entries.Exists(IsHeldElsewhere))
            {
                NoteKept(declared, bucket, kind, entries);
                continue;
            }

            var stored = bucket.Configurations[kind.Stored];
            var rest =
                kind.Stored == BucketAccess.PolicyName ? PolicyText.KeepDenials(stored, PolicyKind.Bucket) : null;
            if (rest is not null)
            {
                plan.Hints.Add(
                    $"The policy of bucket {bucket.Name} keeps its Deny statements. To remove them, declare 'policy: none'."
                );
            }

            if (rest != stored)
            {
                dropped[kind.Stored] = rest;
            }
        }

        return dropped;
    }

    /// <summary>Plans to record a bucket's settings.</summary>
    /// <param name="declared">The entry, which has no settings if the file lacks it.</param>
    /// <param name="applied">The settings of the entry that the plan applies.</param>
    /// <param name="bucket">The bucket as the plan leaves it, or null if it does not exist.</param>
    public void Plan(DeclaredBucket declared, BucketSettings applied, BucketRecord? bucket)
    {
        var lines = bucket is null ? [] : ListLines(declared, applied, bucket);
        var property = properties.GetValueOrDefault(declared.Name);
        if (Format(bucket, lines) == property)
        {
            return;
        }

        plan.Add(Phase.Records, change: null, async token =>
        {
            // A new bucket has no ID until the plan has created it.
            var stored = bucket is { BucketId: 0 }
                ? await scope.Metadata.FindBucketAsync(declared.Name, token)
                : bucket;
            var command = new UpdateProperty
            {
                Time = scope.Time.GetUtcNow(),
                Name = Prefix + declared.Name,
                Expected = property,
                Value = Format(stored, lines),
            };
            return await scope.Metadata.ExecuteAsync(command, token);
        });
    }

    private static string HashOf(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 16);

    private static string IdOf(BucketRecord bucket) => bucket.BucketId.ToString(CultureInfo.InvariantCulture);

    private static string? Format(BucketRecord? bucket, string[] lines) =>
        bucket is null || lines.Length == 0 ? null : string.Join('\n', lines.Prepend(IdOf(bucket)));

    // A setting that is skipped for an empty variable is still in the file.
    private static bool Declares(DeclaredBucket declared, DeclaredDocument kind) =>
        declared.Settings.Configurations.ContainsKey(kind.Stored)
        || declared.Skipped.Any(skipped => skipped.Key == kind.Setting);

    /// <summary>Returns the recorded settings whose values the bucket still has.</summary>
    private List<Entry> Read(BucketRecord bucket)
    {
        if (properties.GetValueOrDefault(bucket.Name)?.Split('\n') is not [var id, .. var lines] || id != IdOf(bucket))
        {
            return [];
        }

        return
        [
            .. lines
                .Select(line => line.Split(' '))
                .Where(parts => bucket.Configurations.TryGetValue(parts[0], out var text) && parts[1] == HashOf(text))
                .Select(parts => new Entry(parts[0], parts[2])),
        ];
    }

    private string[] ListLines(DeclaredBucket declared, BucketSettings applied, BucketRecord bucket)
    {
        var lines = new List<string>();
        var recorded = Read(bucket);
        foreach (var kind in Removable.Where(kind => bucket.Configurations.ContainsKey(kind.Stored)))
        {
            var entries = recorded.FindAll(entry => entry.Name == kind.Stored);
            if (applied.Configurations.GetValueOrDefault(kind.Stored) is not null)
            {
                var own = new Entry(kind.Stored, SourceOf(declared, kind));
                entries.RemoveAll(entry => entry != own && scope.IsStartup && IsServer(entry));
                entries = [.. entries.Union([own])];
            }
            else if (!Declares(declared, kind))
            {
                entries.RemoveAll(IsPruned);
            }

            var hash = HashOf(bucket.Configurations[kind.Stored]);
            var kept = entries.Where(IsServer).Concat(entries.Where(entry => !IsServer(entry)).TakeLast(MaxSources));
            lines.AddRange(kept.Select(entry => $"{entry.Name} {hash} {entry.Source}"));
        }

        return [.. lines];
    }

    private string SourceOf(DeclaredBucket declared, DeclaredDocument kind)
    {
        if (!scope.IsStartup)
        {
            return AppliedSource;
        }

        var isPublicRead = kind.Stored == BucketAccess.PolicyName && declared.PublicRead == true;
        var key = $"{declared.Entry}.{(isPublicRead ? "public_read" : kind.Setting)}";
        return _keysInFile.Contains(key) ? ServerFile : ServerEnvironment;
    }

    private static bool IsServer(Entry entry) => entry.Source is ServerFile or ServerEnvironment;

    // A server that starts without a file cannot know what the file still declares.
    private bool IsPruned(Entry entry) =>
        scope.Prunes switch
        {
            null => entry.Source == ServerEnvironment
                || (entry.Source == ServerFile && scope.Options.ConfigurationFile is not null),
            Pruning.Own => entry.Source == AppliedSource,
            Pruning.All => true,
            _ => false,
        };

    // As with identities, no applied file keeps what the server's configuration has dropped.
    private bool IsHeldElsewhere(Entry entry) => !IsPruned(entry) && (IsServer(entry) || !scope.IsServerConfiguration);

    private void NoteKept(DeclaredBucket declared, BucketRecord bucket, DeclaredDocument kind, List<Entry> entries)
    {
        var isPublicRead = kind.Stored == BucketAccess.PolicyName && BucketValues.HasPublicRead(bucket);
        if (isPublicRead && declared.PublicRead == false)
        {
            return;
        }

        var state = isPublicRead
            ? $"The bucket {bucket.Name} stays public, although the file does not have its public_read."
            : $"The {kind.Setting} setting of bucket {bucket.Name} stays in force, although the file does not have it.";
        if (scope.Prunes == Pruning.None && entries is [var only] && only.Source == AppliedSource)
        {
            plan.Notes.Add($"{state} To end it, apply this file with --prune-own.");
        }
        else if (isPublicRead && entries.Count == 0)
        {
            // Only a declaration writes this policy, but an earlier release or a restore has left no record of it.
            plan.Notes.Add($"{state} To end that, declare 'public_read: false'.");
        }
    }

    /// <summary>A setting with the source that has declared it.</summary>
    /// <param name="Source">The server's file, its environment, or a hash of the name of an applied file.</param>
    private sealed record Entry(string Name, string Source);
}
