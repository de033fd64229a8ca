using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Commands;
using BleepStore.Tests.Transfer.Replication;
using static BleepStore.Tests.Faults.Replication.PromiseSource;

namespace BleepStore.Tests.Faults.Replication;

/// <summary>
/// Applies random operations in rounds, half of them to a paused queue. After each round, it reads every key on both sites with a plain S3
/// client and compares that with the status. Each round includes the next operation of a shuffled deck, so a run covers them all.
/// </summary>
internal sealed class PromiseRun(PromiseSource source, PromiseDestination destination, int seed)
{
    private const int Rounds = 24;
    private const string OddKey = "in/a//b";
    private const string Unreadable = nameof(HttpStatusCode.BadRequest);

    private static readonly string[] Keys = ["in/a/b", OddKey, "in/é +%&=.txt", "in/plain", "out"];

    private readonly Random _random = new(seed);
    private readonly List<string> _trace = [];
    private readonly List<DateTimeOffset> _times = [];
    private readonly Dictionary<string, KeyState> _states = Keys.ToDictionary(
        key => key,
        _ => new KeyState(),
        StringComparer.Ordinal
    );
    private Rules _rules = new("", IsEnabled: true, Markers: true, Deletes: null);
    private int _writes;
    private int _equal;
    private int _listed;
    private int _moved;
    private bool _hasBackup;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private ReplicationSource Site => source.Site;

    public async Task<string> RunAsync()
    {
        Func<string, Task>[] common =
        [
            PutAsync,
            PutAsync,
            PutAsync,
            DeleteAsync,
            DeleteAsync,
            RemoveNewestAsync,
            RemoveNewestAsync,
            RemoveSomeAsync,
        ];
        Func<string, Task>[] deck =
        [
            CopyAsync,
            TagAsync,
            ExpireAsync,
            ExpireAsync,
            ExpireAtDestinationAsync,
            RewindAsync,
            ImportAsync,
            BackUpOrRestoreAsync,
            BackUpOrRestoreAsync,
            EditRulesAsync,
            EditRulesAsync,
            SuspendAsync,
            BackfillAsync,
            ResyncAsync,
            PutInPartsAsync,
            TagAsync,
            FilterByTagAsync,
            MoveAsync,
            MoveAsync,
            MoveAsync,
        ];
        await Task.WhenAll(
            Keys.Take(3)
                .Select(key => source.Own.PutAsync(PathOf(key), Encoding.UTF8.GetBytes(key + " unversioned"), Token))
        );
        await SetVersioningAsync(source.Own, "Enabled");
        await StoreRulesAsync();
        _random.Shuffle(deck);
        for (var round = 0; round < Rounds; round++)
        {
            await CheckAsync();
            _times.Add(TimeProvider.System.GetUtcNow());
            var isPaused = _random.Next(2) == 0;
            _trace.Add(isPaused ? "-- paused round" : "-- round");
            if (isPaused)
            {
                await Site.RunAsync(0, "pause");
            }

            Func<string, Task>[] steps =
            [
                .. _random.GetItems(common, 4),
                deck[round % deck.Length],
                deck[_random.Next(deck.Length)],
            ];
            _random.Shuffle(steps);
            var busy = _random.GetItems(Keys, 2);
            foreach (var step in steps)
            {
                await step(busy[_random.Next(busy.Length)]);
                await ObserveAsync();
            }

            if (isPaused)
            {
                await Site.RunAsync(0, "resume");
            }
        }

        await CheckRepairAsync();
        return $"seed {seed}: {_trace.Count} steps, {_equal} equal objects, {_listed} listed differences, {_moved} moves";
    }

    // Listing a key is always safe, so only this shows that the status does not list keys which replication could have sent.
    private async Task CheckRepairAsync()
    {
        await CheckAsync();
        _rules = new Rules("", IsEnabled: true, Markers: true, Deletes: false);
        await StoreRulesAsync();
        await BackfillAsync("");
        foreach (var (key, cause) in await CheckAsync())
        {
            var (own, copy) = (await ReadAsync(source.Own, key), await ReadAsync(source.Copy, key));
            Require(
                own == Unreadable
                    || (key == OddKey && destination.Server is null)
                    || (own is null && !destination.IsVersioned),
                $"{key} is still listed as {cause}: {own} and {copy}"
            );
        }

        _equal.ShouldBeGreaterThan(Rounds / 4);
        _moved.ShouldBeGreaterThan(0);
    }

