using System.Text;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Access;

/// <summary>PutBucketPolicy: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketPolicy.html</summary>
internal sealed class PutBucketPolicy(BucketConfigurations configurations, PrincipalBinding binding) : IS3Operation
{
    private const string ConfirmHeader = "x-amz-confirm-remove-self-bucket-access";

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static S3OperationDefinition Definition { get; } = new("PutBucketPolicy", "PUT", S3Resource.Bucket)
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
        PolicyDocument policy;
        string storedPolicy;
        try
        {
            var text = StrictUtf8.GetString(bytes);
            BucketPolicyRules.CheckSize(text);
            policy = PolicyDocument.Parse(text, PolicyKind.Bucket, request.Bucket.Name);
            storedPolicy = await binding.BindAsync(text, policy, cancellationToken);
        }
        catch (PolicyException e)
        {
            var error = S3Errors.MalformedPolicy.WithMessage(e.Message);
            return e.Detail is null ? error : error.With("Detail", e.Detail);
        }
        catch (DecoderFallbackException)
        {
            return S3Errors.MalformedPolicy.WithMessage("This policy contains invalid Json");
        }

        if (BucketAccess.ForBucket(request.Bucket).Block.BlockPublicPolicy && PublicPolicy.IsPublic(policy))
        {
            return S3Errors.AccessDenied.WithMessage("Public policies are prevented by the BlockPublicPolicy setting of the bucket's public access block.");
        }

        if (LocksOutCaller(request, policy))
        {
            return S3Errors.AccessDenied.WithMessage(
                $"This policy would prevent you from changing the bucket policy again. To apply it anyway, set {ConfirmHeader} to true.");
        }

        return await configurations.SetAsync(request, BucketAccess.PolicyName, storedPolicy, cancellationToken) is { } failed ? failed : S3Response.NoContent();
    }

    // Checks whether the new policy denies s3:PutBucketPolicy to the caller, who could then not change the policy again. The account root
    // can never be locked out.
    private static bool LocksOutCaller(S3Request request, PolicyDocument policy)
    {
        if (request.Caller is Caller.Account { HasFullAccountAccess: true }
            || string.Equals(request.Header(ConfirmHeader), "true", StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        var policyRequest = new PolicyRequest(
            "s3:PutBucketPolicy", BucketPolicyRules.Arn(request.Bucket.Name, key: null), PolicyCallers.Of(request.Caller), NoConditionKeys.Instance);
        return policy.Evaluate(policyRequest) == PolicyDecision.Deny;
    }
}
