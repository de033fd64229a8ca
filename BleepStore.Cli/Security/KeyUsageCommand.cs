using System.CommandLine;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Security;

/// <summary>The <c>key usage</c> command. The server counts the objects that need each key, and the command adds the snapshots.</summary>
internal sealed class KeyUsageCommand(CommandBuilder cli)
{
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };
    private readonly Option<string[]> _backups = new("--backup")
    {
        Description =
            "A backup folder or s3://BUCKET/PREFIX to search; may be repeated (default: the configured targets)",
        HelpName = "TARGET",
    };

    public Command Create() =>
        cli.CreateConnected(
            "usage",
            "Show whether objects or backups still need each root key and SSE-KMS key. Exits 1 if objects lack their key.",
            [_backups, _json],
            cli.AdminUrl,
            RunAsync
        );

    private static IEnumerable<string> Describe(UsageResult result)
    {
        var needs = result
            .KmsKeys.Where(use => use.Versions > 0)
            .Select(use =>
                (Key: $"KMS key {use.Id}", By: $"{Plural.Count(use.Versions, "object version")}, such as {use.Example}")
            )
            .Prepend((Key: $"root key {result.RootKey}", By: "the store"))
            .Concat(
                result.Backups.Select(use =>
                    (use.Key, By: $"{Plural.Count(use.Snapshots.Length, "snapshot")} in {use.Target}")
                )
            )
            .ToLookup(need => need.Key, need => need.By, StringComparer.Ordinal);
        string[] lines =
        [
            .. needs.Select(key => $"{key.Key}: needed by {string.Join("; ", key)}"),
            .. result
                .KmsKeys.Select(use => $"KMS key {use.Id}")
                .Where(key => !needs.Contains(key))
                .Select(key => $"{key}: not needed"),
            .. result.KmsKeys.Select(use => use.FindProblem()).OfType<string>(),
            result.Searched.Length == 0
                ? "No backups were searched. Name them with --backup."
                : $"Searched backups: {string.Join(", ", result.Searched)}",
        ];
        return lines.Select(LogText.EscapeControls);
    }

    private async Task<int> RunAsync(ParseResult parsed, ServerTarget server, CancellationToken cancellationToken)
    {
        using var client = await server.ConnectAsync(cancellationToken);
        client.DisableTimeout();
        var (store, _) = await client.CallAsync(RootKeyRoutes.GetKeyUsage.Call(), cancellationToken);
        var named = parsed.GetValue(_backups) ?? [];
        string[] targets = named.Length > 0 ? named : [.. server.Options.Backup.All.Select(entry => entry.Target!)];
        var backups = new List<SnapshotUse>();
        foreach (var name in targets)
        {
            try
            {
                backups.AddRange(await SearchAsync(name, server.Options, cancellationToken));
            }
            catch (Exception e)
                when (e is BackupTargetException or BackupCorruptException or IOException or InvalidDataException)
            {
                await cli.Errors.WriteLineAsync(
                    $"bleepstore: Failed to search the backups in {name}, which may need any key. {e.Message}",
                    CancellationToken.None
                );
                return ExitCodes.Failure;
            }
        }

        var result = new UsageResult(store.RootKey, store.KmsKeys, targets, [.. backups]);
        await cli.PrintAsync(
            parsed.GetValue(_json)
                ? JsonSerializer.Serialize(result, CommandJson.Output.GetTypeInfo<UsageResult>())
                : string.Join(Environment.NewLine, Describe(result))
        );
        return Array.Exists(store.KmsKeys, use => use.Unreadable > 0) ? ExitCodes.Failure : ExitCodes.Success;
    }

    private async Task<List<SnapshotUse>> SearchAsync(
        string name,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var settings = BackupTargets.SettingsOf(name, options.Backup);
        await using var target = BackupTargets.Open(
            name,
            () => S3Access.Read(settings, cli.Environment),
            settings.Password
        );
        var repository = new BackupRepository(target);

        // A mistyped or unmounted target would otherwise look as if no backup needed the keys.
        if ((await repository.ListSnapshotsAsync(cancellationToken)).IsEmpty)
        {
            throw new BackupTargetException("It has no snapshots.");
        }

        var configured = new KmsKeyRing(options.Encryption.KmsKeys);
        var found = new List<(string Key, string Snapshot)>();
        var chunks = new Dictionary<MetadataChunk, string[]>();
        await foreach (var (manifest, _, rootId) in BackupKeys.ListAsync(repository, cancellationToken))
        {
            foreach (var chunk in manifest.Metadata.Where(chunk => !chunks.ContainsKey(chunk)))
            {
                var needs = new KeyNeeds();
                var rows = await repository.FindChunkAsync(chunk, cancellationToken)
                    ?? throw new BackupCorruptException(chunk.File);
                rows.ForEach(needs.Observe);
                var ids = needs.KmsKeyIds.Where(id => id != needs.Alias || configured.Find(id) is not null);
                chunks[chunk] = [.. ids.Select(id => $"KMS key {id}")];
            }

            string[] root = rootId is null ? [] : [$"root key {rootId}"];
            found.AddRange(
                root.Union(manifest.Metadata.SelectMany(chunk => chunks[chunk]), StringComparer.Ordinal)
                    .Select(key => (key, manifest.Name))
            );
        }

        return
        [
            .. found
                .GroupBy(use => use.Key, use => use.Snapshot, StringComparer.Ordinal)
                .Select(key => new SnapshotUse(key.Key, target.Name, [.. key])),
        ];
    }

    /// <summary>The JSON output of the command.</summary>
    /// <param name="Searched">The backup targets.</param>
    internal sealed record UsageResult(string RootKey, KmsKeyUse[] KmsKeys, string[] Searched, SnapshotUse[] Backups);

    /// <summary>The snapshots of one target that need a key.</summary>
    internal sealed record SnapshotUse(string Key, string Target, string[] Snapshots);
}
