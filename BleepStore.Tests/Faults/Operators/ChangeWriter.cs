using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Operators;

/// <summary>
/// Makes random changes, one at a time, to objects and access keys that no other writer uses, and remembers which were acknowledged. The amount of
/// live data is bounded, so that a run can have any length.
/// </summary>
internal sealed class ChangeWriter(string name, int seed) : IDisposable
{
    private const string Vault = "vault";
    private const int Keys = 8;
    private const int MaxVersions = 12;
    private const int MaxLockedVersions = 4;
    private const int MinPartBytes = 5 << 20;

    private static readonly TimeSpan Retention = TimeSpan.FromSeconds(45);

    private readonly Random _random = new(seed);
    private readonly CrashClient _plain = new();
    private readonly CrashClient _vault = new() { Name = Vault };
    private readonly CrashClient _user = new();
    private readonly HttpClient _admin = OperatedNode.CreateAdminClient();
    private readonly Dictionary<string, Register> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (Register Secret, List<string> History)> _accessKeys = new(
        StringComparer.Ordinal
    );
    private readonly List<StoredVersion> _versions = [];
    private readonly HashSet<string> _deletedVersions = new(StringComparer.Ordinal);
    private OpenUpload? _upload;
    private Uri _adminUrl = null!;
    private string? _account;

    /// <summary>True to upload one object in several parts, which takes more than 5 MiB.</summary>
    public bool HasLargeUploads { get; init; }

    // Locked versions cannot be deleted, so too many would keep new versions from being written.
    private bool MayLock =>
        _versions.Count(version => version.LockedUntil >= TimeProvider.System.GetUtcNow()) < MaxLockedVersions;

    public static async Task CreateBucketsAsync(Uri endpoint)
    {
        using var client = new CrashClient { Endpoint = endpoint };
        await client.CreateBucketAsync(default);
        (await client.SendAsync("PUT", $"/{Vault}", [], default, ("x-amz-bucket-object-lock-enabled", "true"))).Expect(
            HttpStatusCode.OK
        );
    }

    /// <summary>Makes one change and returns its kind.</summary>
    /// <exception cref="UnexpectedResponseException">The server rejected a request.</exception>
    /// <exception cref="OutcomeUnknownException">The connection broke.</exception>
    public async Task<string> ChangeAsync(Endpoints server)
    {
        Connect(server);
        var key = Text($"{name}/{_random.Next(Keys)}");
        var version = _versions.Count == 0 ? null : _versions[_random.Next(_versions.Count)];
        var (kind, change) = _random.Next(20) switch
        {
            < 5 => ("uploads", PutAsync(key)),
            < 6 => (
                "deletes",
                ObjectOf(key)
                    .ChangeAsync(Register.Absent, async () =>
                        (await _plain.DeleteAsync(key, default)).Expect(HttpStatusCode.NoContent)
                    )
            ),
            < 7 => ("reads", CheckObjectAsync(key)),
            < 9 => ("multipart steps", ContinueUploadAsync()),
            < 11 => ("access key changes", ChangeAccessKeyAsync(Text($"{name}key{_random.Next(2)}"))),
            < 14 when _versions.Count < MaxVersions => ("versions", AddVersionAsync(Text($"{name}/{_random.Next(2)}"))),
            < 16 when version is { IsMarker: false, IsDeleting: false } => (
                "legal holds",
                SetHoldAsync(version, _random.Next(2) == 0 ? "ON" : "OFF")
            ),
            < 17 when version is { IsMarker: false, IsDeleting: false } && MayLock => (
                "retentions",
                RetainAsync(version)
            ),
            _ when version is not null && version.LockedUntil < TimeProvider.System.GetUtcNow() => (
                "version deletes",
                DeleteVersionAsync(version)
            ),
            _ => ("uploads", PutAsync(key)),
        };
        await change;
        return kind;
    }

    /// <summary>Reads back every acknowledged change. Completes the open multipart upload, so the server must be a disposable copy.</summary>
    public async Task VerifyAsync(Endpoints copy)
    {
        Connect(copy);
        foreach (var key in _objects.Keys)
        {
            await CheckObjectAsync(key);
        }

        var listed = (await _vault.ListVersionsAsync(name + "/", pageSize: 1000, default)).ConvertAll(row => row.Id);
        listed.Intersect(_deletedVersions, StringComparer.Ordinal).ShouldBeEmpty("Deleted versions have returned.");
        foreach (
            var versions in _versions
                .Where(version => !version.IsDeleting)
                .GroupBy(version => version.Key, version => version.Id, StringComparer.Ordinal)
        )
        {
            listed
                .Intersect(versions, StringComparer.Ordinal)
                .ShouldBe(versions.Reverse(), $"The versions of {versions.Key}, newest first.");
        }

        foreach (var version in _versions.Where(version => !version.IsMarker))
        {
            await CheckVersionAsync(version);
        }

        foreach (var (accessKey, (secret, history)) in _accessKeys)
        {
            await CheckAccessKeyAsync(accessKey, secret, history);
        }

        if (_upload is { Parts.Count: > 0 } upload)
        {
            (await CompleteAsync(upload)).Expect(HttpStatusCode.OK);
            Describe(await _plain.GetAsync(upload.Key, default))
                .ShouldBe(upload.Content, $"The acknowledged parts of {upload.Key}.");
        }
    }

