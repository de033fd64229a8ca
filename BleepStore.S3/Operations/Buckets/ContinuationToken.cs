using System.Buffers.Text;
using System.Text;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Buckets;

/// <summary>Encodes a listing position as an opaque token.</summary>
internal static class ContinuationToken
{
    public static string Encode(string after) => "1" + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(after));

    /// <summary>Returns the key, prefix or bucket name after which the listing resumes.</summary>
    /// <exception cref="S3Exception">InvalidArgument: the token is malformed.</exception>
    public static string Decode(string token)
    {
        try
        {
            if (token.StartsWith('1') && token.Length > 1)
            {
                return StrictText.Utf8.GetString(Base64Url.DecodeFromChars(token.AsSpan(1)));
            }
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            throw new S3Exception(InvalidTokenError, e);
        }

        throw new S3Exception(InvalidTokenError);
    }

    /// <summary>The error for a malformed token. S3 includes the argument name but omits its value.</summary>
    private static S3Error InvalidTokenError { get; } =
        S3Errors
            .InvalidArgument.WithMessage("The continuation token provided is incorrect")
            .With("ArgumentName", "continuation-token");
}
