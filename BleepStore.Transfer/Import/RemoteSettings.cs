using System.Net;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Policies.Minio;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>The settings of a bucket on any S3 server, translated to the forms that BleepStore accepts.</summary>
/// <param name="server">Describes the target server.</param>
internal sealed class RemoteSettings(SettingsResponse server)
{
    /// <summary>The configurations that an import reports instead of copying.</summary>
    public static readonly (string Subresource, string Title)[] Unsupported =
    [
        ("replication", "replication"),
        ("inventory", "inventory"),
        ("analytics", "analytics"),
        ("metrics", "request metrics"),
        ("intelligent-tiering", "Intelligent-Tiering"),
    ];

    private static readonly JsonSerializerOptions PolicyFormat = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>
    /// The content of each setting, by setting name. A null value means that the bucket does not have the setting. A setting that could not
    /// be read has no entry.
    /// </summary>
    public Dictionary<string, string?> Documents { get; } = new(StringComparer.Ordinal);

    /// <summary>The settings, or parts of settings, that cannot be preserved.</summary>
    public List<(string Title, string Reason)> Losses { get; } = [];

    /// <summary>Notes on the settings that were rewritten in an equivalent form.</summary>
    public List<(string Title, string Change)> Translations { get; } = [];

    /// <summary>The settings that the server may have, but did not reveal.</summary>
    public List<(string Title, string Reason)> Unchecked { get; } = [];

    /// <inheritdoc cref="RemoteBucket.Access"/>
    public DescribedBucket? Access { get; private set; }

    /// <summary>Whether the import failed to read one of the settings that can restrict public access.</summary>
    public bool IsRestricted =>
        new[] { ImportedSetting.Block, ImportedSetting.Ownership, ImportedSetting.Policy }.Any(name =>
            !Documents.ContainsKey(name)
        );

    /// <summary>True if the bucket has Object Lock enabled, or if its Object Lock setting could not be read.</summary>
    public bool MayHaveLocks =>
        !Documents.TryGetValue(ImportedSetting.Lock, out var document)
        || document?.Contains("Enabled", StringComparison.Ordinal) == true;

    /// <summary>Reads all settings.</summary>
    /// <param name="targetName">The target bucket's name. It replaces the source bucket's name in the translated documents.</param>
    /// <param name="server">Describes the target server.</param>
    public static async Task<RemoteSettings> ReadAsync(
        RemoteBucket bucket,
        string targetName,
        SettingsResponse server,
        CancellationToken cancellationToken
    )
    {
        var settings = new RemoteSettings(server);
        if (bucket.Endpoint.IsBleepStore)
        {
            await settings.ReadAccessAsync(bucket, cancellationToken);
        }

        // Read the ACL first, because some other settings are translated differently for MinIO. The ACL identifies MinIO even if a proxy
        // hides the Server header.
        var ordered = ImportedSetting
            .All.Where(setting => setting.Name != ImportedSetting.Quota)
            .OrderBy(setting => setting.Name != ImportedSetting.Acl);
        foreach (var setting in ordered)
        {
            await settings.TryAsync(
                setting.Title,
                async () =>
                    settings.Documents[setting.Name] = await settings.ReadAsync(
                        bucket,
                        setting,
                        targetName,
                        cancellationToken
                    ),
                cancellationToken
            );
        }

        foreach (var (subresource, title) in Unsupported)
        {
            await settings.TryAsync(
                title,
                async () =>
                {
                    if (
                        await bucket.FindSettingAsync(subresource, cancellationToken) is { } text
                        && S3Documents.Parse(text).Elements().Any(element => element.HasElements)
                    )
                    {
                        settings.Losses.Add(
                            (
                                title,
                                subresource == "replication"
                                    ? "Rules are not imported."
                                    : "This server does not support the setting."
                            )
                        );
                    }
                },
                cancellationToken
            );
        }

        if (bucket.IsMinio && settings.Access is null)
        {
            await settings.ReadMinioQuotaAsync(bucket, cancellationToken);
        }

        bucket.HasAcls &=
            settings
                .Documents.GetValueOrDefault(ImportedSetting.Ownership)
                ?.Contains("BucketOwnerEnforced", StringComparison.Ordinal) != true;
        return settings;
    }

