using BleepStore.Api.Requests;
using BleepStore.Api.Wire.Protocol;

namespace BleepStore.Api.Operations.Access;

/// <summary>The ownership check shared by bucket policy operations.</summary>
internal static class BucketPolicyAccess
{
    /// <summary>Returns MethodNotAllowed for callers outside the bucket owner's account, even if the policy grants them access.</summary>
    public static S3Error? CheckOwner(S3Request request) => request.CallerId == request.Bucket.OwnerId ? null : S3Errors.MethodNotAllowed;
}
