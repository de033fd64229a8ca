using System.IO.Compression;
using System.Text;
using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.WebConsole;

/// <summary>
/// Streams multiple objects as a ZIP archive. The server builds the archive because a web page that was loaded over plain HTTP cannot
/// stream a file to disk. The request uses a presigned URL, and each object is read with the signer's permissions.
/// </summary>
internal sealed class ConsoleArchive(Authorizer authorizer, ObjectReadHandler read, IMetadataStore metadata, ReaderRegistry readers)
{
    private const string SkippedListName = "Not in this archive.txt";
    private const int MaxFormBytes = 64 << 20;

    private static readonly FormOptions Form = new() { ValueCountLimit = 8, ValueLengthLimit = MaxFormBytes, KeyLengthLimit = 64 };

    /// <summary>Writes the archive to the response.</summary>
    /// <param name="context">
    /// A form POST with three fields. <c>keys</c> is a JSON array of object keys. <c>prefix</c> is removed from each key to form its entry
    /// name. <c>name</c> is the archive's file name.
    /// </param>
    /// <param name="request">The authenticated request.</param>
    /// <param name="bucket">The bucket that contains the objects.</param>
    /// <exception cref="S3Exception">The form is too large or malformed.</exception>
    public async Task WriteAsync(HttpContext context, VerifiedRequest request, string bucket)
    {
        if (context.Request.ContentLength is not <= MaxFormBytes)
        {
            throw new S3Exception(S3Errors.EntityTooLarge);
        }

        if (!context.Request.HasFormContentType)
        {
            throw new S3Exception(S3Errors.InvalidRequest.WithMessage("The request body must be a form."));
        }

        var form = await context.Request.ReadFormAsync(Form, context.RequestAborted);
        var keys = ParseKeys(form["keys"].ToString());
        context.Response.ContentType = "application/zip";
        context.Response.Headers.ContentDisposition = "attachment; filename*=UTF-8''" + Uri.EscapeDataString(form["name"].ToString());
        await using var output = new SyncWriteBufferStream(context.Response.Body);
        await WriteAsync(output, request, bucket, form["prefix"].ToString(), keys, context.RequestAborted);
        await output.FlushAsync(context.RequestAborted);
    }

    private static string[] ParseKeys(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return [.. document.RootElement.EnumerateArray().Select(key => key.GetString()).OfType<string>().Distinct(StringComparer.Ordinal)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new S3Exception(S3Errors.InvalidRequest.WithMessage("keys must be a JSON array of strings."), e);
        }
    }

    private async Task WriteAsync(Stream output, VerifiedRequest request, string bucket, string prefix, string[] keys, CancellationToken cancellationToken)
    {
        var missing = new StringBuilder();
        var names = new ArchiveNames();
        await using var archive = await ZipArchive.CreateAsync(output, ZipArchiveMode.Create, leaveOpen: true, entryNameEncoding: null, cancellationToken);

        // Add the objects whose keys are valid ZIP entry names first, so that they keep their names. The other objects are renamed, and a
        // new name could match a valid key: for example, "a:b" becomes "a_b".
        var files = keys.Select(key => (Key: key, Path: key.StartsWith(prefix, StringComparison.Ordinal) ? key[prefix.Length..] : key));
        foreach (var (key, path) in files.OrderBy(file => !ArchiveNames.IsSafe(file.Path)))
        {
            if (await AddAsync(archive, VerifiedRequest.Verifier.ForObject(request, bucket, key), names, path, cancellationToken) is { } rejection)
            {
                missing.Append(key.ReplaceLineEndings(" ")).Append(": ").AppendLine(rejection.Message);
            }

            await output.FlushAsync(cancellationToken);
        }

        if (missing.Length > 0)
        {
            await using var list = await archive.CreateEntry(names.Add(SkippedListName)).OpenAsync(cancellationToken);
            await list.WriteAsync(Encoding.UTF8.GetBytes(missing.ToString()), cancellationToken);
        }
    }

    /// <summary>Adds an object to the archive, or returns the error that prevents reading it.</summary>
    private async ValueTask<S3Error?> AddAsync(
        ZipArchive archive, VerifiedRequest request, ArchiveNames names, string path, CancellationToken cancellationToken)
    {
        using var reader = readers.Enter(metadata.PublishedSequence);
        var (records, rejection) = await authorizer.AuthorizeAsync(request, GetObject.Definition, cancellationToken);
        _ = RequesterPays.Charges(request, records, out var isUnpaid);
        if (rejection is not null || isUnpaid)
        {
            return rejection ?? S3Errors.AccessDenied;
        }

        var response = await read.HandleAsync(new S3Request(request, GetObject.Definition, records), withContent: true, cancellationToken);
        if (response.Error is not null)
        {
            return response.Error;
        }

        // Up to this point, the reader prevents garbage collection of any data deleted since readers.Enter. The download may be slow, so
        // narrow the registration to this object's data.
        await using var content = response.Content ?? Stream.Null;
        reader.KeepOnly(response.Reads);
        var entry = archive.CreateEntry(names.Add(path), CompressionLevel.Fastest);

        // ZIP timestamps can represent only the years 1980 to 2107.
        if (records.Object is { LastModified.Year: >= 1980 and <= 2107 } found)
        {
            entry.LastWriteTime = found.LastModified;
        }

        await using var target = await entry.OpenAsync(cancellationToken);
        await content.CopyToAsync(target, cancellationToken);
        return null;
    }
}