    private async Task<Dictionary<string, string>> CheckAsync()
    {
        var status = await Site.UntilAsync(status =>
            status
                is { Failed: > 0, State: not "paused" }
                    or { Pending: 0, Rechecks: 0, RecoveryPoint: not null, IsSurveying: false }
        );
        Require(status.Failed == 0, $"a change failed: {status.Reason}");
        var listed = await source.ListDifferencesAsync();
        Require(
            status.Differing == listed.Count && status.IsUpToDate == (listed.Count == 0 && _rules.IsEnabled),
            $"the status counts {status.Differing} of {listed.Count} keys"
        );
        var history = await source.Own.ListVersionsAsync("", 1000, Token);
        foreach (var (key, state) in _states)
        {
            var (own, copy) = (await ReadAsync(source.Own, key), await ReadCopyAsync(key));
            Require(copy is null || !state.MustStayAbsent, $"{key} came back as {copy}");
            var isMatched =
                _rules.IsEnabled
                && key.StartsWith(_rules.Prefix, StringComparison.Ordinal)
                && (!_rules.NeedsTag || own is null || await HasTagAsync(key));
            Require(isMatched || !listed.ContainsKey(key), $"{key} is listed, but no rule matches it");
            if (isMatched && own != copy && !listed.ContainsKey(key) && !(copy is null && state.HasExpiredThere))
            {
                // Only a delete that the rule does not replicate may differ silently, and the status must name its setting.
                var marker = history.Find(row => row.IsLatest && WebUtility.HtmlDecode(row.Key) == key).Id;
                Require(own is null, $"{key} is {own} at the source and {copy} at the destination");
                Require(
                    marker is null
                        || state.Unreplicated.Contains(marker)
                        || status.Exclusions.Any(text =>
                            text.Contains("DeleteMarkerReplication", StringComparison.Ordinal)
                        ),
                    $"{key} is deleted, but is {copy} at the destination"
                );
            }

            (_equal, _listed) = (
                _equal + (own is not null && own == copy ? 1 : 0),
                _listed + (listed.ContainsKey(key) ? 1 : 0)
            );
            state.MustStayAbsent = own is null && copy is null;
        }

        return listed;
    }

    private async Task<bool> HasTagAsync(string key) =>
        Encoding
            .UTF8.GetString((await source.Own.SendAsync("GET", $"/{Bucket}/{PathOf(key)}?tagging", [], Token)).Body)
            .Contains("<Value>1<", StringComparison.Ordinal);

    // Other servers reject the odd key, or take it for its neighbor.
    private async Task<string?> ReadCopyAsync(string key) =>
        await ReadAsync(source.Copy, key) is { } text
        && (key != OddKey || destination.Server is not null || text.StartsWith(OddKey, StringComparison.Ordinal))
            ? text
            : null;

    private async Task ObserveAsync()
    {
        foreach (var (key, state) in _states)
        {
            var content = await ReadAsync(source.Own, key);
            state.MustStayAbsent &= content is null;
            (state.HasExpiredThere, state.Content) = (state.HasExpiredThere && content == state.Content, content);
        }
    }

    // These operations can send an old version beneath a delete that was never replicated.
    private void AllowOldVersions()
    {
        foreach (var state in _states.Values)
        {
            state.MustStayAbsent = false;
        }
    }

    private void Require(bool condition, string problem) =>
        condition.ShouldBeTrue($"seed {seed}: {problem}\n{string.Join('\n', _trace.TakeLast(120))}");

    private async Task SendAsync(
        string what,
        string method,
        string key,
        string query = "",
        string body = "",
        params (string Name, string Value)[] headers
    )
    {
        var response = await source.Own.SendAsync(
            method,
            $"/{Bucket}/{PathOf(key)}{query}",
            Encoding.UTF8.GetBytes(body),
            Token,
            headers
        );
        _trace.Add($"{what} {key}{query}: {(int)response.Status} {response.VersionId}");
        ((int)response.Status).ShouldBeLessThan(what is "copy" or "tag" ? 500 : 300, _trace[^1]);
    }

    private Task PutAsync(string key)
    {
        const string Encryption = "x-amz-server-side-encryption";
        var number = (++_writes).ToString(CultureInfo.InvariantCulture);
        (string Name, string Value)[] headers = _random.Next(10) switch
        {
            0 => [(Encryption, "AES256")],
            1 => [(Encryption, "aws:kms")],
            2 =>
            [
                (Encryption + "-customer-algorithm", "AES256"),
                (Encryption + "-customer-key", Convert.ToBase64String(new byte[32])),
                (Encryption + "-customer-key-md5", Convert.ToBase64String(MD5.HashData(new byte[32]))),
            ],
            _ => [],
        };

        // Bodies repeat, so that neither the size nor the ETag identifies a version.
        var tag = $"t={_random.Next(2)}";
        return SendAsync(
            $"put #{number} {tag} {headers.FirstOrDefault()}",
            "PUT",
            key,
            "",
            $"{key} {_random.Next(2)}",
            [.. headers, ("x-amz-meta-write", number), ("x-amz-tagging", tag)]
        );
    }