    /// <summary>Returns the settings that decide what is public, as those of a bucket with the target's name.</summary>
    public AccessScope ToScope(string name)
    {
        var bucket = ImportedAcl.CreateBucket(name);
        foreach (var setting in DescribedBucket.Deciding.Select(ImportedSetting.Get))
        {
            bucket = WithSetting(bucket, setting, Documents.GetValueOrDefault(setting.Name));
        }

        return new AccessScope(bucket, Access?.IgnoresPublicAcls == true);
    }

    private static BucketRecord WithSetting(BucketRecord bucket, ImportedSetting setting, string? document)
    {
        try
        {
            var changed = document is null ? bucket : setting.Write(bucket, setting.Normalize(document));
            _ = BucketAccess.ForBucket(changed);
            return changed;
        }
        catch (Exception e) when (e is S3Exception or PolicyException)
        {
            // The target rejects such a setting too, which the run reports.
            return bucket;
        }
    }

    // Only MinIO's admin API reports a quota. Import credentials often lack access to that API, so an error does not fail the import.
    // The quota is reported as "not checked" instead.
    private async Task ReadMinioQuotaAsync(RemoteBucket bucket, CancellationToken cancellationToken)
    {
        try
        {
            var call = new S3Call(HttpMethod.Get, bucket.Name, null, ("bucket", bucket.Name))
            {
                Path = "/minio/admin/v3/get-bucket-quota",
            };
            var text = await bucket.Endpoint.Line.RunWhileThrottledAsync(
                () => bucket.Endpoint.ReadAsync(call, cancellationToken),
                cancellationToken
            );
            var quota = JsonNode.Parse(text) as JsonObject;
            Documents[ImportedSetting.Quota] = new[] { quota?["size"], quota?["quota"] }
                .Select(value => value?.ToJsonString())
                .FirstOrDefault(bytes => bytes is not (null or "0"));
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            if (e is not S3CallException { Status: HttpStatusCode.NotFound })
            {
                Unchecked.Add(("quota", "MinIO reports a quota only to credentials with admin:GetBucketQuota."));
            }
        }
    }

    private async Task ReadAccessAsync(RemoteBucket bucket, CancellationToken cancellationToken)
    {
        try
        {
            Access = (
                await new TargetBucket(bucket.Endpoint, bucket.Name).DescribeServerAsync(cancellationToken)
            ).Access;
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // Import credentials are often not the root key.
        }

        bucket.Access = Access;
        if (Access is null)
        {
            Unchecked.Add(
                (
                    "quota, compression and KMS contexts",
                    "BleepStore reports them only to its root key, and only since release 0.9."
                )
            );
            return;
        }

        var quota = Access.Settings.TryGetValue(ImportedSetting.Quota, out var text) ? JsonNode.Parse(text) : null;
        Documents[ImportedSetting.Quota] = quota is null ? null : $"{quota["max_bytes"]} {quota["max_objects"]}";
    }

    // Only a response header has this part of the lifecycle configuration.
    private static async Task<bool> MovesSmallObjectsAsync(RemoteBucket bucket, CancellationToken cancellationToken)
    {
        var call = new S3Call(HttpMethod.Get, bucket.Name, null, (ImportedSetting.Lifecycle, ""));
        using var response = await bucket.Endpoint.Line.RunAsync(
            () => bucket.Endpoint.SendAsync(call, cancellationToken),
            cancellationToken
        );
        return new RemoteHeaders(response)[LifecycleConfiguration.MinimumSizeHeader]
            == ImportedSetting.VariableMinimumSize;
    }

