using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Amazon.Runtime;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Cli.Buckets;

/// <summary>
/// Edits bucket configurations on the S3 port with the root credentials. It passes documents as text, because the AWS SDK drops the elements that it
/// does not know.
/// </summary>
internal sealed class BucketDocuments(ServerTarget target, Uri server) : IDisposable
{
    private readonly HttpMessageHandler _handler = target.CreateS3Handler();

    /// <summary>Creates a command that prints the result of <paramref name="run"/> as JSON.</summary>
    public static Command CreateCommand(
        CommandBuilder cli,
        string name,
        string description,
        Symbol[] symbols,
        Func<ParseResult, BucketDocuments, CancellationToken, Task<JsonObject>> run
    )
    {
        var url = ServerConnection.CreateUrlOption();
        return cli.CreateConnected(name, description, symbols, url, async (parsed, found, cancellationToken) =>
        {
            var address = await found.ResolveS3UrlAsync(cancellationToken);
            using var documents = new BucketDocuments(found, address);
            try
            {
                return await cli.PrintAsync((await run(parsed, documents, cancellationToken)).ToString());
            }
            catch (S3CallException e)
            {
                throw new CommandException(
                    ExitCodes.Failure,
                    $"Request failed ({(int)e.Status}): {(e.Reason.Length > 0 ? e.Reason : e.Code)}",
                    e
                );
            }
            catch (Exception e)
                when (e is HttpRequestException or OperationCanceledException
                    && !cancellationToken.IsCancellationRequested
                )
            {
                throw new CommandException(
                    ExitCodes.Failure,
                    $"Cannot connect to {address}: {ServerConnection.Explain(e)}",
                    e
                );
            }
        });
    }

    /// <summary>Returns a configuration, or null if the bucket has none.</summary>
    /// <param name="name">The subresource, such as <c>policy</c>.</param>
    public async Task<string?> FindAsync(string bucket, string name, CancellationToken cancellationToken)
    {
        try
        {
            return await SendAsync(new S3Call(HttpMethod.Get, bucket, Key: null, (name, "")), cancellationToken);
        }
        catch (S3CallException e) when (e is { Status: HttpStatusCode.NotFound, Code: not "NoSuchBucket" })
        {
            return null;
        }
    }

    /// <summary>Replaces a configuration, or deletes it if <paramref name="document"/> is null.</summary>
    public Task SaveAsync(string bucket, string name, string? document, CancellationToken cancellationToken)
    {
        var body = document is null ? null : Encoding.UTF8.GetBytes(document);
        var call = new S3Call(body is null ? HttpMethod.Delete : HttpMethod.Put, bucket, Key: null, (name, ""))
        {
            Document = body,
            Headers = body is null ? [] : [("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(body)))],
        };
        return SendAsync(call, cancellationToken);
    }

    /// <summary>Returns the first key in a folder, or null if the folder is empty.</summary>
    public async Task<string?> FindFirstKeyAsync(BucketFolder folder, CancellationToken cancellationToken)
    {
        var call = new S3Call(
            HttpMethod.Get,
            folder.Bucket,
            Key: null,
            ("prefix", folder.Prefix),
            ("max-keys", "1"),
            ("encoding-type", "url")
        );
        return WebUtility.UrlDecode(
            S3Documents.Parse(await SendAsync(call, cancellationToken)).Element("Contents")?.Text("Key")
        );
    }

    /// <summary>Returns the status of a HEAD request without credentials.</summary>
    public async Task<HttpStatusCode> ProbeAsync(string bucket, string key, CancellationToken cancellationToken)
    {
        using var http = new HttpClient(_handler, disposeHandler: false);
        var verbatim = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        using var request = new HttpRequestMessage(
            HttpMethod.Head,
            new Uri($"{server.GetLeftPart(UriPartial.Authority)}/{PathOf(bucket, key)}", verbatim)
        );
        using var response = await http.SendAsync(request, cancellationToken);
        return response.StatusCode;
    }

    /// <summary>Returns the address that clients use for a folder.</summary>
    public string AddressOf(BucketFolder folder) =>
        $"{(target.Options.Console.S3Url ?? server.GetLeftPart(UriPartial.Authority)).TrimEnd('/')}/{PathOf(folder.Bucket, folder.Prefix)}";

    public void Dispose() => _handler.Dispose();

    private static string PathOf(string bucket, string key) =>
        PercentEncoding.Encode($"{bucket}/{key}", keepSlash: true);

    private async Task<string> SendAsync(S3Call call, CancellationToken cancellationToken)
    {
        var options = target.Options;
        var credentials = new BasicAWSCredentials(options.Auth.AccessKey, options.Auth.SecretKey);
        using var endpoint = new S3Endpoint(
            "The server",
            _ => server,
            options.Server.Region,
            credentials,
            _handler,
            TimeProvider.System
        )
        {
            UserAgent = "bleepstore-cli",
        };
        return await endpoint.ReadAsync(call, cancellationToken);
    }
}
