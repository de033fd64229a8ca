using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Applies a Deny that names a <c>kms:</c> action to SSE-KMS. AWS also requires an Allow; we do not, because keys here have no key policies,
/// which grant that permission on AWS.
/// </summary>
internal sealed class KmsPermissions(
    NamedDenials denials,
    EncryptionSettings settings,
    StoreRegion region,
    TimeProvider time
) : IKmsPermissions
{
    /// <summary>Returns true if the request is anonymous and the object needs a KMS key. AWS never serves such a request, and MinIO does.</summary>
    public static bool IsHiddenFromAnonymous(VerifiedRequest request, EncryptionRecord? encryption) =>
        encryption?.Mode == EncryptionMode.SseKms && !request.IsSigned && !request.Incoming.Dialect.IsMinio;

    /// <inheritdoc/>
    public async ValueTask RequireAsync(
        S3Request request,
        string action,
        BucketRecord bucket,
        string key,
        EncryptionRecord? encryption,
        CancellationToken cancellationToken
    )
    {
        if (action == IKmsPermissions.Decrypt && IsHiddenFromAnonymous(request.Verified, encryption))
        {
            throw new S3Exception(
                S3Errors.AccessDenied.WithCause("The object is encrypted with SSE-KMS, so the request must be signed.")
            );
        }

        if (encryption?.Mode != EncryptionMode.SseKms || request.Caller is not Caller.Account caller)
        {
            return;
        }

        var requirement = new AccessRequirement(action, S3Resource.Bucket, Bucket: bucket.Name, Key: key);
        var check = new AuthorizationRequest(request.Verified, request.Definition, requirement, bucket, Object: null);
        if (await FindDenialAsync(check, encryption, cancellationToken) is { } cause)
        {
            var message =
                $"User: {caller.Arn} is not authorized to perform: {action} on the KMS key '{encryption.KeyId}' with an explicit deny in a policy";
            throw new S3Exception(S3Errors.AccessDenied.WithMessage(message).WithCause(cause));
        }
    }

    /// <summary>Returns the operator's cause if a policy denies the action on an object's key, or null.</summary>
    /// <param name="check">Has the <c>kms:</c> action, and names the object.</param>
    public ValueTask<string?> FindDenialAsync(
        AuthorizationRequest check,
        EncryptionRecord? encryption,
        CancellationToken cancellationToken
    )
    {
        if (
            encryption?.Mode != EncryptionMode.SseKms
            || check.Caller is not Caller.Account { HasFullAccountAccess: false } caller
        )
        {
            return ValueTask.FromResult<string?>(null);
        }

        var arns = ListArns(encryption.KeyId, caller, check.Bucket!);
        var keys = new KmsConditionKeys(
            check,
            encryption,
            region,
            new RequestConditionKeys(check, region, time.GetUtcNow())
        );
        var request = new PolicyRequest(check.Requirement.Action, arns[0], PolicyCallers.Of(caller), keys);
        return denials.FindAsync(caller, request, Covers, cancellationToken);

        // As in a request, an ARN that spells out the key's ID names the key, whatever its region and account.
        bool Covers(PolicyPatterns resources) =>
            resources.IsNegated
            != resources.Patterns.Any(pattern =>
                KmsKeyRing.ResourceOf(pattern.Source) == KmsKeyRing.ResourceOf(encryption.KeyId)
                || arns.Exists(arn => pattern.Matches(arn, request.Evaluation))
            );
    }

    // A key belongs to no account, so it has an ARN in each account that a policy's author could mean. The ID in the request is not used,
    // because the caller could choose an ARN that a NotResource exempts.
    private List<string> ListArns(string keyId, Caller.Account caller, BucketRecord bucket)
    {
        var id = KmsKeyRing.ResourceOf(keyId);
        string[] resources = id.StartsWith("alias/", StringComparison.Ordinal) ? [id, "key/" + id] : ["key/" + id];
        string?[] accounts = [caller.AccountId, bucket.OwnerId, settings.Accounts.RootId];
        var arns = accounts
            .OfType<string>()
            .Distinct(StringComparer.Ordinal)
            .SelectMany(account =>
                resources.Select(resource => $"arn:aws:kms:{region.Name}:{AccountNumber.Of(account)}:{resource}")
            )
            .ToList();

        // MinIO's form.
        arns.Add("arn:aws:kms:::" + id);
        if (
            settings.KmsKeys.Find(keyId) is { } configured
            && configured.Id.StartsWith("arn:", StringComparison.Ordinal)
        )
        {
            arns.Add(configured.Id);
        }

        return arns;
    }

    /// <summary>The keys of the call that S3 makes to KMS: https://docs.aws.amazon.com/kms/latest/developerguide/conditions-kms.html</summary>
    private sealed class KmsConditionKeys(
        AuthorizationRequest check,
        EncryptionRecord encryption,
        StoreRegion region,
        IConditionKeys request
    ) : IConditionKeys
    {
        private const string ContextPrefix = "kms:encryptioncontext:";

        public bool IsUnreliable(string key) => request.IsUnreliable(key);

        public ImmutableArray<string> Find(string key) =>
            key switch
            {
                "kms:viaservice" => [$"s3.{region.Name}.amazonaws.com"],
                "kms:calleraccount" => [AccountNumber.Of(S3Request.IdOf(check.Caller))],
                "kms:requestalias" or "kms:resourcealiases" => FindAlias(),
                "kms:encryptioncontextkeys" => [.. ReadContext().Keys],
                "aws:viaawsservice" => ["true"],
                "aws:calledvia" or "aws:calledviafirst" or "aws:calledvialast" => ["s3.amazonaws.com"],
                _ when key.StartsWith(ContextPrefix, StringComparison.Ordinal) => FindInContext(
                    key[ContextPrefix.Length..]
                ),
                _ when key.StartsWith("s3:", StringComparison.Ordinal) => [],
                _ when key.StartsWith("aws:resourcetag/", StringComparison.Ordinal) => [],
                _ => request.Find(key),
            };

        private ImmutableArray<string> FindAlias() =>
            KmsKeyRing.ResourceOf(encryption.KeyId) is var id && id.StartsWith("alias/", StringComparison.Ordinal)
                ? [id]
                : [];

        private ImmutableArray<string> FindInContext(string name) =>
            [
                .. ReadContext()
                    .Where(pair => pair.Key.Equals(name, StringComparison.OrdinalIgnoreCase))
                    .Select(pair => pair.Value),
            ];

        private Dictionary<string, string> ReadContext()
        {
            var context = new Dictionary<string, string>(StringComparer.Ordinal);
            if (encryption.Context is { Length: > 0 } encoded)
            {
                using var document = JsonDocument.Parse(Convert.FromBase64String(encoded));
                foreach (var pair in document.RootElement.EnumerateObject())
                {
                    context[pair.Name] = pair.Value.ToString();
                }
            }

            // S3 puts only the bucket here if it uses a Bucket Key.
            context["aws:s3:arn"] = BucketPolicyRules.Arn(
                check.Bucket!.Name,
                encryption.BucketKeyEnabled ? null : check.Requirement.Key
            );
            return context;
        }
    }
}
