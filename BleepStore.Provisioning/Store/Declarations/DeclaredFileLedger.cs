using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Remembers which applied files declare each entry, so that a plan can name them and prune only its own. An entry without a record, as in a
/// restored store, belongs to no file, so only a full prune removes it.
/// </summary>
/// <remarks>An entry's property is named by a hash of its subject, which can be long, and holds one file per line.</remarks>
/// <param name="own">The name of the file that is being applied. Null for the server's configuration, which the entries' origin shows.</param>
internal sealed class DeclaredFileLedger(IMetadataStore metadata, TimeProvider time, string? own)
{
    private const string Prefix = "declaration.file/";
    private const string BucketPrefix = "bucket/";
    private const int MaxFiles = 10;

    private Dictionary<string, string> _rows = [];

    public async Task ReadAsync(CancellationToken cancellationToken) =>
        _rows = await metadata
            .EnumeratePropertiesAsync(Prefix, after: null, cancellationToken)
            .ToDictionaryAsync(StringComparer.Ordinal, cancellationToken);

    /// <summary>Returns the files that declared a subject when they were last applied.</summary>
    public string[] Find(string subject) => FilesOf(RowOf(subject));

    public string[] FindOthers(string subject) => [.. Find(subject).Where(file => file != own)];

    public bool HasDeclared(string subject) => Array.Exists(Find(subject), file => file == own);

    /// <summary>Plans to record what the file declares. The plan must already have all changes.</summary>
    public void Plan(IEnumerable<string> subjects, Pruning pruning, DeclarationPlan plan)
    {
        HashSet<string> declared = [.. subjects.Select(RowOf)];
        HashSet<string> created =
        [
            .. plan
                .Changes.Where(change => change.Action == DeclaredChange.Create)
                .Select(change => RowOf(change.Subject)),
        ];
        foreach (var row in declared.Union(_rows.Keys, StringComparer.Ordinal))
        {
            // The record of a new entry describes one that was deleted through an API.
            var files = created.Contains(row) ? [] : FilesOf(row);
            files = declared.Contains(row) ? WithOwn(files) : WithoutOwn(row, files, pruning);
            var value = files.Length == 0 ? null : string.Join('\n', files);
            var expected = _rows.GetValueOrDefault(row);
            if (value != expected)
            {
                plan.Add(Phase.Records, change: null, token => RecordAsync(row, expected, value, token));
            }
        }
    }

    private static string RowOf(string subject)
    {
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(subject.ToUpperInvariant())), 0, 16);
        return Subjects.IsBucket(subject) ? BucketPrefix + hash : hash;
    }

    private string[] FilesOf(string row) => _rows.GetValueOrDefault(row)?.Split('\n') ?? [];

    private string[] WithOwn(string[] files) =>
        own is null || files.Contains(own, StringComparer.Ordinal) ? files : [.. files.TakeLast(MaxFiles - 1), own];

    // An entry that stays in force keeps its last file, whose plans go on reporting it. No prune removes a bucket.
    private string[] WithoutOwn(string row, string[] files, Pruning pruning)
    {
        var isPruned = pruning != Pruning.None && !row.StartsWith(BucketPrefix, StringComparison.Ordinal);
        if (isPruned && pruning == Pruning.All)
        {
            return [];
        }

        return isPruned || files.Length > 1 ? [.. files.Where(file => file != own)] : files;
    }

    private async Task<bool> RecordAsync(
        string row,
        string? expected,
        string? value,
        CancellationToken cancellationToken
    ) =>
        await metadata.ExecuteAsync(
            new UpdateProperty
            {
                Time = time.GetUtcNow(),
                Name = Prefix + row,
                Expected = expected,
                Value = value,
            },
            cancellationToken
        );
}
