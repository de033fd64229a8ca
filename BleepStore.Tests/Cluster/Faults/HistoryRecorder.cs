using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>
/// Sends requests and adds them to the history of their <see cref="KeyGroup"/>. A timeout, a broken connection and any error other than a
/// failed condition leave a write's outcome unknown. Such a read is not recorded. Thread-safe.
/// </summary>
internal sealed class HistoryRecorder(CrashClient[] nodes)
{
    private const int ForeignValue = -1;

    // Sizes for an inline object, a blob file, and a blob with several frames. Versions accumulate, so most of them are inline.
    private static readonly int[] Lengths = [100, 6_000, 150_000];
    private static readonly int[] VersionLengths = [.. Lengths, 100, 100, 100, 100, 100];

    private readonly long _origin = TimeProvider.System.GetTimestamp();
    private readonly ConcurrentDictionary<string, int> _valuesByETag = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _answered = new(StringComparer.Ordinal);
    private int _lastNumber;
    private int _unanswered;
    private long _longest;

    public TimeSpan RequestTimeout { get; set; } = TestTimeout.Limit;

    /// <summary>The number of requests with a known outcome, by kind.</summary>
    public IReadOnlyDictionary<string, int> Answered
    {
        get
        {
            lock (_gate)
            {
                return new Dictionary<string, int>(_answered, StringComparer.Ordinal);
            }
        }
    }

    public int Unanswered => Volatile.Read(ref _unanswered);

    /// <summary>The highest latency of an answered request.</summary>
    public TimeSpan Longest => TimeSpan.FromTicks(Volatile.Read(ref _longest));

    private long Now => TimeProvider.System.GetElapsedTime(_origin).Ticks;

    /// <summary>Puts or deletes an object. Returns what was recorded, or null if the outcome is unknown.</summary>
    /// <param name="expected">See <see cref="KeyRequest.Write"/>.</param>
    public async Task<KeyRequest?> WriteAsync(int node, KeyGroup group, int key, bool isDelete, int? expected)
    {
        var version = new KeyVersion(Interlocked.Increment(ref _lastNumber), isDelete, Id: null);
        var body = isDelete ? [] : BodyOf(group, version.Number);
        if (!isDelete)
        {
            _valuesByETag[ETagOf(body)] = version.Number;
        }

        (string, string)[] headers = expected switch
        {
            null => [],
            KeyRequest.Absent => [("if-none-match", "*")],
            { } value => [("if-match", ETagOf(BodyOf(group, value)))],
        };
        var call = await SendAsync(node, isDelete ? "DELETE" : "PUT", PathOf(group, key), body, headers);
        var id = group.IsVersioned ? call.Response?.VersionId : null;
        KeyRequest? answer = (call.Response?.Status, expected) switch
        {
            (HttpStatusCode.OK or HttpStatusCode.NoContent, _) => new KeyRequest.Write(
                version with
                {
                    Id = id,
                },
                expected
            ),
            (HttpStatusCode.PreconditionFailed, { } value) => new KeyRequest.Rejection(value),
            (HttpStatusCode.NotFound, > KeyRequest.Absent) => new KeyRequest.Read(Seen: null),
            _ => null,
        };
        var kind = answer switch
        {
            KeyRequest.Observation => "failed conditions",
            KeyRequest.Write { Expected: not null } => "conditional writes",
            _ => "writes",
        };
        Record(kind, call, group, key, answer, unanswered: new KeyRequest.Write(version, expected));
        return answer;
    }

    /// <summary>Deletes a version permanently. Returns false if the outcome is unknown.</summary>
    public async Task<bool> RemoveAsync(int node, KeyGroup group, int key, string id)
    {
        var call = await SendAsync(node, "DELETE", $"{PathOf(group, key)}?versionId={id}", []);
        var removal = new KeyRequest.Removal(id);
        var answer = call.Response?.Status == HttpStatusCode.NoContent ? removal : null;
        return Record("version deletes", call, group, key, answer, unanswered: removal);
    }

    public async Task<bool> ReadAsync(int node, KeyGroup group, int key)
    {
        var call = await SendAsync(node, "GET", PathOf(group, key), []);
        var answer = call.Response switch
        {
            { Status: HttpStatusCode.OK } found => new KeyRequest.Read(
                new KeyVersion(ValueOf(ETagOf(found.Body)), IsMarker: false, found.VersionId)
            ),
            { Status: HttpStatusCode.NotFound } => new KeyRequest.Read(Seen: null),
            _ => null,
        };
        return Record("reads", call, group, key, answer);
    }

    public async Task<bool> ReadVersionAsync(int node, KeyGroup group, int key, string id)
    {
        var call = await SendAsync(node, "GET", $"{PathOf(group, key)}?versionId={id}", []);
        var answer = call.Response switch
        {
            { Status: HttpStatusCode.OK } found => new KeyRequest.VersionRead(id, ValueOf(ETagOf(found.Body))),
            { Status: HttpStatusCode.MethodNotAllowed } => new KeyRequest.VersionRead(id, KeyRequest.Absent),
            { Status: HttpStatusCode.NotFound } => new KeyRequest.VersionRead(id, Value: null),
            _ => null,
        };
        return Record("version reads", call, group, key, answer);
    }

