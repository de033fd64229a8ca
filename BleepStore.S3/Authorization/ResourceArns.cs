using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>Names the resource of a permission check as policies do.</summary>
internal static class ResourceArns
{
    extension(AuthorizationRequest request)
    {
        /// <summary>The ARN of the target resource.</summary>
        public string Resource => BucketPolicyRules.Arn(request.Requirement.Bucket ?? "*", request.Requirement.Key);
    }
}
