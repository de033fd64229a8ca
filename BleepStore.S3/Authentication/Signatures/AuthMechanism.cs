using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>
/// How a request is signed. One signature parameter, such as <c>X-Amz-Credential</c>, is enough to select a mechanism. A request with an
/// incomplete signature is therefore rejected, not treated as anonymous.
/// </summary>
internal enum AuthMechanism
{
    None,
    V4Header,
    V4Query,
    V2Header,
    V2Query,
}

/// <summary>Detects a request's authentication mechanism.</summary>
internal static class AuthMechanisms
{
    /// <summary>The cause for a presigned URL that has only some of its parameters.</summary>
    public const string IncompleteUrlCause =
        "The presigned URL lacks some of its signature parameters. Possible causes: a shell cut it off at an ampersand, so put it in quotes; "
        + "it was copied from HTML or JSON with escaped ampersands; or it was encoded twice.";

    // The header is never quoted, because it can hold a password.
    private const string ForeignHeaderCause =
        "The Authorization header is not an S3 signature. Possible causes: a proxy with its own sign-in replaced it; "
        + "or the client sent a password or a bearer token.";

    private const string SignedTwiceCause =
        "The request has an Authorization header and a second credential. Possible causes: the client sent its own header to a presigned URL, "
        + "for example after a redirect; or a proxy added one.";

    private const string MultipleMechanismsMessage =
        "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, "
        + "Signature query string parameter or the Authorization header should be specified";

    /// <summary>Returns the mechanism that the request uses.</summary>
    /// <exception cref="S3Exception">InvalidArgument or InvalidRequest: the request uses multiple mechanisms or an unsupported one.</exception>
    public static AuthMechanism Detect(IncomingRequest request, SignatureV2Mode signatureV2)
    {
        var query = FromQuery(request.Query);
        if (!request.Headers.TryGetValue("Authorization", out var authorization))
        {
            return query == AuthMechanism.V2Query && signatureV2 == SignatureV2Mode.Off
                ? throw V2NotAllowed(signatureV2)
                : query;
        }

        if (query != AuthMechanism.None || authorization.Count > 1)
        {
            throw new S3Exception(
                S3Errors
                    .Argument("Authorization", authorization.ToString(), MultipleMechanismsMessage)
                    .WithCause(SignedTwiceCause)
            );
        }

        // An empty Authorization header is a failed authentication attempt, not an anonymous request.
        return authorization.ToString() is { Length: > 0 } text
            ? FromHeader(text, signatureV2)
            : throw new S3Exception(S3Errors.AccessDenied.WithCause("The Authorization header is empty."));
    }

    /// <summary>Creates the error for a Signature Version 2 request that the configuration rules out.</summary>
    public static S3Exception V2NotAllowed(SignatureV2Mode mode, string usage = "") =>
        new(
            NotSupported()
                .Error.WithCause(
                    $"The request uses Signature Version 2{usage}, but auth.signature_v2 is '{mode.ToString().ToLowerInvariant()}'. "
                        + "Make the client use Version 4."
                )
        );

    private static S3Exception NotSupported() =>
        new(
            S3Errors.InvalidRequest.WithMessage(
                "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256."
            )
        );

    private static AuthMechanism FromHeader(string authorization, SignatureV2Mode signatureV2)
    {
        var space = authorization.IndexOf(' ', StringComparison.Ordinal);
        if (space <= 0)
        {
            const string oneSpace = "Authorization header is invalid -- one and only one ' ' (space) required.";
            throw new S3Exception(S3Errors.Argument("Authorization", authorization, oneSpace));
        }

        return authorization.AsSpan(0, space) switch
        {
            SignatureV4.Algorithm => AuthMechanism.V4Header,
            "AWS" when !authorization.Contains(':', StringComparison.Ordinal) => throw new S3Exception(
                S3Errors.Argument(
                    "Authorization",
                    authorization,
                    "AWS authorization header is invalid.  Expected AwsAccessKeyId:signature"
                )
            ),
            "AWS" => signatureV2 != SignatureV2Mode.Off ? AuthMechanism.V2Header : throw V2NotAllowed(signatureV2),
            "AWS4-ECDSA-P256-SHA256" => throw NotSupported(),
            _ => throw new S3Exception(
                S3Errors
                    .Argument("Authorization", authorization, "Unsupported Authorization Type")
                    .WithCause(ForeignHeaderCause)
            ),
        };
    }

    private static AuthMechanism FromQuery(S3Query query)
    {
        var found = AuthMechanism.None;
        foreach (var parameter in query.Parameters)
        {
            var claimed = parameter.Name switch
            {
                "X-Amz-Algorithm" or "X-Amz-Credential" or "X-Amz-Signature" => AuthMechanism.V4Query,
                "X-Amz-SignedHeaders" or "X-Amz-Expires" => AuthMechanism.V4Query,
                "AWSAccessKeyId" or "Signature" => AuthMechanism.V2Query,
                _ => AuthMechanism.None,
            };
            if (claimed != AuthMechanism.None && found != AuthMechanism.None && claimed != found)
            {
                throw new S3Exception(S3Errors.Argument("Authorization", "", MultipleMechanismsMessage));
            }

            found = claimed == AuthMechanism.None ? found : claimed;
        }

        return found;
    }
}
