using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Cors;

/// <summary>The origins allowed for buckets that have no CORS configuration.</summary>
/// <param name="Origins">Origin patterns with at most one wildcard each. Empty by default.</param>
internal sealed record DefaultOrigins(ImmutableArray<string> Origins)
{
    /// <summary>The CORS rule to apply to those buckets. If null, a standard rule is built from <see cref="Origins"/>.</summary>
    public CorsRule? Rule { get; init; }
}

/// <summary>Evaluates a bucket's CORS rules or the server defaults. CORS only affects browsers and does not replace authorization.</summary>
internal sealed class CorsEvaluator(IMetadataStore metadata, DefaultOrigins defaults)
{
    private static readonly ImmutableArray<string> Methods = ["GET", "PUT", "POST", "DELETE", "HEAD"];

    private readonly CorsRule? _default = defaults.Origins.IsEmpty
        ? null
        : defaults.Rule
            ?? new CorsRule
            {
                AllowedOrigins = defaults.Origins,
                AllowedMethods = Methods,
                AllowedHeaders = ["*"],
                ExposeHeaders =
                [
                    "ETag",
                    "Content-Length",
                    "Content-Range",
                    "Accept-Ranges",
                    "x-amz-request-id",
                    "x-amz-id-2",
                    "x-amz-version-id",
                    "x-amz-delete-marker",
                    "x-amz-mp-parts-count",
                    "x-amz-bucket-region",
                ],
            };

    /// <summary>Returns the CORS result, or null if the request has no Origin header or there are no rules.</summary>
    public async ValueTask<CorsResponse?> FindAsync(IncomingRequest request, CancellationToken cancellationToken) =>
        CorsRequest.Parse(request) is { } corsRequest
        && await FindRulesAsync(request.Bucket, cancellationToken) is { IsDefaultOrEmpty: false } rules
            ? new CorsResponse(corsRequest, rules.FirstOrDefault(corsRequest.IsAllowedBy))
            : null;

    /// <summary>Returns true if the bucket or the server has CORS rules.</summary>
    public bool HasRules(BucketRecord? bucket) =>
        _default is not null || bucket?.Configurations.ContainsKey(CorsConfiguration.Document.Name) == true;

    /// <summary>Handles a preflight request, which requires no authentication.</summary>
    /// <returns>An error or the CORS result.</returns>
    public async ValueTask<(S3Error? Error, CorsResponse? Response)> PreflightAsync(
        IncomingRequest request,
        CancellationToken cancellationToken
    )
    {
        if (CorsRequest.Parse(request) is not { } corsRequest)
        {
            return (S3Errors.BadRequest.WithMessage("Insufficient information. Origin request header needed."), null);
        }

        // Follow the order of checks in S3. An unknown method is rejected before the bucket lookup. PATCH and OPTIONS are also rejected,
        // but only after the lookup.
        var method = request.Header(CorsRequest.MethodHeader) is { Length: > 0 } sent ? sent : null;
        if (method is not (null or "PATCH" or "OPTIONS") && !Methods.Contains(method))
        {
            return (S3Errors.BadRequest.WithMessage($"Invalid Access-Control-Request-Method: {method}"), null);
        }

        if (corsRequest.InvalidHeader is { } invalid)
        {
            return (
                S3Errors.BadRequest.WithMessage(
                    $"Access-Control-Request-Headers \"{invalid}\" contains invalid character."
                ),
                null
            );
        }

        var rules = await FindRulesAsync(request.Bucket, cancellationToken);
        if (rules is not { IsEmpty: false })
        {
            var message = rules is null
                ? "CORSResponse: Bucket not found"
                : "CORSResponse: CORS is not enabled for this bucket.";
            return (Forbidden(message, method, S3Resource.Bucket), null);
        }

        if (method is null || !Methods.Contains(method))
        {
            return (
                S3Errors.BadRequest.WithMessage($"Invalid Access-Control-Request-Method: {method ?? "null"}"),
                null
            );
        }

        var response = new CorsResponse(corsRequest, rules.Value.FirstOrDefault(corsRequest.IsAllowedBy));
        var resource = request.Key is null ? S3Resource.Bucket : S3Resource.Object;
        return (response.Rule is null ? Forbidden(S3Errors.AccessForbidden.Message, method, resource) : null, response);
    }

    private static S3Error Forbidden(string message, string? method, S3Resource resource) =>
        S3Errors
            .AccessForbidden.WithMessage(message)
            .With("Method", method ?? "OPTIONS")
            .With("ResourceType", resource.ToString().ToUpperInvariant());

    /// <summary>
    /// Returns the bucket's rules, falling back to the server defaults. Returns null if the bucket is missing and there are no defaults.
    /// </summary>
    private async ValueTask<ImmutableArray<CorsRule>?> FindRulesAsync(string? name, CancellationToken cancellationToken)
    {
        ImmutableArray<CorsRule> byDefault = _default is null ? [] : [_default];
        var bucket = name is null ? null : await metadata.FindBucketAsync(name, cancellationToken);
        return bucket is not null ? CorsConfiguration.Document.Find(bucket)?.Rules ?? byDefault
            : byDefault.IsEmpty ? null
            : byDefault;
    }
}
