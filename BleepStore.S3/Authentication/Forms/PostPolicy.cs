using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Forms;

/// <summary>
/// The signed policy of a form upload: its expiration, field conditions and file size range. See
/// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-HTTPPOSTConstructPolicy.html
/// </summary>
internal sealed class PostPolicy
{
    private static readonly JsonDocumentOptions Json = new() { AllowTrailingCommas = true, MaxDepth = 8 };

    private PostPolicy(
        DateTimeOffset expiration,
        ImmutableArray<PostPolicyCondition> conditions,
        ContentLengthRange length
    )
    {
        Expiration = expiration;
        Conditions = conditions;
        Length = length;
    }

    public DateTimeOffset Expiration { get; }

    public ImmutableArray<PostPolicyCondition> Conditions { get; }

    /// <summary>The allowed file size.</summary>
    public ContentLengthRange Length { get; }

    /// <summary>
    /// Returns true for form fields that are allowed without a matching policy condition: the policy and signature fields, the file, and
    /// <c>x-ignore-*</c>.
    /// </summary>
    public static bool IsExempt(string field) =>
        IsIgnored(field)
        || field.Equals("policy", StringComparison.OrdinalIgnoreCase)
        || field.Equals("x-amz-signature", StringComparison.OrdinalIgnoreCase)
        || field.Equals("signature", StringComparison.OrdinalIgnoreCase)
        || field.Equals("AWSAccessKeyId", StringComparison.OrdinalIgnoreCase)
        || field.Equals("file", StringComparison.OrdinalIgnoreCase);

