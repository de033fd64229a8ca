using System.Collections.Immutable;
using System.Text;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Forms;

/// <summary>
/// A browser form upload with its fields parsed and its file not yet read. See https://docs.aws.amazon.com/AmazonS3/latest/API/RESTObjectPOST.html
/// </summary>
internal sealed class PostForm
{
    /// <summary>The most memory that <see cref="ReadAsync"/> holds while it waits for the client: the read window and the fields.</summary>
    public const long BufferBytes = MultipartBody.WindowBytes + (4 * S3Limits.MaxFormBytes);

    private const string FileField = "file";
    private const string Variable = "${filename}";

    private PostForm(ImmutableArray<FormField> fields, FormFile file, long estimatedBytes)
    {
        Fields = fields;
        File = file;
        EstimatedBytes = estimatedBytes;
    }

    /// <summary>
    /// The fields that precede the file, in request order. In their values, <c>${filename}</c> is replaced by the file name.
    /// </summary>
    public ImmutableArray<FormField> Fields { get; }

    public FormFile File { get; }

    /// <summary>The file size derived from Content-Length. Exact if the file is the last field.</summary>
    public long EstimatedBytes { get; }

    /// <summary>The form's POST policy and signature fields.</summary>
    public FormSignature Signature =>
        new()
        {
            Policy = Find("policy"),
            Algorithm = Find("x-amz-algorithm"),
            Credential = Find("x-amz-credential"),
            Date = Find("x-amz-date"),
            AccessKey = Find("AWSAccessKeyId"),
            Signature = Find("x-amz-signature") ?? Find("signature"),
            SecurityToken = Find("x-amz-security-token"),
        };

    /// <summary>Reads the form up to the first byte of its file.</summary>
    /// <exception cref="S3Exception">The form is malformed, has no file, or has too much data before the file.</exception>
    public static async ValueTask<PostForm> ReadAsync(IncomingRequest request, CancellationToken cancellationToken)
    {
        var boundary = ReadBoundary(request.Header("Content-Type"));
        if (request.ContentLength is not { } length)
        {
            throw BodyRejection.LengthMissing.Exception();
        }

        var body = new MultipartBody(new PlainFraming(request.Body), boundary);
        var fields = new List<FormField>();
        while (await body.NextPartAsync(cancellationToken) is { } head)
        {
            if (head.Name.Equals(FileField, StringComparison.OrdinalIgnoreCase))
            {
                ThrowIfTooLarge(body);
                var name = GetFileName(head.FileName ?? "");

                // Each use of the variable repeats the file name, so a small form could otherwise expand to tens of megabytes.
                if (
                    fields.Sum(field => (long)field.Value.AsSpan().Count(Variable)) * name.Length
                    > S3Limits.MaxFormBytes
                )
                {
                    throw new S3Exception(S3Errors.MaxPostPreDataLengthExceededError);
                }

                return new PostForm(
                    [
                        .. fields.Select(field =>
                            field with
                            {
                                Value = field.Value.Replace(Variable, name, StringComparison.Ordinal),
                            }
                        ),
                    ],
                    new FormFile(body),
                    Math.Max(0, length - body.Consumed - body.ClosingBytes)
                );
            }

            fields.Add(new FormField(head.Name, await ReadValueAsync(body, cancellationToken)));
            ThrowIfTooLarge(body);
        }

        throw new S3Exception(S3Errors.Argument(FileField, "0", "POST requires exactly one file upload per request."));
    }

    /// <summary>Finds a field by case-insensitive name. Returns null if it is missing.</summary>
    /// <exception cref="S3Exception">InvalidArgument: the field is duplicated, which would make policy checks ambiguous.</exception>
    public string? Find(string name)
    {
        string? found = null;
        foreach (var field in Fields)
        {
            if (field.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                found = found is null
                    ? field.Value
                    : throw new S3Exception(
                        S3Errors.Argument(name, field.Value, "A form field was given more than once.")
                    );
            }
        }

        return found;
    }

    private static async ValueTask<string> ReadValueAsync(MultipartBody body, CancellationToken cancellationToken)
    {
        var value = new byte[1024];
        var length = 0;
        while (await body.ReadAsync(value.AsMemory(length), cancellationToken) is var count and > 0)
        {
            ThrowIfTooLarge(body);
            length += count;
            if (length == value.Length)
            {
                Array.Resize(ref value, 2 * length);
            }
        }

        try
        {
            return StrictText.Utf8.GetString(value, 0, length);
        }
        catch (DecoderFallbackException e)
        {
            throw new S3Exception(S3Errors.MalformedPOSTRequest, e);
        }
    }

    private static void ThrowIfTooLarge(MultipartBody body)
    {
        if (body.Consumed > S3Limits.MaxFormBytes)
        {
            throw new S3Exception(S3Errors.MaxPostPreDataLengthExceededError);
        }
    }

    /// <summary>Strips the directory, because browsers may send a full Windows or Unix path.</summary>
    private static string GetFileName(string path) => path[(path.LastIndexOfAny(['/', '\\']) + 1)..];

    private static string ReadBoundary(string? contentType)
    {
        var parts = (contentType ?? "").Split(';', StringSplitOptions.TrimEntries);
        if (!parts[0].Equals("multipart/form-data", StringComparison.OrdinalIgnoreCase))
        {
            throw new S3Exception(
                S3Errors.PreconditionFailed.With(
                    "Condition",
                    "Bucket POST must be of the enclosure-type multipart/form-data"
                )
            );
        }

        var named = parts
            .Skip(1)
            .Where(part => part.StartsWith("boundary=", StringComparison.OrdinalIgnoreCase))
            .ToList();
        var boundary = named.Count == 1 ? named[0]["boundary=".Length..].Trim('"') : "";
        return boundary.Length is > 0 and <= S3Limits.MaxBoundaryLength && Ascii.IsValid(boundary)
            ? boundary
            : throw new S3Exception(S3Errors.MalformedPOSTRequest);
    }
}

/// <summary>One field of a form.</summary>
/// <param name="Name">Name as sent; case does not matter.</param>
internal sealed record FormField(string Name, string Value);
