using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>Limits the total policy evaluation of a request that authorizes many objects or buckets before it responds.</summary>
internal static class AuthorizationBatch
{
    // Loading an identity or a policy takes time even if none of its statements apply.
    private const int StepsPerRecord = 64;

    /// <summary>Makes the request's further decisions share one budget. Do not call this for a response that streams without an end.</summary>
    public static void Begin(VerifiedRequest request)
    {
        request.BatchBudget ??= new WorkBudget(PolicyLimits.StepsPerBatch);
        request.BatchComparisons ??= new(ReferenceEqualityComparer.Instance);
    }

    /// <summary>Adds the work of one decision to the request's batch, if there is one.</summary>
    /// <exception cref="S3Exception">AccessDenied: the budget is exhausted. The whole request fails, so that no listing is silently incomplete.</exception>
    public static void Charge(VerifiedRequest request, PolicyEvaluation evaluation, PrincipalPolicies? policies)
    {
        if (
            request.BatchBudget?.TrySpend(
                evaluation.Budget.Spent + (StepsPerRecord * (1L + (policies?.RecordCount ?? 0)))
            ) == false
        )
        {
            throw new S3Exception(
                S3Errors.AccessDenied.WithMessage(
                    "The policies take too long to evaluate for this request. Request fewer items at once, or simplify the policies."
                )
            );
        }
    }
}