    public static bool IsIgnored(string field) => field.StartsWith("x-ignore-", StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses the Base64-encoded <c>policy</c> field.</summary>
    /// <exception cref="S3Exception">InvalidPolicyDocument.</exception>
    public static PostPolicy Parse(string base64)
    {
        try
        {
            var text = StrictText.Utf8.GetString(Convert.FromBase64String(base64));
            using var document = JsonDocument.Parse(ConvertS3Escapes(text), Json);
            return Read(document.RootElement);
        }
        catch (Exception e) when (e is FormatException or DecoderFallbackException)
        {
            throw new S3Exception(Invalid("invalid Base64 encoding."), e);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new S3Exception(Invalid("Invalid JSON."), e);
        }
    }

    /// <summary>Throws if the form violates the policy.</summary>
    /// <param name="bucket">The bucket in the request URL.</param>
    /// <exception cref="S3Exception">AccessDenied, with the reason.</exception>
    public void Check(string bucket, PostForm form, DateTimeOffset now)
    {
        if (now >= Expiration)
        {
            var times =
                $"The POST policy expired at {RequestTime.ToExtended(Expiration)}. The server's time is {RequestTime.ToExtended(now)}.";
            throw new S3Exception(Denied("Policy expired.").Error.WithCause(times));
        }

        foreach (var condition in Conditions)
        {
            // Use the bucket from the URL, not a form field named bucket.
            var value = condition.Field.Equals("bucket", StringComparison.OrdinalIgnoreCase)
                ? bucket
                : form.Find(condition.Field);
            if (!condition.IsMetBy(value))
            {
                // The condition's value can be a session token or a customer key, so the cause names only the field.
                var cause =
                    $"The form field {LogText.Quote(condition.Field)} does not meet its condition in the POST policy.";
                throw new S3Exception(Denied($"Policy Condition failed: {condition}").Error.WithCause(cause));
            }
        }

        foreach (var field in form.Fields.Select(field => field.Name).Append("bucket"))
        {
            if (
                !IsExempt(field)
                && !Conditions.Any(condition => condition.Field.Equals(field, StringComparison.OrdinalIgnoreCase))
            )
            {
                throw Denied($"Extra input fields: {field.ToLowerInvariant()}");
            }
        }
    }

    private static PostPolicy Read(JsonElement root)
    {
        DateTimeOffset? expiration = null;
        JsonElement? conditions = null;
        foreach (var property in root.EnumerateObject())
        {
            switch (property.Name)
            {
                case "expiration" when expiration is null:
                    expiration = ReadTime(property.Value);
                    break;
                case "conditions" when conditions is null:
                    conditions =
                        property.Value.ValueKind == JsonValueKind.Array
                            ? property.Value
                            : throw new S3Exception(Invalid("Invalid 'conditions' value: must be a List."));
                    break;
                default:
                    throw new S3Exception(Invalid($"Unexpected: '{property.Name}'"));
            }
        }

        if (expiration is not { } until)
        {
            throw new S3Exception(Invalid("Policy missing expiration."));
        }

        if (conditions is not { } list)
        {
            throw new S3Exception(Invalid("Policy missing conditions."));
        }

        var length = ContentLengthRange.Any;
        var fieldConditions = ImmutableArray.CreateBuilder<PostPolicyCondition>();
        foreach (var element in list.EnumerateArray())
        {
            if (element.ValueKind == JsonValueKind.Object)
            {
                fieldConditions.Add(ReadSimple(element));
            }
            else if (ContentLengthRange.TryRead(element) is { } range)
            {
                length = length.Intersect(range);
            }
            else
            {
                fieldConditions.Add(ReadOperation(element));
            }
        }

        return new PostPolicy(until, fieldConditions.ToImmutable(), length);
    }

    private static DateTimeOffset ReadTime(JsonElement element) =>
        element.ValueKind is not (JsonValueKind.String or JsonValueKind.Number)
            ? throw InvalidJson()
            : Timestamp.Parse(element.ToString(), TimestampSyntax.Rfc3339)
                ?? throw new S3Exception(Invalid($"Invalid 'expiration' value: '{element}'"));

    private static PostPolicyCondition ReadSimple(JsonElement element)
    {
        var properties = element.EnumerateObject().ToList();
        if (properties.Count != 1)
        {
            throw new S3Exception(
                Invalid("Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.")
            );
        }

        return properties[0].Value.ValueKind == JsonValueKind.String
            ? new PostPolicyCondition(properties[0].Name, IsPrefix: false, properties[0].Value.GetString()!)
            : throw new S3Exception(Invalid("Invalid Simple-Condition: value must be a string."));
    }

    private static PostPolicyCondition ReadOperation(JsonElement element)
    {
        if (element.ValueKind != JsonValueKind.Array)
        {
            throw new S3Exception(Invalid("Invalid condition test: must be a List or Object."));
        }

        var items = element.EnumerateArray().ToList();
        if (items.Count == 0)
        {
            throw new S3Exception(Invalid("Invalid Condition: missing operation identifier."));
        }

        if (items.Exists(item => item.ValueKind != JsonValueKind.String))
        {
            throw InvalidJson();
        }

        var operation = items[0].GetString()!;
        var isPrefix = operation.Equals("starts-with", StringComparison.OrdinalIgnoreCase);
        if (!isPrefix && !operation.Equals("eq", StringComparison.OrdinalIgnoreCase))
        {
            throw new S3Exception(Invalid($"Invalid Condition: unknown operation '{operation}'."));
        }

        if (items.Count != 3)
        {
            throw WrongNumberOfArguments(operation);
        }

        var field = items[1].GetString()!;
        var value = items[2].GetString()!;
        return field.Length > 1 && field[0] == '$'
            ? new PostPolicyCondition(field[1..], isPrefix, value)
            : new PostPolicyCondition(field, isPrefix, value) { ReferencesField = false };
    }

    /// <summary>The error for a condition that does not have exactly two operands.</summary>
    public static S3Exception WrongNumberOfArguments(string operation) =>
        new(Invalid($"Invalid {operation}: wrong number of arguments."));

    /// <summary>The error for a value of the wrong JSON type.</summary>
    public static S3Exception InvalidJson() => new(Invalid("Invalid JSON."));

    // S3 has two escapes that JSON does not: \$ and \v.
    private static string ConvertS3Escapes(string text)
    {
        if (!text.Contains("\\$", StringComparison.Ordinal) && !text.Contains("\\v", StringComparison.Ordinal))
        {
            return text;
        }

        var plain = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] != '\\' || i + 1 == text.Length)
            {
                plain.Append(text[i]);
                continue;
            }

            i++;
            plain.Append(
                text[i] switch
                {
                    '$' => "$",
                    'v' => "\\u000B",
                    var other => $"\\{other}",
                }
            );
        }

        return plain.ToString();
    }

    private static S3Error Invalid(string reason) =>
        S3Errors.InvalidPolicyDocument.WithMessage($"Invalid Policy: {reason}");

    private static S3Exception Denied(string reason) =>
        new(S3Errors.AccessDenied.WithMessage($"Invalid according to Policy: {reason}"));
}
