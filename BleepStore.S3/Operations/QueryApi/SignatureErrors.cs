using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi;

/// <summary>Maps S3 authentication errors to IAM and STS errors, omitting S3's signature diagnostics.</summary>
internal static class SignatureErrors
{
    public static QueryError ToQueryError(S3Error error) => Map(error).WithCause(error.Cause);

    private static QueryError Map(S3Error error) =>
        error.Code switch
        {
            "InvalidAccessKeyId" or "InvalidToken" => QueryErrors.InvalidClientTokenId,
            "ExpiredToken" => QueryErrors.ExpiredToken,
            "SignatureDoesNotMatch" => QueryErrors.SignatureDoesNotMatch,
            "RequestTimeTooSkewed" => QueryErrors.RequestExpired,
            "AccessDenied" => QueryErrors.AccessDenied.WithMessage(error.Message),
            "SlowDown" => QueryErrors.ServiceUnavailable.WithMessage(error.Message),
            "DeclaredSetting" => new QueryError(error.Status, error.Code, error.Message),
            "InvalidURI" => QueryErrors.MalformedInput,
            "IncompleteBody" => QueryErrors.MalformedInput.WithMessage(error.Message),
            _ => QueryErrors.IncompleteSignature.WithMessage(error.Message),
        };
}
