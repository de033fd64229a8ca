using System.Globalization;
using System.Xml.Linq;
using BleepStore.Tests.S3.Fuzz;
using BleepStore.Tests.Support.Http;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>An entry of a version listing. A delete marker has no ETag, size or class.</summary>
internal sealed record ListedVersion(string Key, string Id, string? ETag, long Size, string? Class)
{
    public bool IsMarker => ETag is null;

    public static ListedVersion Of(string key, ModelVersion version) =>
        version.IsMarker
            ? new(key, version.Id, null, 0, null)
            : new(key, version.Id, version.ETag, version.Content.Length, version.Class);
}

/// <summary>Compares what a site serves through S3 with the model.</summary>
internal sealed class Comparison(World world, Site site)
{
    public const string Claim = "S3 matches the model";

    private const string Everyone = "http://acs.amazonaws.com/groups/global/AllUsers";

    // The server computes a default retention from its own reading of the clock.
    private static readonly TimeSpan RetentionTolerance = TimeSpan.FromMinutes(10);

    public static IEnumerable<XElement> Children(XElement parent, string name) =>
        parent.Elements().Where(child => child.Name.LocalName == name);

    public static string? Text(XElement parent, string name) => Children(parent, name).FirstOrDefault()?.Value;

    /// <summary>Describes how two lists differ, or returns null if they are equal.</summary>
    public static string? FindDifference<T>(string what, IReadOnlyList<T> expected, IReadOnlyList<T> actual) =>
        expected.SequenceEqual(actual)
            ? null
            : $"{what} differs, perhaps only in order.\nMissing:\n  {string.Join("\n  ", expected.Except(actual))}\nUnexpected:\n  {string.Join("\n  ", actual.Except(expected))}";

    public async Task CompareAllAsync(S3Model model)
    {
        var buckets = await world.Client.RequireAsync(site, new Call("GET", ""));
        BrokenClaimException.RequireNone(
            FindDifference("The bucket list", [.. model.Buckets.Keys], buckets.Elements("Name")),
            $"{Claim}: buckets"
        );
        foreach (var bucket in model.Buckets.Values)
        {
            await CompareSettingsAsync(bucket);
            BrokenClaimException.RequireNone(await FindUploadDifferenceAsync(bucket), $"{Claim}: uploads");
            await CompareObjectsAsync(bucket);
        }

        if (world.Has(Features.Quotas))
        {
            await CompareQuotasAsync(model);
        }
    }

    public async Task CompareObjectsAsync(ModelBucket bucket)
    {
        BrokenClaimException.RequireNone(await FindListingDifferenceAsync(bucket), $"{Claim}: versions");
        var current = await world.Client.RequireAsync(site, new Call("GET", bucket.Name, Query: "list-type=2"));
        var keys = bucket.Keys.Keys.Where(key => bucket.Current(key) is not null).ToList();
        BrokenClaimException.RequireNone(
            FindDifference($"The listing of {bucket.Name}", keys, current.Elements("Key")),
            $"{Claim}: objects"
        );
        foreach (var (key, version) in bucket.Versions.Where(entry => !entry.Version.IsMarker).ToList())
        {
            await CompareVersionAsync(bucket, key, version);
        }
    }

    /// <summary>Lists all versions, in pages whose size changes with the bucket's content.</summary>
    public async Task<List<ListedVersion>> ListAsync(ModelBucket bucket)
    {
        List<ListedVersion> listed = [];
        var pageSize = 3 + (bucket.Versions.Count() % 11);
        for (var markers = ""; ; )
        {
            var page = (
                await world.Client.RequireAsync(
                    site,
                    new Call("GET", bucket.Name, Query: $"versions&max-keys={pageSize}{markers}")
                )
            ).Xml;
            listed.AddRange(
                page.Elements()
                    .Where(entry => entry.Name.LocalName is "Version" or "DeleteMarker")
                    .Select(entry => new ListedVersion(
                        Text(entry, "Key")!,
                        Text(entry, "VersionId")!,
                        Text(entry, "ETag")?.Trim('"'),
                        long.Parse(Text(entry, "Size") ?? "0", CultureInfo.InvariantCulture),
                        Text(entry, "StorageClass")
                    ))
            );
            if (Text(page, "IsTruncated") != "true")
            {
                return listed;
            }

            markers =
                $"&key-marker={Uri.EscapeDataString(Text(page, "NextKeyMarker")!)}&version-id-marker={Text(page, "NextVersionIdMarker")}";
        }
    }

