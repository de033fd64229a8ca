using System.Formats.Asn1;
using System.Text;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Ldap;

/// <summary>The application tags of the LDAP messages that this client uses (RFC 4511, appendix B).</summary>
internal enum LdapOperation
{
    BindRequest = 0,
    BindResponse = 1,
    SearchRequest = 3,
    SearchEntry = 4,
    SearchDone = 5,
    SearchReference = 19,
    ExtendedRequest = 23,
    ExtendedResponse = 24,
}

/// <summary>The result codes that this client distinguishes.</summary>
internal enum LdapResult
{
    Success = 0,
    OperationsError = 1,
    TimeLimitExceeded = 3,
    SizeLimitExceeded = 4,
    StrongerAuthRequired = 8,
    Referral = 10,
    AdminLimitExceeded = 11,
    ConfidentialityRequired = 13,
    NoSuchObject = 32,
    InvalidDnSyntax = 34,
    InvalidCredentials = 49,
    InsufficientAccessRights = 50,
    Busy = 51,
    Unavailable = 52,
    Other = 80,
}

/// <summary>An entry that a search has returned.</summary>
/// <param name="Attributes">The values by case-insensitive attribute name.</param>
internal sealed record LdapEntry(string Dn, ILookup<string, byte[]> Attributes)
{
    public IEnumerable<string> Texts(string attribute) =>
        Attributes[attribute].Select(value => Encoding.UTF8.GetString(value));

    public string? Find(string attribute) => Texts(attribute).FirstOrDefault();
}

/// <summary>A message from an LDAP server.</summary>
internal sealed record LdapResponse(int MessageId, LdapOperation Operation, int SizeBytes)
{
    public const int MaxBytes = 256 * 1024;

    private const int MaxDnLength = 2048;

    public LdapResult Result { get; private init; }

    /// <summary>The result with the server's explanation, escaped for logs.</summary>
    public string Description { get; private init; } = "";

    public LdapEntry? Entry { get; private init; }

    /// <summary>Reads one message and nothing more, so that no plaintext is left in a buffer when StartTLS begins.</summary>
    /// <exception cref="IOException">The stream has ended, or the message is invalid or too large.</exception>
    public static async Task<LdapResponse> ReadAsync(Stream stream, CancellationToken cancellationToken)
    {
        var header = new byte[4];
        await stream.ReadExactlyAsync(header.AsMemory(0, 2), cancellationToken);
        if (header[0] != 0x30 || header[1] is 0x80 or > 0x84)
        {
            throw new LdapException(
                "The response is not an LDAP message. Check the port, and whether it needs ldaps:// or ldap://."
            );
        }

        long length = header[1];
        if (length > 0x80)
        {
            var count = header[1] & 0x7F;
            await stream.ReadExactlyAsync(header.AsMemory(0, count), cancellationToken);
            length = header.Take(count).Aggregate(0L, (sum, next) => (sum << 8) | next);
        }

        var content =
            length <= MaxBytes
                ? new byte[length]
                : throw new LdapException($"A response is larger than {MaxBytes >> 10} KiB.");
        await stream.ReadExactlyAsync(content, cancellationToken);
        try
        {
            return Parse(content);
        }
        catch (Exception e) when (e is AsnContentException or DecoderFallbackException)
        {
            throw new LdapException("A response is malformed.", e);
        }
    }

    private static LdapResponse Parse(byte[] content)
    {
        var message = new AsnReader(content, AsnEncodingRules.BER);
        if (!message.TryReadInt32(out var id) || message.PeekTag() is not { TagClass: TagClass.Application } tag)
        {
            throw new AsnContentException();
        }

        var body = message.ReadSequence(tag);
        var response = new LdapResponse(id, (LdapOperation)tag.TagValue, content.Length);
        if (response.Operation is LdapOperation.SearchEntry or LdapOperation.SearchReference)
        {
            return response.Operation == LdapOperation.SearchEntry
                ? response with
                {
                    Entry = ReadEntry(body),
                }
                : response;
        }

        var code = body.ReadEnumeratedBytes().ToArray() is { Length: <= 3 } bytes and [< 0x80, ..]
            ? bytes.Aggregate(0, (sum, next) => (sum << 8) | next)
            : throw new AsnContentException();
        _ = body.ReadOctetString();
        var explanation = Encoding.UTF8.GetString(body.ReadOctetString()).TrimEnd('\0', '\n', ' ');
        return response with
        {
            Result = (LdapResult)code,
            Description =
                $"result {code}"
                + (Enum.IsDefined((LdapResult)code) ? $" ({(LdapResult)code})" : "")
                + (explanation.Length == 0 ? "" : ": " + LogText.Escape(explanation, maxLength: 200)),
        };
    }

    private static LdapEntry ReadEntry(AsnReader body)
    {
        var dn = StrictText.Utf8.GetString(body.ReadOctetString());
        var values = new List<(string Name, byte[] Value)>();
        for (var attributes = body.ReadSequence(); attributes.HasData; )
        {
            var attribute = attributes.ReadSequence();
            var name = StrictText.Utf8.GetString(attribute.ReadOctetString());
            for (var set = attribute.ReadSetOf(); set.HasData; )
            {
                values.Add((name, set.ReadOctetString()));
            }
        }

        return dn.Length <= MaxDnLength
            ? new LdapEntry(
                dn,
                values.ToLookup(pair => pair.Name, pair => pair.Value, StringComparer.OrdinalIgnoreCase)
            )
            : throw new LdapException($"An entry's DN has more than {MaxDnLength} characters.");
    }
}
