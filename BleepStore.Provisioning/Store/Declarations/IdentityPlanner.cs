using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Plans the creation and update of the declared users, groups, roles, policies and providers. What an API has added to them is kept.</summary>
/// <param name="remnants">The removed groups and policies that stay for their Deny statements. Their members and holders keep them.</param>
internal sealed class IdentityPlanner(
    DeclarationScope scope,
    StoredIdentities stored,
    HashSet<IdentityKey> remnants,
    DeclarationPlan plan
)
{
    private readonly HashSet<IdentityKey> _keyless =
    [
        .. scope
            .Options.Auth.Users.Where(user => user is { HasKey: false, Account: not null })
            .Select(user => IdentityKey.Of(scope.AccountOf(user.Account), IdentityKind.User, user.Id)),
    ];

    /// <summary>The name, path and unique ID that each declared identity will have.</summary>
    public Dictionary<IdentityKey, IdentityRecord> Planned { get; } =
        scope.Identities.ToDictionary(
            entry => entry.Key,
            entry =>
            {
                var (key, declared) = entry;
                var record = stored.Declared.GetValueOrDefault(key)
                    ?? new IdentityRecord
                    {
                        AccountId = key.Account,
                        Kind = key.Kind,
                        Name = declared.Name,
                        Id = key.Kind == IdentityKind.OidcProvider ? "" : IdentityIds.Create(key.Kind),
                        Origin = scope.OriginOf(key),
                    };
                return record with { Path = declared.Path ?? record.Path };
            }
        );

    /// <summary>Each declared identity as it will be. <see cref="PlanAsync"/> fills it.</summary>
    public Dictionary<IdentityKey, IdentityRecord> Merged { get; } = [];

    public async Task PlanAsync(PolicyBinder binder, CancellationToken cancellationToken)
    {
        var values = new IdentityValues(scope, stored, FindMerged);
        foreach (var (key, declared) in scope.Identities)
        {
            var current = stored.Declared.GetValueOrDefault(key);
            var planned = Planned[key];
            if (current is { Kind: IdentityKind.Policy } && current.Path != planned.Path)
            {
                plan.Errors.Add(
                    $"{scope.Describe(declared.Entry + ".path")}: the path of a policy cannot be changed from {current.Path}. Choose a new name."
                );
            }

            if (current?.Directory is not null)
            {
                plan.Errors.Add(
                    $"{scope.Describe(declared.Entry)}: the {scope.Describe(current)} belongs to the LDAP directory. Choose another name."
                );
            }

            var document = declared.Document is null ? null : scope.Expand(declared.Document);
            if (key.Kind == IdentityKind.Role)
            {
                var subject = $"the trust policy of role {declared.Name}";
                document = await binder.BindAsync(
                    declared.Document!,
                    PolicyKind.Trust,
                    current?.Document,
                    declared.Entry + ".trust_policy",
                    subject,
                    cancellationToken
                );
            }

            var wanted = await WithholdRolesAsync(declared with { Document = document }, planned, cancellationToken);
            var merged = Merge(current ?? planned, wanted);
            Merged[key] = merged;
            var differences = current is null ? [] : Compare(current, merged);
            var isUnchanged = current is not null && differences.Length == 0;
            if (isUnchanged && merged.IsDisabled && declared.IsDisabled is null)
            {
                plan.Notes.Add(
                    $"The {scope.Describe(merged)} stays disabled. To enable it, declare 'disabled: false'."
                );
            }

            if (isUnchanged && (HasSameOwner(current!, merged) || scope.IsBorrowed(key)))
            {
                continue;
            }

            var action = current is null ? DeclaredChange.Create : DeclaredChange.Update;
            var change = isUnchanged
                ? plan.Adopt(scope, scope.Describe(planned))
                : new DeclaredChange(action, scope.Describe(planned), differences)
                {
                    Values = await values.CompareAsync(current, merged, cancellationToken),
                };
            plan.Add(
                key.Kind switch
                {
                    IdentityKind.Group => Phase.Groups,
                    IdentityKind.User or IdentityKind.Role => Phase.Principals,
                    _ => Phase.Definitions,
                },
                change,
                token =>
                    scope.ReviseAsync(
                        key,
                        record => Revise(record, planned, current is null, wanted),
                        planned.Id,
                        token
                    )
            );
        }
    }

    private static string[] Compare(IdentityRecord before, IdentityRecord after)
    {
        var documentSetting = after.Kind == IdentityKind.Role ? "trust_policy" : "document";
        var document = before.Document == after.Document ? null : documentSetting;
        var path = before.Path == after.Path ? null : "path";
        var description = (before.Description ?? "") == (after.Description ?? "") ? null : "description";
        var newStatus = after.IsDisabled ? "disabled" : "enabled";
        var status = before.IsDisabled == after.IsDisabled ? null : newStatus;
        var maxSession = before.MaxSessionSeconds == after.MaxSessionSeconds ? null : "max_session_duration";
        string?[] differences =
        [
            document,
            path,
            description,
            status,
            maxSession,
            before.Provider?.Url == after.Provider?.Url ? null : "url",
            Compare("client_ids", before.Provider?.ClientIds ?? [], after.Provider?.ClientIds ?? []),
            Compare("thumbprints", before.Provider?.Thumbprints ?? [], after.Provider?.Thumbprints ?? []),
            Compare(
                "tags",
                before.Tags.Select(tag => $"{tag.Key}={tag.Value}"),
                after.Tags.Select(tag => $"{tag.Key}={tag.Value}")
            ),
            Compare("groups", before.Groups, after.Groups),
            Compare("attached_policies", before.AttachedPolicies, after.AttachedPolicies),
            Compare("policies", before.InlinePolicies.Keys, after.InlinePolicies.Keys),
            .. before
                .InlinePolicies.Where(policy =>
                    after.InlinePolicies.GetValueOrDefault(policy.Key, policy.Value) != policy.Value
                )
                .Select(policy => $"inline policy {policy.Key}"),
        ];
        return [.. differences.OfType<string>()];
    }

    private static bool HasSameOwner(IdentityRecord before, IdentityRecord after) =>
        before.Origin == after.Origin && before.SourceDocument == after.SourceDocument;

    private static string? Compare(string setting, IEnumerable<string> before, IEnumerable<string> after)
    {
        HashSet<string> old = [.. before],
            now = [.. after];
        return old.SetEquals(now)
            ? null
            : $"{setting} {string.Join(' ', now.Except(old).Select(item => "+" + item).Concat(old.Except(now).Select(item => "-" + item)))}";
    }

    // A startup goes on without the role, because the upgrade cannot finish unless its servers start.
    private async Task<DeclaredIdentity> WithholdRolesAsync(
        DeclaredIdentity declared,
        IdentityRecord record,
        CancellationToken cancellationToken
    )
    {
        var newRoles = declared.AttachedPolicies.Where(IsNewRole).ToList();
        if (
            newRoles.Count == 0
            || await ServerRoleSupport.FindObstacleAsync(scope.Metadata, cancellationToken) is not { } obstacle
        )
        {
            return declared;
        }

        var problem = $"The {scope.Describe(record)} cannot get {string.Join(" and ", newRoles)}. {obstacle}";
        if (scope.IsStartup)
        {
            plan.Warn($"{problem} Then restart a server.");
        }
        else
        {
            plan.Errors.Add($"{scope.Describe(declared.Entry + ".attached_policies")}: {problem}");
        }

        return declared with
        {
            AttachedPolicies = [.. declared.AttachedPolicies.Except(newRoles)],
        };

        bool IsNewRole(string name)
        {
            var arn = ArnOf(record.AccountId, name);
            return ManagedPolicy.RoleOf(arn) != ServerRole.None && !record.AttachedPolicies.Contains(arn);
        }
    }

    private string ArnOf(string account, string policyName) =>
        Planned.TryGetValue(IdentityKey.Of(account, IdentityKind.Policy, policyName), out var policy)
            ? IdentityArn.Of(policy)
            : DeclarationValidator.FindBuiltIn(policyName)!.Arn;

    private IdentityRecord? FindMerged(IdentityKey key) =>
        scope.Identities.TryGetValue(key, out var declared)
            ? Merge(
                Planned[key],
                declared with
                {
                    Document = declared.Document is { } document ? scope.Expand(document) : null,
                }
            )
            : null;

    // If the identity was deleted since it was read, the planned record has outdated keys and counts.
    private IdentityRecord Revise(IdentityRecord? record, IdentityRecord planned, bool isNew, DeclaredIdentity wanted)
    {
        var start = record
            ?? (
                isNew
                    ? planned
                    : new IdentityRecord
                    {
                        AccountId = planned.AccountId,
                        Kind = planned.Kind,
                        Name = planned.Name,
                        Id = planned.Id,
                    }
            );
        var merged = Merge(start, wanted);
        return record is not null && Compare(record, merged).Length == 0 && HasSameOwner(record, merged)
            ? record
            : merged;
    }

    private IdentityRecord Merge(IdentityRecord record, DeclaredIdentity declared)
    {
        var key = IdentityKey.Of(record);
        var merged = record with
        {
            Document = declared.Document is { } document ? PolicyText.Prefer(record.Document, document) : null,
            Path = declared.Path ?? record.Path,
            Description = declared.Description ?? record.Description,
            Tags = declared.Tags ?? record.Tags,
            IsDisabled = declared.IsDisabled ?? record.IsDisabled,
            MaxSessionSeconds = declared.MaxSessionSeconds,
            Provider = declared.Provider,
        };
        merged = key.Kind is IdentityKind.Policy or IdentityKind.OidcProvider
            ? merged with
            {
                SourceDocument = merged.Document == record.Document ? record.SourceDocument : null,
            }
            : MergeLinks(merged, declared);
        return merged is { Kind: IdentityKind.User, SourceDocument: null }
            ? merged
            : merged with
            {
                Origin = scope.OriginOf(key),
            };
    }

    private IdentityRecord MergeLinks(IdentityRecord record, DeclaredIdentity declared)
    {
        var old = DeclaredLinks.Of(record);
        var links = new DeclaredLinks(
            [
                .. declared
                    .Groups.Select(name => Planned[KeyOf(IdentityKind.Group, name)].Name)
                    .Union(
                        old.Groups.Intersect(record.Groups)
                            .Where(name => remnants.Contains(KeyOf(IdentityKind.Group, name)))
                    ),
            ],
            [
                .. declared
                    .AttachedPolicies.Select(name => ArnOf(record.AccountId, name))
                    .Union(
                        old.Policies.Intersect(record.AttachedPolicies)
                            .Where(arn =>
                                ReviseIdentity.PolicyNameOf(arn) is { } name
                                && remnants.Contains(KeyOf(IdentityKind.Policy, name))
                            )
                    ),
            ],
            [.. declared.NamedPolicies.Select(policy => policy.Key)]
        );
        if (scope.IsBorrowed(IdentityKey.Of(record)))
        {
            // The next start removes every declared link that the server's configuration lacks, so one from an API must not become declared.
            links = links.WithoutUndeclared(record);
        }

        var inline = record
            .InlinePolicies.RemoveRange(
                record.InlinePolicies.Keys.Where(name =>
                    name.StartsWith(DeclaredIdentity.PolicyPrefix, StringComparison.Ordinal)
                )
            )
            .RemoveRange(old.InlinePolicies)
            .SetItems(
                declared.InlinePolicies.Select(policy =>
                    KeyValuePair.Create(
                        policy.Key,
                        PolicyText.Prefer(
                            record.InlinePolicies.GetValueOrDefault(policy.Key),
                            scope.Expand(policy.Value)
                        )
                    )
                )
            );
        return record with
        {
            Groups = [.. record.Groups.Except(old.Groups.Except(links.Groups)).Union(links.Groups)],
            AttachedPolicies =
            [
                .. record.AttachedPolicies.Except(old.Policies.Except(links.Policies)).Union(links.Policies),
            ],
            InlinePolicies = inline,

            // A user's keys already show that the user is declared.
            SourceDocument =
                record.Kind == IdentityKind.User && links.IsEmpty && !_keyless.Contains(IdentityKey.Of(record))
                    ? null
                    : links.Format(),
        };

        IdentityKey KeyOf(IdentityKind kind, string name) => IdentityKey.Of(record.AccountId, kind, name);
    }
}
