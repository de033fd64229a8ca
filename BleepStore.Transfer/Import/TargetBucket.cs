using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using BleepStore.S3.Operations.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>Sends the import's requests to one bucket on the target server, using <see cref="ImportProtocol"/>.</summary>
internal sealed class TargetBucket(S3Endpoint endpoint, string name)
{
    public string Name { get; } = name;

    public TransferLine Line => endpoint.Line;

    public Task<SettingsResponse> ApplyAsync(SettingsRequest request, CancellationToken cancellationToken) =>
        ExchangeAsync(
            ImportProtocol.Settings,
            request,
            ImportJson.Default.SettingsRequest,
            ImportJson.Default.SettingsResponse,
            cancellationToken
        );

    /// <summary>Asks the server for its compatibility mode and its tiers. Writes nothing.</summary>
    public Task<SettingsResponse> DescribeServerAsync(CancellationToken cancellationToken) =>
        DescribeServerAsync([], cancellationToken);

    /// <summary>Describes the server into which an import writes. Unlike a source, it must be able to describe its access rules.</summary>
    public async Task<SettingsResponse> DescribeTargetAsync(CancellationToken cancellationToken)
    {
        var server = await DescribeServerAsync(cancellationToken);
        return server.Access is null
            ? throw new InvalidDataException(
                "The target runs a release before 0.9.0. Upgrade it, and then import again."
            )
            : server;
    }

    /// <summary>Also asks which of these accounts the server lacks.</summary>
    public Task<SettingsResponse> DescribeServerAsync(string[] accounts, CancellationToken cancellationToken)
    {
        var probe = new SettingsRequest(
            Name,
            new(StringComparer.Ordinal),
            IsRestricted: false,
            IsDryRun: true,
            Scope: "",
            Checkpoint: null,
            IsTargetNamed: true
        )
        {
            Accounts = accounts,
        };
        return ApplyAsync(probe, cancellationToken);
    }

    /// <summary>Lists versions in object key order. The versions of each key are listed newest first.</summary>
    public async IAsyncEnumerable<StoredVersion> ListAsync(
        string prefix,
        int pageSize,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        for (var request = new ListRequest(prefix, null, null, pageSize); request is not null; )
        {
            var page = await ExchangeAsync(
                ImportProtocol.List,
                request,
                ImportJson.Default.ListRequest,
                ImportJson.Default.ListResponse,
                cancellationToken
            );
            foreach (var version in page.Versions)
            {
                yield return version;
            }

            request = page.IsTruncated
                ? request with
                {
                    KeyMarker = page.Versions[^1].Key,
                    VersionIdMarker = page.Versions[^1].VersionId,
                }
                : null;
        }
    }

    /// <summary>Sends a request about one version. Does not retry, because the content can be read only once.</summary>
    public async Task<VersionResponse> SendAsync(
        string action,
        VersionRequest request,
        HttpContent? content,
        CancellationToken cancellationToken
    )
    {
        // Do not escape non-ASCII text. With escaping, the largest valid tags and metadata would exceed the server's header size limit.
        var json = new ArrayBufferWriter<byte>();
        await using (
            var writer = new Utf8JsonWriter(
                json,
                new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }
            )
        )
        {
            JsonSerializer.Serialize(writer, request, ImportJson.Default.VersionRequest);
        }

        var header = Convert.ToBase64String(json.WrittenSpan);
        var call = CreateCall(action) with { Headers = [(ImportProtocol.VersionHeader, header)], Content = content };
        try
        {
            var reply = await endpoint.ReadAsync(call, cancellationToken);
            return JsonSerializer.Deserialize(reply, ImportJson.Default.VersionResponse) ?? throw new JsonException();
        }
        catch (S3CallException e) when (e.Code == "BadDigest")
        {
            // The digest is the source's, so this reports a corrupt object, which another download would not cure.
            throw new InvalidDataException(e.Message, e);
        }
    }

    private S3Call CreateCall(string action) => new(HttpMethod.Post, Name, null, (ImportProtocol.Parameter, action));

    private async Task<TResponse> ExchangeAsync<TRequest, TResponse>(
        string action,
        TRequest request,
        JsonTypeInfo<TRequest> requestType,
        JsonTypeInfo<TResponse> responseType,
        CancellationToken cancellationToken
    )
    {
        var call = CreateCall(action) with { Document = JsonSerializer.SerializeToUtf8Bytes(request, requestType) };
        return JsonSerializer.Deserialize(
            await endpoint.Line.RunAsync(() => endpoint.ReadAsync(call, cancellationToken), cancellationToken),
            responseType
        ) ?? throw new JsonException();
    }
}
