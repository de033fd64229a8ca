using System.Text;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Policies.Minio;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Access;

/// <summary>PutBucketPolicy: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketPolicy.html</summary>
internal sealed partial class PutBucketPolicy(
    BucketConfigurations configurations,
    PrincipalBinding binding,
    ILogger<PutBucketPolicy> logger
) : IS3Operation
{
    private const string ConfirmHeader = "x-amz-confirm-remove-self-bucket-access";

    public static S3OperationDefinition Definition { get; } =
        new("PutBucketPolicy", "PUT", S3Resource.Bucket)
        {
            Summary = "Replaces the policy of a bucket.",
            Query = ["policy"],
            OptionalHeaders = [ConfirmHeader, "x-amz-expected-bucket-owner", .. ObjectHeaders.Integrity],
            RequestBody = S3Body.Json,
            SuccessStatus = 204,
            Errors = [S3Errors.MalformedPolicy, S3Errors.MethodNotAllowed, S3Errors.NoSuchBucket],
            Requirements = request => [AccessRequirement.OnBucket("s3:PutBucketPolicy", permission: null, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        if (BucketPolicyAccess.CheckOwner(request) is { } rejection)
        {
            return rejection;
        }

        using var body = request.OpenBody(BodyRequirements.Document(S3Limits.MaxXmlBytes));
        var bytes = await body.ReadAllAsync(cancellationToken);
        AcceptedPolicy accepted;
        var text = "";
        try
        {
            text = StrictText.Utf8.GetString(bytes);
            BucketPolicyRules.CheckSize(text);
            accepted = await AcceptAsync(request, text, cancellationToken);
        }
        catch (PolicyException e)
        {
            var error = S3Errors.MalformedPolicy.WithMessage(e.Message).WithCause(e.Explain(text));
            return e.Detail is null ? error : error.With("Detail", e.Detail);
        }
        catch (DecoderFallbackException)
        {
            return S3Errors.MalformedPolicy.WithMessage("This policy contains invalid Json");
        }

        if (BucketAccess.ForBucket(request.Bucket).Block.BlockPublicPolicy && PublicPolicy.IsPublic(accepted.Policy))
        {
            return DenialMessage.ForPublicAccessBlock(
                request,
                request.Bucket,
                "s3:PutBucketPolicy",
                "policies",
                "BlockPublicPolicy"
            );
        }

        if (LocksOutCaller(request, accepted.Policy))
        {
            return S3Errors.AccessDenied.WithMessage(
                $"This policy would prevent you from changing the bucket policy again. To apply it anyway, set {ConfirmHeader} to true."
            );
        }

        if (
            await configurations.SetAsync(request, BucketAccess.PolicyName, accepted.Stored, cancellationToken) is
            { } failed
        )
        {
            return failed;
        }

        if (accepted.Changes.Length > 0)
        {
            Log.Translated(logger, request.Bucket.Name, LogText.Escape(accepted.Changes, BucketPolicyRules.MaxBytes));
        }

        if (
            request.Incoming.Dialect.IsMinio
            && MinioBucketPolicy.FindAnonymousForm(accepted.Stored, request.Bucket.Name) is { } anonymousForm
        )
        {
            Log.DeniesSignedRequests(logger, request.Bucket.Name, anonymousForm);
        }

        return S3Response.NoContent();
    }

    // A policy that is valid on AWS always keeps AWS's meaning. Only one that AWS rejects is read as MinIO's.
    private async ValueTask<AcceptedPolicy> AcceptAsync(
        S3Request request,
        string text,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket.Name;
        try
        {
            var policy = PolicyDocument.Parse(text, PolicyKind.Bucket, bucket);
            await RejectNewAsync(request, [.. UnmatchableStatements.Find(policy)], cancellationToken);
            return new AcceptedPolicy(policy, await binding.BindAsync(text, policy, cancellationToken), Changes: "");
        }
        catch (PolicyException) when (request.Incoming.Dialect.IsMinio)
        {
            if (MinioBucketPolicy.FindTranslation(text, bucket) is not { } translation)
            {
                throw;
            }

            var policy = PolicyDocument.Parse(translation.Document, PolicyKind.Bucket, bucket);
            await RejectNewAsync(request, MinioFlaws.Find(text, policy, PolicyKind.Bucket), cancellationToken);
            var stored = await binding.BindAsync(translation.Document, policy, cancellationToken);
            return new AcceptedPolicy(policy, stored, string.Join(' ', translation.Changes));
        }
    }

    private async ValueTask RejectNewAsync(
        S3Request request,
        List<StatementFlaw> flaws,
        CancellationToken cancellationToken
    )
    {
        IEnumerable<StatementFlaw> known = [];
        if (flaws.Count > 0 && request.Bucket.Configurations.TryGetValue(BucketAccess.PolicyName, out var stored))
        {
            var shown = await binding.UnbindAsync(stored, cancellationToken);
            known = UnmatchableStatements.Find(PolicyCache.Compile(shown, PolicyKind.Bucket));
        }

        if (StatementFlaw.FindNew(flaws, known) is { } flaw)
        {
            throw new PolicyException(UnmatchableStatements.Message, $"The policy's {flaw.Description}.");
        }
    }

    // Checks whether the new policy denies s3:PutBucketPolicy to the caller, who could then not change the policy again. The account root
    // can never be locked out.
    private static bool LocksOutCaller(S3Request request, PolicyDocument policy)
    {
        if (
            request.Caller is Caller.Account { HasFullAccountAccess: true }
            || string.Equals(request.Header(ConfirmHeader), "true", StringComparison.OrdinalIgnoreCase)
        )
        {
            return false;
        }

        var policyRequest = new PolicyRequest(
            "s3:PutBucketPolicy",
            BucketPolicyRules.Arn(request.Bucket.Name, key: null),
            PolicyCallers.Of(request.Caller),
            NoConditionKeys.Instance
        );
        return policy.Evaluate(policyRequest) == PolicyDecision.Deny;
    }

    private sealed record AcceptedPolicy(PolicyDocument Policy, string Stored, string Changes);

    private static partial class Log
    {
        [LoggerMessage(
            5201,
            LogLevel.Warning,
            "Translated the policy of bucket {Bucket} from MinIO's syntax: {Changes}"
        )]
        public static partial void Translated(ILogger logger, string bucket, string changes);

        [LoggerMessage(
            5202,
            LogLevel.Warning,
            "A Deny for * in the policy of bucket {Bucket} also applies to signed requests, including the root user's. "
                + "On MinIO, it applies only to anonymous requests. For MinIO's meaning, set this policy: {Policy}"
        )]
        public static partial void DeniesSignedRequests(ILogger logger, string bucket, string policy);
    }
}