    public void Dispose()
    {
        _plain.Dispose();
        _vault.Dispose();
        _user.Dispose();
        _admin.Dispose();
    }

    private static string Text(FormattableString text) => FormattableString.Invariant(text);

    private static string Describe(byte[]? body) =>
        body is null
            ? Register.Absent
            : Text($"{body.Length} bytes, {Convert.ToHexString(SHA256.HashData(body))[..16]}");

    private static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static (string, string) Checksum(byte[] body) =>
        ("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(body)));

    private void Connect(Endpoints server) =>
        (_plain.Endpoint, _vault.Endpoint, _user.Endpoint, _adminUrl) = (server.S3, server.S3, server.S3, server.Admin);

    // The sizes are stored in the metadata, in packs and as erasure-coded shards.
    private byte[] NewBody() =>
        SeededBytes.Create(
            _random.Next(3) switch
            {
                0 => _random.Next(4097),
                1 => _random.Next(4097, 100_000),
                _ => _random.Next(262_145, 600_000),
            },
            _random.Next()
        );

    private Register ObjectOf(string key) =>
        _objects.TryGetValue(key, out var known)
            ? known
            : _objects[key] = new Register($"object {key}", Register.Absent);

    private Task PutAsync(string key)
    {
        var body = NewBody();
        return ObjectOf(key)
            .ChangeAsync(Describe(body), async () =>
                (await _plain.PutAsync(key, body, default)).Expect(HttpStatusCode.OK)
            );
    }

    private async Task CheckObjectAsync(string key) =>
        ObjectOf(key).Check(Describe(await _plain.GetAsync(key, default)));

    private async Task ContinueUploadAsync()
    {
        if (_upload is not { } upload)
        {
            var key = name + "/multipart";
            _upload = new OpenUpload(
                key,
                await _plain.CreateUploadAsync(key, default),
                HasLargeUploads && _random.Next(4) == 0 ? 2 : 1
            );
        }
        else if (upload.Parts.Count < upload.PartCount)
        {
            var body =
                upload.Parts.Count + 1 < upload.PartCount
                    ? SeededBytes.Create(MinPartBytes, _random.Next())
                    : NewBody();
            upload.Parts.Add(
                (await _plain.PutPartAsync(upload.Key, upload.Id, upload.Parts.Count + 1, body, default), body)
            );
        }
        else
        {
            // If the outcome is unknown, the upload may no longer exist.
            _upload = null;
            await ObjectOf(upload.Key)
                .ChangeAsync(upload.Content, async () =>
                {
                    var response = (await CompleteAsync(upload)).Expect(HttpStatusCode.OK);
                    Encoding.UTF8.GetString(response.Body).ShouldNotContain("<Error>");
                });
        }
    }

    private Task<CrashResponse> CompleteAsync(OpenUpload upload) =>
        _plain.CompleteUploadAsync(
            upload.Key,
            upload.Id,
            upload.Parts.Select((part, index) => (index + 1, part.ETag)),
            default
        );

    private async Task AddVersionAsync(string key)
    {
        if (_random.Next(5) == 0)
        {
            _versions.Add(
                new StoredVersion(
                    key,
                    (await _vault.DeleteAsync(key, default)).Expect(HttpStatusCode.NoContent).VersionId!,
                    content: null,
                    "none"
                )
            );
            return;
        }

        var (body, until, isLocked) = (
            NewBody(),
            TimeProvider.System.GetUtcNow() + Retention,
            _random.Next(3) == 0 && MayLock
        );
        (string, string)[] headers = isLocked
            ?
            [
                Checksum(body),
                ("x-amz-object-lock-mode", "COMPLIANCE"),
                ("x-amz-object-lock-retain-until-date", Format(until)),
            ]
            : [];
        var id = (await _vault.SendAsync("PUT", $"/{Vault}/{key}", body, default, headers))
            .Expect(HttpStatusCode.OK)
            .VersionId!;
        _versions.Add(
            new StoredVersion(key, id, Describe(body), isLocked ? $"COMPLIANCE {Format(until)}" : "none")
            {
                LockedUntil = isLocked ? until : default,
            }
        );
    }

    private Task SetHoldAsync(StoredVersion version, string status) =>
        version.Hold.ChangeAsync(status, () =>
            PutDocumentAsync(version, "legal-hold", $"<LegalHold><Status>{status}</Status></LegalHold>")
        );

    private Task RetainAsync(StoredVersion version)
    {
        var until = Format(version.LockedUntil = TimeProvider.System.GetUtcNow() + Retention);
        return version.Retention.ChangeAsync($"COMPLIANCE {until}", () =>
            PutDocumentAsync(
                version,
                "retention",
                $"<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>{until}</RetainUntilDate></Retention>"
            )
        );
    }

    private async Task PutDocumentAsync(StoredVersion version, string subresource, string xml)
    {
        var body = Encoding.UTF8.GetBytes(xml);
        (await _vault.SendAsync("PUT", $"{version.Target}&{subresource}", body, default, Checksum(body))).Expect(
            HttpStatusCode.OK
        );
    }

    private async Task DeleteVersionAsync(StoredVersion version)
    {
        if (version.Hold.Allowed is not ["OFF"])
        {
            await SetHoldAsync(version, "OFF");
        }

        version.IsDeleting = true;
        (await _vault.SendAsync("DELETE", version.Target, [], default)).Expect(HttpStatusCode.NoContent);
        _versions.Remove(version);
        _deletedVersions.Add(version.Id);
    }

    private async Task CheckVersionAsync(StoredVersion version)
    {
        var response = await _vault.SendAsync("GET", version.Target, [], default);
        if (version.IsDeleting && response.Status == HttpStatusCode.NotFound)
        {
            return;
        }

        Describe(response.Expect(HttpStatusCode.OK).Body).ShouldBe(version.Content, version.Target);
        version.Hold.Check(response.Headers.GetValueOrDefault("x-amz-object-lock-legal-hold", "OFF"));
        version.Retention.Check(
            response.Headers.TryGetValue("x-amz-object-lock-mode", out var mode)
                ? $"{mode} {Format(DateTimeOffset.Parse(response.Headers["x-amz-object-lock-retain-until-date"], CultureInfo.InvariantCulture))}"
                : "none"
        );
    }

    private async Task ChangeAccessKeyAsync(string accessKey)
    {
        _account ??= JsonElement
            .Parse(await SendAdminAsync(HttpMethod.Get, $"/{ServerProcess.AccessKey}", body: null))
            .GetProperty("account")
            .GetString();
        _accessKeys.TryAdd(accessKey, (new Register($"the secret of access key {accessKey}", Register.Absent), []));
        var (secret, history) = _accessKeys[accessKey];
        if (secret.Allowed is [Register.Absent])
        {
            history.Add(Text($"secret-{_random.NextInt64():x16}"));
            var body = new
            {
                access_key = accessKey,
                secret_key = history[^1],
                account = _account,
                id = _account,
            };
            await secret.ChangeAsync(history[^1], () => SendAdminAsync(HttpMethod.Post, "", body));
            history.RemoveRange(0, Math.Max(0, history.Count - 3));
            return;
        }

        var mayBeAbsent = secret.Allowed.Contains(Register.Absent, StringComparer.Ordinal);
        await secret.ChangeAsync(Register.Absent, () =>
            SendAdminAsync(HttpMethod.Delete, $"/{accessKey}", body: null, mayBeAbsent)
        );
    }

    private async Task CheckAccessKeyAsync(string accessKey, Register secret, List<string> history)
    {
        var actual = Register.Absent;
        foreach (var candidate in history)
        {
            _user.Signer = new TestSigner(accessKey, candidate);
            var response = await _user.SendAsync("GET", "/", [], default);
            if (response.Status == HttpStatusCode.OK)
            {
                actual = candidate;
            }
            else if (
                !Encoding
                    .UTF8.GetString(response.Expect(HttpStatusCode.Forbidden).Body)
                    .Contains("InvalidAccessKeyId", StringComparison.Ordinal)
            )
            {
                actual = actual == Register.Absent ? "an older secret" : actual;
            }
        }

        secret.Check(actual);
    }

    private async Task<string> SendAdminAsync(HttpMethod method, string path, object? body, bool mayBeAbsent = false)
    {
        using var request = new HttpRequestMessage(method, new Uri(_adminUrl, "/admin/credentials" + path))
        {
            Content = body is null ? null : JsonContent.Create(body),
        };
        try
        {
            using var response = await _admin.SendAsync(request, CancellationToken.None);
            var text = await response.Content.ReadAsStringAsync(CancellationToken.None);
            return response.IsSuccessStatusCode || (mayBeAbsent && response.StatusCode == HttpStatusCode.NotFound)
                ? text
                : throw new UnexpectedResponseException(
                    response.StatusCode,
                    $"{method} {request.RequestUri}: {response.StatusCode} {text}"
                );
        }
        catch (Exception e) when (e is HttpRequestException or IOException or System.Net.Sockets.SocketException)
        {
            throw new OutcomeUnknownException(e);
        }
    }

    private sealed record OpenUpload(string Key, string Id, int PartCount)
    {
        public List<(string ETag, byte[] Body)> Parts { get; } = [];

        public string Content => Describe([.. Parts.SelectMany(part => part.Body)]);
    }

    /// <summary>An acknowledged version, or a delete marker if it has no content.</summary>
    private sealed class StoredVersion(string key, string id, string? content, string retention)
    {
        public string Key => key;

        public string Id => id;

        public string? Content => content;

        public bool IsMarker => content is null;

        public string Target => $"/{Vault}/{key}?versionId={id}";

        public Register Hold { get; } = new($"the legal hold of {key} ({id})", "OFF");

        public Register Retention { get; } = new($"the retention of {key} ({id})", retention);

        public DateTimeOffset LockedUntil { get; set; }

        /// <summary>True if a request to delete the version has been sent, but none has been acknowledged.</summary>
        public bool IsDeleting { get; set; }
    }
}
