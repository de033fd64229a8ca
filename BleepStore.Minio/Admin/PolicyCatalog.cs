using System.Collections.Frozen;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Policies.Minio;

namespace BleepStore.Minio.Admin;

/// <summary>
/// Finds a policy by name. Searches the account's managed policies first, then MinIO's built-in policies, then the AWS managed policies.
/// When a built-in policy is first attached, it is saved as a managed policy of the account. The attachment therefore keeps working if
/// MinIO compatibility mode is turned off.
/// </summary>
internal sealed class PolicyCatalog(IdentityEditor identities, ServerRoles roles, RootAccount root)
{
    private const string Malformed = "XMinioMalformedIAMPolicy";

    public static readonly FrozenDictionary<string, string> BuiltIn = new Dictionary<string, string>(
        StringComparer.Ordinal
    )
    {
        ["readonly"] =
            """{"Effect":"Allow","Action":["s3:GetBucketLocation","s3:GetObject"],"Resource":["arn:aws:s3:::*"]}""",
        ["readwrite"] = """{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]}""",
        ["writeonly"] = """{"Effect":"Allow","Action":["s3:PutObject"],"Resource":["arn:aws:s3:::*"]}""",
        ["diagnostics"] = """{"Effect":"Allow","Action":["admin:ServerInfo"],"Resource":["arn:aws:s3:::*"]}""",
        ["consoleAdmin"] =
            """{"Effect":"Allow","Action":["admin:*"]},{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]}""",
    }.ToFrozenDictionary(
        pair => pair.Key,
        pair => $$"""{"Version":"2012-10-17","Statement":[{{pair.Value}}]}""",
        StringComparer.Ordinal
    );

    /// <summary>
    /// Translates a policy from MinIO's syntax to IAM's. Rejects the policy if part of it would be lost in translation, because the admin
    /// API has no way to return a warning.
    /// </summary>
    /// <exception cref="MinioAdminException">The policy is invalid or cannot be translated completely.</exception>
    public static string Translate(string text, MinioPolicyLimits? limits = null)
    {
        try
        {
            var translation = MinioPolicyTranslator.TranslateIdentityPolicy(text, limits);
            return translation.Losses.IsEmpty
                ? translation.Document
                : throw new MinioAdminException(
                    StatusCodes.Status400BadRequest,
                    Malformed,
                    "The policy was not saved, because its meaning would change on this server. "
                        + string.Join(' ', translation.Losses)
                );
        }
        catch (PolicyException e)
        {
            throw new MinioAdminException(StatusCodes.Status400BadRequest, Malformed, e.Explain(text), e);
        }
    }

    /// <summary>Like <see cref="Translate"/>, but also rejects a statement that can never apply, unless the stored policy already has it.</summary>
    /// <param name="stored">The translation that the new policy replaces, or null.</param>
    /// <exception cref="MinioAdminException">The policy is rejected.</exception>
    public static string Accept(string text, string? stored, MinioPolicyLimits? limits = null)
    {
        var document = Translate(text, limits);
        var flaws = MinioFlaws.Find(text, PolicyCache.Compile(document, PolicyKind.Identity), PolicyKind.Identity);
        var known = stored is null ? [] : UnmatchableStatements.Find(PolicyCache.Compile(stored, PolicyKind.Identity));
        return StatementFlaw.FindNew(flaws, known) is { } flaw
            ? throw new MinioAdminException(
                StatusCodes.Status400BadRequest,
                Malformed,
                $"The policy's {flaw.Description}."
            )
            : document;
    }

    /// <summary>
    /// Returns the policy text that the client originally sent. If the policy has since been edited through IAM, returns the edited text.
    /// </summary>
    public static string Show(IdentityRecord policy)
    {
        var document = policy.Document ?? "{}";
        try
        {
            // A policy without a history was never edited through IAM.
            return
                policy.SourceDocument is { } source
                && (
                    policy.History is null || MinioPolicyTranslator.TranslateIdentityPolicy(source).Document == document
                )
                ? source.TrimStart('\uFEFF')
                : document;
        }
        catch (PolicyException)
        {
            return document;
        }
    }

