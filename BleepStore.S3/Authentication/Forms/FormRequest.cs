using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Authentication.Forms;

/// <summary>
/// Converts a form upload to the equivalent PUT request: the fields become headers and the file becomes the body. Form uploads can then
/// share the authorization and storage code of PutObject.
/// </summary>
internal static class FormRequest
{
    // IAM and bucket policy conditions use these headers, so form fields must not override them.
    private static readonly string[] PreservedHeaders =
    [
        "User-Agent",
        "Referer",
        "Origin",
        "Expect",
        "x-amz-expected-bucket-owner",
        "amz-sdk-invocation-id",
    ];

    // These fields identify the object or sign the form, and do not become headers.
    private static readonly FrozenSet<string> NonHeaderFields = FrozenSet.ToFrozenSet(
        [
            "key",
            "bucket",
            "policy",
            "signature",
            "x-amz-signature",
            "AWSAccessKeyId",
            "x-amz-algorithm",
            "x-amz-credential",
            "x-amz-date",
        ],
        StringComparer.OrdinalIgnoreCase
    );

    /// <summary>Creates the equivalent request.</summary>
    /// <exception cref="S3Exception">The key is missing, empty or too long, a field is duplicated, or the tags are invalid.</exception>
    public static IncomingRequest Create(IncomingRequest request, PostForm form)
    {
        var headers = new HeaderDictionary();
        foreach (var field in form.Fields)
        {
            if (!NonHeaderFields.Contains(field.Name) && !PostPolicy.IsIgnored(field.Name))
            {
                var (name, value) = ToHeader(field);
                if (!headers.TryAdd(name, value))
                {
                    throw new S3Exception(
                        S3Errors.Argument(field.Name, field.Value, "A form field was given more than once.")
                    );
                }
            }
        }

        foreach (var name in PreservedHeaders)
        {
            headers.Remove(name);
            if (request.Headers.TryGetValue(name, out var sent))
            {
                headers[name] = sent;
            }
        }

        return new IncomingRequest
        {
            Method = request.Method,
            RawPath = request.RawPath,
            Query = request.Query,
            Headers = headers,
            Host = request.Host,
            RemoteAddress = request.RemoteAddress,
            Origin = request.Origin,
            IsTls = request.IsTls,
            TlsVersion = request.TlsVersion,
            Bucket = request.Bucket,
            Key = ReadKey(form),
            IsVirtualHostStyle = request.IsVirtualHostStyle,
            Dialect = request.Dialect,
            RequestId = request.RequestId,
            Body = form.File,
            ContentLength = null,
        };
    }

    private static (string Name, string Value) ToHeader(FormField field) =>
        field.Name.Equals("acl", StringComparison.OrdinalIgnoreCase) ? ("x-amz-acl", field.Value)
        : field.Name.Equals("tagging", StringComparison.OrdinalIgnoreCase)
            ? ("x-amz-tagging", ToTaggingHeader(field.Value))
        : (field.Name, field.Value);

    // The form field holds tags as XML, while the header uses query string syntax.
    private static string ToTaggingHeader(string document) =>
        string.Join(
            '&',
            Tags.FromXml(Encoding.UTF8.GetBytes(document))
                .Select(tag =>
                    $"{PercentEncoding.Encode(tag.Key, keepSlash: false)}={PercentEncoding.Encode(tag.Value, keepSlash: false)}"
                )
        );

    private static string ReadKey(PostForm form)
    {
        var key = form.Find("key")
            ?? throw new S3Exception(
                S3Errors.Argument(
                    "key",
                    "",
                    "Bucket POST must contain a field named 'key'.  If it is specified, please check the order of the fields."
                )
            );
        var size = Encoding.UTF8.GetByteCount(key);
        return size == 0
                ? throw new S3Exception(S3Errors.Argument("key", "", "User key must have a length greater than 0."))
            : size <= S3Limits.MaxKeyBytes ? key
            : throw new S3Exception(
                S3Errors
                    .KeyTooLongError.With("Size", size.ToString(CultureInfo.InvariantCulture))
                    .With("MaxSizeAllowed", S3Limits.MaxKeyBytes.ToString(CultureInfo.InvariantCulture))
            );
    }
}