    // MinIO returns the actions, resources and condition values of a policy in a different order each time.
    private static JsonNode? Sort(JsonNode? node) =>
        node switch
        {
            JsonObject members => new JsonObject(
                members.Select(member => KeyValuePair.Create(member.Key, Sort(member.Value)))
            ),
            JsonArray items => new JsonArray([
                .. items
                    .Select(Sort)
                    .OrderBy(item => item is JsonValue ? item.ToJsonString() : "", StringComparer.Ordinal),
            ]),
            _ => node?.DeepClone(),
        };

    private async Task TryAsync(string title, Func<Task> read, CancellationToken cancellationToken)
    {
        try
        {
            await read();
        }
        catch (Exception e) when (e is PolicyException || RemoteFailures.IsFailure(e, cancellationToken))
        {
            Losses.Add(
                (
                    title,
                    $"The setting could not be read. {(e is PolicyException invalid ? invalid.Explanation : RemoteFailures.Describe(e))}"
                )
            );
        }
    }

    private async Task<string?> ReadAsync(
        RemoteBucket bucket,
        ImportedSetting setting,
        string targetName,
        CancellationToken cancellationToken
    )
    {
        if (setting.Name == ImportedSetting.Acl)
        {
            return await bucket.FindAclAsync(cancellationToken) is { } acl ? ImportedAcl.Format(acl, "") : null;
        }

        if (await bucket.FindSettingAsync(setting.Subresource, cancellationToken) is not { } text)
        {
            return null;
        }

        if (setting.Name == ImportedSetting.Policy)
        {
            return TranslatePolicy(text, bucket, targetName);
        }

        var document = S3Documents.Parse(text);
        switch (setting.Name)
        {
            case ImportedSetting.Lifecycle:
                LifecycleTranslation.Apply(
                    document,
                    server.IsMinioMode,
                    loss => Losses.Add((setting.Title, loss)),
                    change => Translations.Add((setting.Title, change)),
                    server.TierClasses,
                    server.ClassesByTier
                );
                var mayHaveMinimum = document.HasElements && !bucket.IsMinio;
                if (mayHaveMinimum && await MovesSmallObjectsAsync(bucket, cancellationToken))
                {
                    document.Add(S3Documents.Parse(ImportedSetting.SmallTransitions));
                }

                break;
            case ImportedSetting.Versioning
                when document.Element("ExcludedPrefixes") is not null || document.Text("ExcludeFolders") == "true":
                Losses.Add((setting.Title, "This server cannot exclude prefixes or folders from versioning."));
                break;
            case ImportedSetting.Versioning when document.Text("MfaDelete") == "Enabled":
                Losses.Add((setting.Title, "This server does not support MFA delete."));
                break;
            case ImportedSetting.Logging
                when document.Element("LoggingEnabled")?.Element("TargetBucket") is { } target
                    && target.Value == bucket.Name:
                target.Value = targetName;
                break;
            case ImportedSetting.Ownership when string.IsNullOrWhiteSpace(document.Value):
                // SeaweedFS returns an empty rule if the setting is unset.
                return null;
            case "tagging":
                var system = document
                    .Descendants("Tag")
                    .Where(tag => tag.Text("Key")?.StartsWith("aws:", StringComparison.OrdinalIgnoreCase) == true)
                    .ToList();
                Losses.AddRange(
                    system.Select(tag => (setting.Title, $"The system tag {tag.Text("Key")} cannot be set."))
                );
                system.Remove();
                return document.Descendants("Tag").Any() ? S3Documents.Format(document) : null;
        }

        return document.HasElements ? S3Documents.Format(document) : null;
    }

    private string TranslatePolicy(string text, RemoteBucket bucket, string targetName)
    {
        if (bucket.IsMinio)
        {
            var translation = MinioPolicyTranslator.TranslateBucketPolicy(
                Sort(JsonNode.Parse(text))?.ToJsonString(PolicyFormat) ?? text,
                bucket.Name
            );
            Translations.AddRange(translation.Changes.Select(change => ("policy", change)));
            Losses.AddRange(translation.Losses.Select(loss => ("policy", loss)));
            text = translation.Document;
        }

        return CopiedPolicies.Rename(text, bucket.Name, targetName);
    }
}