    /// <summary>Returns a policy by name. If the policy is not stored in the account, the returned record has an empty ID.</summary>
    /// <exception cref="MinioAdminException">The policy does not exist.</exception>
    public async Task<IdentityRecord> GetAsync(AdminCall call, string name, CancellationToken cancellationToken)
    {
        var stored = IamNames.IsName(name, IamLimits.MaxName)
            ? await identities.FindAsync(call.Account, IdentityKind.Policy, name, cancellationToken)
            : null;
        if (stored?.Name == name)
        {
            return stored;
        }

        var document = BuiltIn.GetValueOrDefault(name)
            ?? FindAwsManaged(name)?.Document
            ?? throw AdminErrors.NotFound(IdentityKind.Policy, name);
        return new IdentityRecord
        {
            AccountId = call.Account,
            Kind = IdentityKind.Policy,
            Name = name,
            Id = "",
            Document = document,
        };
    }

    /// <summary>Returns a policy's ARN. A MinIO built-in policy is first saved in the account, if it is not already there.</summary>
    public async Task<string> GetArnAsync(AdminCall call, string name, CancellationToken cancellationToken)
    {
        var policy = await GetAsync(call, name, cancellationToken);
        if (policy.Id.Length == 0 && FindAwsManaged(name) is { } aws)
        {
            return aws.Arn;
        }

        return IdentityArn.Of(
            policy.Id.Length > 0 ? policy : await CreateAsync(call, name, BuiltIn[name], cancellationToken)
        );
    }

    /// <summary>Adds the server roles that go with the policies of a new attachment, as far as the caller can grant them.</summary>
    public async Task<List<string>> WithRolesAsync(
        AdminCall call,
        IEnumerable<string> arns,
        CancellationToken cancellationToken
    )
    {
        var all = arns.ToList();
        foreach (
            var name in all.Select(AdminViews.PolicyName).Where(name => MinioRoles.FindArn(name) is not null).ToList()
        )
        {
            var policy = await GetAsync(call, name, cancellationToken);
            if (
                MinioRoles.FindArn(name, policy.Document ?? "") is { } role
                && await CanGrantAsync(call, role, cancellationToken)
            )
            {
                all.Add(role);
            }
        }

        return all;
    }

    /// <summary>Creates a policy or replaces its document.</summary>
    public async Task PutAsync(AdminCall call, string name, string source, CancellationToken cancellationToken)
    {
        var stored = await identities.FindAsync(call.Account, IdentityKind.Policy, name, cancellationToken);
        var document =
            stored is not null && Show(stored) == source ? Translate(source) : Accept(source, stored?.Document);
        var policy = await CreateAsync(call, name, source, cancellationToken);
        var original = source == document ? null : source;
        if ((policy.Document, policy.SourceDocument) != (document, original))
        {
            AdminErrors.Check(
                await identities.ChangeAsync(
                    policy,
                    new ReplacePolicyDocument(document, original, []),
                    cancellationToken
                ),
                IdentityKind.Policy,
                name
            );
        }
    }

    private static ManagedPolicy? FindAwsManaged(string name) =>
        ManagedPolicy.AwsManaged.FirstOrDefault(policy => policy.Name == name);

    private async Task<bool> CanGrantAsync(AdminCall call, string arn, CancellationToken cancellationToken) =>
        call.Account == root.Id
        && await roles.FindAsync(call.Caller, call.Incoming, action: null, cancellationToken)
            >= ManagedPolicy.RoleOf(arn)
        && await roles.FindObstacleAsync(cancellationToken) is null;

    // Creates the policy, or returns the existing policy with that name.
    private async Task<IdentityRecord> CreateAsync(
        AdminCall call,
        string name,
        string source,
        CancellationToken cancellationToken
    )
    {
        var document = Translate(source);
        var record = IdentityEditor.NewRecord(call.Account, IdentityKind.Policy, name) with
        {
            Document = document,
            SourceDocument = source == document ? null : source,
        };
        var status = await identities.CreateAsync(record, IamLimits.MaxPolicies, cancellationToken);
        AdminErrors.Check(status == IdentityStatus.Exists ? IdentityStatus.Done : status, IdentityKind.Policy, name);
        var stored = await identities.GetAsync(call, IdentityKind.Policy, name, cancellationToken);
        return stored.Name == name
            ? stored
            : throw AdminErrors.Conflict($"The policy {stored.Name} exists. Policy names cannot differ only in case.");
    }
}