    /// <summary>Also enters the IDs of the versions that no response has named, such as those of a lifecycle rule or a rewind.</summary>
    public async Task<string?> FindListingDifferenceAsync(ModelBucket bucket)
    {
        var listed = await ListAsync(bucket);
        var expected = bucket.Versions.ToList();
        foreach (
            var ((key, version), entry) in expected
                .Zip(listed)
                .Where(pair => pair.First.Version.IsUntold && expected.Count == listed.Count)
        )
        {
            if (entry == ListedVersion.Of(key, version) with { Id = entry.Id } && bucket.Version(key, entry.Id) is null)
            {
                bucket.Replace(key, version, version with { Id = entry.Id });
            }
        }

        return FindDifference(
            $"The version listing of {bucket.Name} at {site.Name}",
            [.. bucket.Versions.Select(entry => ListedVersion.Of(entry.Key, entry.Version))],
            listed
        );
    }

    public async Task<string?> FindUploadDifferenceAsync(ModelBucket bucket)
    {
        List<string> actual = [];
        var listing = await world.Client.RequireAsync(site, new Call("GET", bucket.Name, Query: "uploads"));
        foreach (var entry in Children(listing.Xml, "Upload"))
        {
            var upload = new ModelUpload(Text(entry, "UploadId")!, Text(entry, "Key")!, "");
            var parts = await world.Client.SendAsync(
                site,
                new Call("GET", bucket.Name, upload.Key, UploadRequests.QueryOf(upload))
            );
            var described = Children(parts.Xml, "Part")
                .Select(part => $"{Text(part, "PartNumber")}:{Text(part, "Size")}:{Text(part, "ETag")!.Trim('"')}");
            actual.Add($"{upload.Key} {upload.Id} {Text(entry, "StorageClass")} {string.Join(' ', described)}");
        }

        var expected = bucket.Uploads.Values.Select(upload =>
            $"{upload.Key} {upload.Id} {upload.Result.Class} {string.Join(' ', upload.Parts.Select(part => $"{part.Key}:{part.Value.Length}:{upload.ETags[part.Key]}"))}"
        );
        return FindDifference<string>(
            $"The upload listing of {bucket.Name}",
            [.. expected.Order(StringComparer.Ordinal)],
            [.. actual.Order(StringComparer.Ordinal)]
        );
    }

    /// <summary>Makes an archived version readable.</summary>
    public async Task RestoreAsync(ModelBucket bucket, string key, ModelVersion version)
    {
        var call = new Call("POST", bucket.Name, key, $"restore&versionId={version.Id}").WithBody(
            "<RestoreRequest><Days>1</Days></RestoreRequest>"
        );
        await world.Client.RequireAsync(site, call);
        bucket.Replace(key, version, version with { RestoredUntil = LifecycleModel.MidnightAfter(world.Now, 1) });
    }

    public async Task CompareVersionAsync(ModelBucket bucket, string key, ModelVersion version)
    {
        var query = $"versionId={version.Id}";
        var call = new Call("GET", bucket.Name, key, query) { UsesTier = version.Class != ModelVersion.Standard }
            .With(Versions.KeyHeaders(version))
            .With("x-amz-checksum-mode", "ENABLED");
        var response = await world.Client.SendAsync(site, call);
        if (version.Class == ModelVersion.Archive && version.RestoredUntil <= world.Now)
        {
            BrokenClaimException.Require(
                response is { Status: 403, ErrorCode: "InvalidObjectState" },
                "an archived version needs a restore",
                $"{call}: {response.Status}"
            );
            await RestoreAsync(bucket, key, version);
            response = await world.Client.SendAsync(site, call);
        }

        if (world.Excuses?.Invoke(call, response.Status) == true)
        {
            return;
        }

        var where = $"{site.Name}: {call}";
        BrokenClaimException.Require(
            response.Status == 200,
            $"{Claim}: GET does not return {response.Status}",
            $"{where}: {(response.Status == 200 ? "" : response.Text)}"
        );
        BrokenClaimException.Require(
            response.Body.AsSpan().SequenceEqual(version.Content),
            $"{Claim}: bytes",
            $"{where}: {response.Body.Length} of {version.Content.Length} bytes"
        );
        foreach (var (name, value) in ListHeaders(version, response))
        {
            BrokenClaimException.RequireNone(
                FuzzWorld.Compare(where, value, response.Header(name)),
                $"{Claim}: {name}"
            );
        }

        // Reading these after every event would double the requests.
        if (!site.Inspected.Add(version))
        {
            return;
        }

        if (version.Tags.Count > 0)
        {
            var tags = await world.Client.RequireAsync(site, new Call("GET", bucket.Name, key, "tagging&" + query));
            var actual = tags.Elements("Key")
                .Zip(tags.Elements("Value"), KeyValuePair.Create)
                .OrderBy(tag => tag.Key, StringComparer.Ordinal);
            BrokenClaimException.RequireNone(
                FuzzWorld.Compare(where, Versions.FormatTags(version.Tags), Versions.FormatTags(actual)),
                $"{Claim}: tags"
            );
        }

        if (world.Has(Features.Acls))
        {
            var acl = await world.Client.RequireAsync(site, new Call("GET", bucket.Name, key, "acl&" + query));
            BrokenClaimException.Require(
                acl.Text.Contains(Everyone, StringComparison.Ordinal) == version.IsPublic,
                $"{Claim}: ACL",
                $"{where}: {acl.Text}"
            );
        }
    }

    private static IEnumerable<(string Name, string? Value)> ListHeaders(ModelVersion version, RawResponse response)
    {
        const string untilHeader = "x-amz-object-lock-retain-until-date";
        const string holdHeader = "x-amz-object-lock-legal-hold";
        foreach (var name in Versions.ContentHeaders.Keys)
        {
            yield return (name, version.Headers.GetValueOrDefault(name));
        }

        yield return ("content-type", version.ContentType);
        yield return ("etag", $"\"{version.ETag}\"");
        yield return ("x-amz-meta-colour", version.Colour);
        yield return ("x-amz-tagging-count", version.Tags.Count == 0 ? null : $"{version.Tags.Count}");
        yield return ("x-amz-storage-class", version.Class == ModelVersion.Standard ? null : version.Class);
        yield return ("x-amz-server-side-encryption", Versions.AlgorithmOf(version.Encryption));
        yield return (
            "x-amz-server-side-encryption-customer-algorithm",
            version.Encryption == ModelEncryption.Customer ? "AES256" : null
        );
        yield return ("x-amz-object-lock-mode", version.Retention?.Mode);
        if (version.Checksum is not null)
        {
            yield return ("x-amz-checksum-sha256", version.Checksum);
        }

        if (version.HasLegalHold != (response.Header(holdHeader) == "ON"))
        {
            yield return (holdHeader, version.HasLegalHold ? "ON" : "OFF");
        }

        if (
            version.Retention is { Until: var until }
            && (DateTimeOffset.Parse(response.Header(untilHeader)!, CultureInfo.InvariantCulture) - until).Duration()
                > RetentionTolerance
        )
        {
            yield return (untilHeader, Versions.Format(until));
        }
    }

    private async Task CompareSettingsAsync(ModelBucket bucket)
    {
        var versioning = await world.Client.RequireAsync(site, new Call("GET", bucket.Name, Query: "versioning"));
        BrokenClaimException.RequireNone(
            FuzzWorld.Compare(bucket.Name, bucket.Versioning, versioning.Element("Status") ?? ""),
            $"{Claim}: versioning"
        );
        foreach (var subresource in BucketRequests.Subresources)
        {
            var response = await world.Client.SendAsync(site, new Call("GET", bucket.Name, Query: subresource));
            var setting = bucket.Settings.GetValueOrDefault(subresource);
            var matches = setting is null
                ? response.Status == 404
                    || (subresource == "notification" && !response.Xml.HasElements)
                    || (subresource == "encryption" && site.Settings.EncryptsByDefault)
                : response.Status == 200
                    && setting.Values.All(value => response.Text.Contains(value, StringComparison.Ordinal));
            BrokenClaimException.Require(
                matches,
                $"{Claim}: {subresource}",
                $"{site.Name}: {bucket.Name} should have '{setting?.Document}': {response.Status} {response.Text}"
            );
        }
    }

    private async Task CompareQuotasAsync(S3Model model)
    {
        var listing = (await site.RunAsync("bucket", "quota", "list", "--json")).Json;
        var actual = listing["buckets"]!
            .AsArray()
            .Select(entry =>
                $"{entry!["bucket"]}: {entry["usage"]!["bytes"]} of {entry["max_bytes"]} bytes, {entry["usage"]!["objects"]} of {entry["max_objects"]} objects"
            );
        var expected = model.Buckets.Values.Select(bucket =>
            $"{bucket.Name}: {bucket.UsedBytes} of {bucket.Quota?.MaxBytes} bytes, {bucket.UsedObjects} of {bucket.Quota?.MaxObjects} objects"
        );
        BrokenClaimException.RequireNone(
            FindDifference<string>("The usage", [.. expected], [.. actual]),
            $"{Claim}: quotas"
        );
    }
}
