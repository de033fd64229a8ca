using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>Resolves managed policies by ARN.</summary>
internal static class ManagedPolicyLookup
{
    private const int MinArnLength = 20;
    private const int MaxArnLength = 2048;

    /// <summary>Resolves <c>PolicyArn</c> to an AWS managed policy or a policy in the caller's account.</summary>
    /// <param name="version">The requested version, used in error messages.</param>
    /// <exception cref="QueryException">NoSuchEntity if the policy does not exist; ValidationError or InvalidInput if the ARN is invalid.</exception>
    public static async ValueTask<ManagedPolicy> GetManagedPolicyAsync(
        this IMetadataStore metadata,
        QueryRequest request,
        CancellationToken cancellationToken,
        string? version = null
    )
    {
        var arn = request.Get("PolicyArn");
        if (arn.Length is < MinArnLength or > MaxArnLength)
        {
            throw QueryRequest.Invalid(
                "PolicyArn",
                arn,
                $"Member must have length between {MinArnLength} and {MaxArnLength}"
            );
        }

        return await metadata.FindManagedPolicyAsync(request.AccountId, arn, cancellationToken)
            ?? throw new QueryException(
                IdentityArn.TryParse(arn) is { Type: "policy" }
                    ? QueryErrors.NoSuchEntity.WithMessage(
                        $"Policy {arn} {(version is null ? "" : $"version {version} ")}does not exist or is not attachable."
                    )
                    : QueryErrors.InvalidInput.WithMessage($"ARN {arn} is not valid.")
            );
    }

    /// <summary>Resolves <c>PolicyArn</c> to a policy that the caller's account can change.</summary>
    /// <exception cref="QueryException">AccessDenied for an AWS managed policy, or an error from <see cref="GetManagedPolicyAsync"/>.</exception>
    public static async ValueTask<ManagedPolicy> GetCustomerManagedPolicyAsync(
        this IMetadataStore metadata,
        QueryRequest request,
        CancellationToken cancellationToken
    )
    {
        var policy = await metadata.GetManagedPolicyAsync(request, cancellationToken);
        return ManagedPolicy.FindAwsManaged(policy.Arn) is null
            ? policy
            : throw new QueryException(
                QueryErrors.AccessDenied.WithMessage($"AWS managed policies cannot be changed: {policy.Arn}")
            );
    }

    /// <summary>Returns the AWS managed policy or the account's own policy that has this ARN, or null if there is none.</summary>
    public static async ValueTask<ManagedPolicy?> FindManagedPolicyAsync(
        this IMetadataStore metadata,
        string accountId,
        string arn,
        CancellationToken cancellationToken
    )
    {
        if (ManagedPolicy.FindAwsManaged(arn) is { } common)
        {
            return common;
        }

        if (IdentityArn.TryParse(arn) is not { Type: "policy" } parsed)
        {
            return null;
        }

        var record = await metadata.FindIdentityAsync(accountId, IdentityKind.Policy, parsed.Name, cancellationToken);
        return record is not null && IdentityArn.Of(record) == arn ? ManagedPolicy.Of(record) : null;
    }
}