    private async Task PutInPartsAsync(string key)
    {
        var response = await source.Own.PutInPartsAsync(
            PathOf(key),
            [Encoding.UTF8.GetBytes($"{key} part {++_writes}")],
            Token
        );
        _trace.Add($"multipart #{_writes} {key}: {response.Expect(HttpStatusCode.OK).VersionId}");
    }

    private Task DeleteAsync(string key) => SendAsync("delete", "DELETE", key);

    private Task CopyAsync(string key) =>
        SendAsync(
            "copy",
            "PUT",
            key,
            "",
            "",
            ("x-amz-copy-source", $"/{Bucket}/{(key == "out" ? "in/plain" : "out")}")
        );

    private Task TagAsync(string key)
    {
        var tags = $"<Tagging><TagSet><Tag><Key>t</Key><Value>{_random.Next(2)}</Value></Tag></TagSet></Tagging>";
        return SendAsync(
            "tag",
            "PUT",
            key,
            "?tagging",
            tags,
            ("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(tags))))
        );
    }

    private async Task<List<string>> ListIdsAsync(string key) =>
        [
            .. (await source.Own.ListVersionsAsync(key, 1000, Token))
                .Where(row => WebUtility.HtmlDecode(row.Key) == key)
                .Select(row => row.Id),
        ];

    private async Task RemoveNewestAsync(string key)
    {
        if (await ListIdsAsync(key) is [var id, ..])
        {
            await SendAsync("remove", "DELETE", key, "?versionId=" + id);
        }
    }

    private async Task RemoveSomeAsync(string key)
    {
        var share = _random.Next(1, 4);
        var ids = (await ListIdsAsync(key)).FindAll(_ => _random.Next(3) < share);
        if (ids.Count > 0)
        {
            _trace.Add($"remove {key} {string.Join(' ', ids)}");
            var objects = ids.Select(id =>
                $"<Object><Key>{System.Security.SecurityElement.Escape(key)}</Key><VersionId>{id}</VersionId></Object>"
            );
            (
                await source.Own.SendAsync(
                    "POST",
                    $"/{Bucket}?delete",
                    Encoding.UTF8.GetBytes($"<Delete>{string.Concat(objects)}</Delete>"),
                    Token
                )
            ).Expect(HttpStatusCode.OK);
        }
    }

    private async Task ExpireAsync(string key)
    {
        var kind = _random.Next(2) == 0 ? ExpirationKind.Current : ExpirationKind.Noncurrent;
        var outcome = await CurrentObjectTests.ExpireAsync(Site.Server, Bucket, key, kind);
        _trace.Add($"expire {kind} {key}: {outcome?.Status} {outcome?.VersionId}");
        _states[key].Unreplicated.Add(outcome?.VersionId ?? "");
    }

    private async Task ExpireAtDestinationAsync(string key)
    {
        if (destination.Server is { } server)
        {
            var (kind, before) = (
                _random.Next(3) > 0 ? ExpirationKind.Current : ExpirationKind.Noncurrent,
                await ReadCopyAsync(key)
            );
            var outcome = await CurrentObjectTests.ExpireAsync(server, source.Copy.Name, key, kind);
            _trace.Add($"expire {kind} {key} at the destination: {outcome?.Status}");

            // Unless the queue is paused, the source's current object may have arrived in between.
            _states[key].HasExpiredThere |=
                kind == ExpirationKind.Current
                && (before == _states[key].Content || (await Site.StatusAsync()).State != "paused");
        }
    }

    // Unlike a lifecycle rule, this also moves the versions that are still pending, as a recall does.
    private async Task MoveAsync(string key)
    {
        var moved = await source.MoveAsync(key);
        _trace.Add($"move {key}: {moved} versions");
        _moved += moved;
    }

    private async Task RewindAsync(string key)
    {
        var time = _times[_random.Next(_times.Count)].ToString("O", CultureInfo.InvariantCulture);
        _trace.Add("rewind: " + await source.RunAsync("bucket", "rewind", Bucket, "--to", time));
    }

    private async Task ImportAsync(string key)
    {
        (
            await source.Legacy.PutAsync(PathOf(key), Encoding.UTF8.GetBytes($"{key} imported {++_writes}"), Token)
        ).Expect(HttpStatusCode.OK);
        if (_random.Next(2) == 0)
        {
            await PutAsync(key);
        }

        _trace.Add(
            $"import {key}: "
                + await source.RunAsync(
                    "import",
                    "s3://legacy",
                    "--to",
                    Bucket,
                    "--endpoint-url",
                    source.Legacy.Endpoint.ToString()
                )
        );
        AllowOldVersions();
    }

    private async Task BackUpOrRestoreAsync(string key)
    {
        _trace.Add(
            _hasBackup
                ? "restore: " + await source.RunAsync("restore", source.Backups, "--bucket", Bucket, "--overwrite")
                : "backup: " + await source.RunAsync("backup", source.Backups, "--with-root-key")
        );
        _hasBackup = !_hasBackup;
        AllowOldVersions();
    }

    private Task EditRulesAsync(string key)
    {
        _rules = new Rules(
            _random.Next(3) == 0 ? "in/" : "",
            _random.Next(6) > 0,
            _random.Next(4) > 0,
            _random.GetItems<bool?>([null, false, true], 1)[0]
        );
        return StoreRulesAsync();
    }

    // A rule cannot combine delete markers with a tag filter.
    private Task FilterByTagAsync(string key)
    {
        _rules = _rules with { NeedsTag = true, Markers = false };
        return StoreRulesAsync();
    }

    // Only a bucket without rules can suspend versioning, and deleting the rules discards the backlog.
    private async Task SuspendAsync(string key)
    {
        _trace.Add("delete the rules and suspend versioning");
        await Site.Root.S3Async("DELETE", $"/{Bucket}?replication");
        await SetVersioningAsync(source.Own, "Suspended");
        await (_random.Next(4) > 0 ? PutAsync(key) : DeleteAsync(key));
        await SetVersioningAsync(source.Own, "Enabled");
        foreach (var each in Keys)
        {
            _states[each].Unreplicated.UnionWith(await ListIdsAsync(each));
        }

        await StoreRulesAsync();
        if (_random.Next(2) == 0)
        {
            await BackfillAsync(key);
        }
    }

    private Task<string> BackfillAsync(string key)
    {
        _trace.Add("backfill");
        AllowOldVersions();
        return Site.RunAsync(0, "backfill", Bucket);
    }

    private async Task ResyncAsync(string key)
    {
        _trace.Add("resync: " + await source.RunAsync("replication", "resync", Bucket));
        AllowOldVersions();
    }

    private Task StoreRulesAsync()
    {
        _trace.Add(_rules.ToString());
        var deletes = _rules.Deletes is { } value
            ? $"<DeleteReplication><Status>{Switch(value)}</Status></DeleteReplication>"
            : "";
        var prefix = $"<Prefix>{_rules.Prefix}</Prefix>";
        var filter = _rules.NeedsTag ? $"<And>{prefix}<Tag><Key>t</Key><Value>1</Value></Tag></And>" : prefix;
        var rule = ReplicationSource
            .Rule("peer/" + source.Copy.Name, filter, markers: Switch(_rules.Markers), more: deletes)
            .Replace(
                "</Filter><Status>Enabled",
                "</Filter><Status>" + Switch(_rules.IsEnabled),
                StringComparison.Ordinal
            );
        return Site.PutRulesAsync(
            _random.Next(2) == 0
                ? rule
                : rule.Replace("arn:aws:s3:::peer/", "arn:bleepstore:replication::peer:", StringComparison.Ordinal)
        );

        static string Switch(bool isOn) => isOn ? "Enabled" : "Disabled";
    }

    /// <summary>The settings of the source bucket's rule.</summary>
    /// <param name="Deletes">Null for a rule without the element, which also skips SSE-KMS versions.</param>
    private sealed record Rules(string Prefix, bool IsEnabled, bool Markers, bool? Deletes, bool NeedsTag = false);

    private sealed class KeyState
    {
        /// <summary>The source's current object after the last step.</summary>
        public string? Content { get; set; }

        /// <summary>True if neither site had an object at the last check, and the source has had none since.</summary>
        public bool MustStayAbsent { get; set; }

        /// <summary>True if the destination's lifecycle has expired <see cref="Content"/>.</summary>
        public bool HasExpiredThere { get; set; }

        /// <summary>The IDs of the markers that a lifecycle rule added, or that are older than the destination.</summary>
        public HashSet<string> Unreplicated { get; } = new(StringComparer.Ordinal);
    }
}