    /// <summary>Lists the group's objects in pages of two, or its versions in one page. Returns null if a request fails.</summary>
    public async Task<List<ListedEntry>?> ListAsync(int node, KeyGroup group, bool hasVersions)
    {
        var query = hasVersions ? "versions" : "list-type=2&max-keys=2";
        var target = $"/{group.Bucket}?{query}&prefix={Uri.EscapeDataString(group.Prefix)}";
        var entries = new List<ListedEntry>();
        var start = Now;
        string? token = null;
        do
        {
            var continuation = token is null ? "" : $"&continuation-token={Uri.EscapeDataString(token)}";
            if (
                (await SendAsync(node, "GET", target + continuation, [])).Response
                is not { Status: HttpStatusCode.OK } page
            )
            {
                Interlocked.Increment(ref _unanswered);
                return null;
            }

            var root = XElement.Parse(Encoding.UTF8.GetString(page.Body));
            entries.AddRange(root.Elements().Where(element => TextOf(element, "Key") is not null).Select(ParseEntry));
            token = TextOf(root, "NextContinuationToken");
        } while (token is not null && entries.Count <= KeyGroup.Size);

        var end = Now;
        group.AddListing(entries, hasVersions, node, start, end);
        Count(hasVersions ? "version listings" : "listings", end - start);
        return entries;
    }

    /// <summary>Tries to delete listed entries without recording it, for a group that is no longer checked.</summary>
    public async Task DiscardAsync(int node, KeyGroup group, List<ListedEntry> entries)
    {
        var objects = entries.Select(entry => new XElement(
            "Object",
            new XElement("Key", entry.Key),
            entry.Version.Id is { } id ? new XElement("VersionId", id) : null
        ));
        if (entries.Count > 0)
        {
            var body = Encoding.UTF8.GetBytes(new XElement("Delete", objects).ToString());
            await SendAsync(node, "POST", $"/{group.Bucket}?delete", body);
        }
    }

    private static string PathOf(KeyGroup group, int key) => $"/{group.Bucket}/{group.NameOf(key)}";

    private static string ETagOf(byte[] body) => $"\"{Convert.ToHexStringLower(MD5.HashData(body))}\"";

    private static string? TextOf(XElement parent, string name) => parent.Element(parent.Name.Namespace + name)?.Value;

    private static byte[] BodyOf(KeyGroup group, int value)
    {
        var lengths = group.IsVersioned ? VersionLengths : Lengths;
        var body = new byte[lengths[value % lengths.Length]];
        var text = Encoding.ASCII.GetBytes($"{value}\n");
        for (var at = 0; at < body.Length; at += text.Length)
        {
            text.AsSpan(0, Math.Min(text.Length, body.Length - at)).CopyTo(body.AsSpan(at));
        }

        return body;
    }

    private int ValueOf(string? eTag) => _valuesByETag.GetValueOrDefault(eTag ?? "", ForeignValue);

    private ListedEntry ParseEntry(XElement entry)
    {
        var isMarker = entry.Name.LocalName == "DeleteMarker";
        var version = new KeyVersion(ValueOf(TextOf(entry, "ETag")), isMarker, TextOf(entry, "VersionId"));
        return new ListedEntry(TextOf(entry, "Key")!, version, IsLatest: TextOf(entry, "IsLatest") != "false");
    }

    private async Task<Call> SendAsync(
        int node,
        string method,
        string target,
        byte[] body,
        params (string, string)[] headers
    )
    {
        using var limit = new CancellationTokenSource(RequestTimeout);
        var start = Now;
        try
        {
            var response = await nodes[node].SendAsync(method, target, body, limit.Token, headers);
            return new Call(node, start, Now, response);
        }
        catch (Exception e) when (e is OutcomeUnknownException or OperationCanceledException)
        {
            return new Call(node, start, Now, Response: null);
        }
    }

    private bool Record(
        string kind,
        Call call,
        KeyGroup group,
        int key,
        KeyRequest? answer,
        KeyRequest? unanswered = null
    )
    {
        if (answer is not null)
        {
            group.Add(key, answer with { Node = call.Node, Start = call.Start, End = call.End });
            Count(kind, call.End - call.Start);
            return true;
        }

        if (unanswered is not null)
        {
            group.Add(key, unanswered with { Node = call.Node, Start = call.Start });
        }

        Interlocked.Increment(ref _unanswered);
        return false;
    }

    private void Count(string kind, long latency)
    {
        lock (_gate)
        {
            _answered[kind] = _answered.GetValueOrDefault(kind) + 1;
            _longest = Math.Max(_longest, latency);
        }
    }

    private sealed record Call(int Node, long Start, long End, CrashResponse? Response);
}
