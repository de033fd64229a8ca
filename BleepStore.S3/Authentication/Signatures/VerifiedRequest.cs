using System.Collections.Concurrent;
using BleepStore.S3.Authentication.Forms;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>An authenticated request. Only the nested <see cref="Verifier"/> can construct one, so handlers cannot bypass signature verification.</summary>
internal sealed partial class VerifiedRequest
{
    private VerifiedRequest(
        IncomingRequest incoming,
        Signer? signer,
        PayloadMode payload,
        bool isPresigned,
        DateTimeOffset verifiedAt
    )
    {
        Incoming = incoming;
        Signer = signer;
        Caller = signer is null ? Caller.Anonymous.Instance : signer.Value.Credential.Caller;
        VerifiedAt = verifiedAt;
        Payload = payload;
        IsPresigned = isPresigned;
    }

    /// <summary>The request as it was sent.</summary>
    public IncomingRequest Incoming { get; }

    public Caller Caller { get; private init; }

    /// <summary>The credential that signed the request, or null for an anonymous request.</summary>
    public Signer? Signer { get; }

    /// <summary>When the signature was verified. A recheck does not change this time.</summary>
    public DateTimeOffset VerifiedAt { get; }

    /// <summary>How the body must be verified as it is read.</summary>
    public PayloadMode Payload { get; }

    /// <summary>True when the signature came in the query string.</summary>
    public bool IsPresigned { get; }

    /// <summary>The region of a SigV4 signature in the header or query string. Null for other requests, and for derived ones.</summary>
    public string? SignedRegion { get; private init; }

    /// <summary>The form upload's constraints, or null for other requests.</summary>
    public FormUpload? Upload { get; private init; }

    /// <summary>
    /// The budget that all authorization decisions of this request share, or null if only each decision is limited. Requests that are derived from
    /// this one share the budget.
    /// </summary>
    public WorkBudget? BatchBudget { get; set; }

    /// <summary>The latest comparison of each policy condition in a batch, or null outside a batch.</summary>
    public ConcurrentDictionary<object, (string Value, bool Matches)>? BatchComparisons { get; set; }

    public bool IsSigned => Caller is Caller.Account;

    /// <summary>The bucket from the path or host name, or null for a service-level request.</summary>
    public string? Bucket => Incoming.Bucket;

    /// <summary>The decoded object key, or null for service and bucket requests.</summary>
    public string? Key => Incoming.Key;

    public S3Query Query => Incoming.Query;

    /// <summary>The header's value, or null when absent.</summary>
    public string? Header(string name) => Incoming.Header(name);

    /// <summary>Returns a request from the same caller that has another key or other headers. The result must be authorized separately.</summary>
    public VerifiedRequest With(string? key, IHeaderDictionary headers) =>
        new(Incoming with { Key = key, Headers = headers }, Signer, Payload, IsPresigned, VerifiedAt)
        {
            Upload = Upload,
        };

    /// <summary>Returns a request from the same caller that uploads part of this request's body, which must already be verified.</summary>
    public VerifiedRequest WithContent(Stream content, long length) =>
        new(
            Incoming with
            {
                Body = content,
                ContentLength = length,
            },
            Signer,
            new PayloadMode.Unsigned(),
            IsPresigned,
            VerifiedAt
        );

    /// <summary>Returns the headers with the given prefix, keyed by lowercase name.</summary>
    public IReadOnlyDictionary<string, string> HeadersStartingWith(string prefix)
    {
        var found = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var header in Incoming.Headers)
        {
            if (header.Key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
            {
                found[header.Key.ToLowerInvariant()] = header.Value.ToString();
            }
        }

        return found;
    }
}
