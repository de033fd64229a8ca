using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Plans the removal of the identities that are no longer declared. A removal must not widen anyone's access, so a group or policy that still
/// restricts another identity is reduced to its Deny statements instead of being deleted.
/// </summary>
internal sealed class RemovalPlanner(
    DeclarationScope scope,
    StoredIdentities stored,
    RemovedOwnerPlanner owners,
    DeclarationPlan plan
)
{
    // Covers the sessions that are issued between their revocation and the provider's deletion, and by servers with other clocks.
    private static readonly TimeSpan RevocationMargin = TimeSpan.FromMinutes(1);

    private readonly List<(IdentityKey Provider, string Role)> _trusting = [];

    /// <summary>The removed groups and policies that stay.</summary>
    public HashSet<IdentityKey> Remnants { get; } = [];

    public async Task PlanAsync(CancellationToken cancellationToken)
    {
        foreach (var account in stored.Removed.Values.GroupBy(identity => identity.AccountId, StringComparer.Ordinal))
        {
            var survivors = await ReadSurvivorsAsync(
                account.Key,
                [.. account.Where(identity => identity.Provider is not null)],
                cancellationToken
            );
            var holders = survivors
                .SelectMany(holder => LinksOf(holder).Select(link => (Link: link, Holder: holder)))
                .ToLookup(entry => entry.Link, entry => entry.Holder);
            foreach (var identity in account)
            {
                await PlanAsync(identity, [.. holders[IdentityKey.Of(identity)]], cancellationToken);
            }

            foreach (var holder in survivors.Where(holder => LinksOf(holder).Any(IsDeleted)))
            {
                plan.Add(Phase.Revocations, change: null, token => ReviseAsync(holder, Unlink, token));
            }
        }
    }

    private static IEnumerable<IdentityKey> LinksOf(IdentityRecord identity) =>
        ReviseIdentity.LinksOf(identity).Select(link => new IdentityKey(identity.AccountId, link.Kind, link.Name));

    // If an API has added policies, the declared ones may be all that restricts them should an operator give the user a new key.
    private static bool HasOnlyDeclaredAccess(IdentityRecord user)
    {
        var links = DeclaredLinks.Of(user);
        return !user.Groups.Except(links.Groups).Any()
            && !user.AttachedPolicies.Except(links.Policies).Any()
            && user.InlinePolicies.Keys.Except(links.InlinePolicies)
                .All(name => name.StartsWith(DeclaredIdentity.PolicyPrefix, StringComparison.Ordinal));
    }

    // The record stays, because policies name the user by its unique ID. With another origin, the user is removed only once.
    private static IdentityRecord Release(IdentityRecord user) =>
        HasOnlyDeclaredAccess(user)
            ? user with
            {
                Origin = CredentialOrigin.Admin,
                Groups = [],
                AttachedPolicies = [],
                InlinePolicies = user.InlinePolicies.Clear(),
                SourceDocument = null,
            }
            : user with
            {
                Origin = CredentialOrigin.Admin,
            };

    private static string HashOf(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);

    private bool IsDeleted(IdentityKey key) => stored.Removed.ContainsKey(key) && !Remnants.Contains(key);

    private IdentityRecord Unlink(IdentityRecord holder) =>
        !LinksOf(holder).Any(IsDeleted)
            ? holder
            : holder with
            {
                Groups = holder.Groups.RemoveAll(name =>
                    IsDeleted(IdentityKey.Of(holder.AccountId, IdentityKind.Group, name))
                ),
                AttachedPolicies = holder.AttachedPolicies.RemoveAll(arn =>
                    ReviseIdentity.PolicyNameOf(arn) is { } name
                    && IsDeleted(IdentityKey.Of(holder.AccountId, IdentityKind.Policy, name))
                ),
            };

    private Task<bool> ReviseAsync(
        IdentityRecord identity,
        Func<IdentityRecord, IdentityRecord?> revise,
        CancellationToken cancellationToken
    ) =>
        scope.ReviseAsync(
            IdentityKey.Of(identity),
            record => record is null ? null : revise(record),
            identity.Id,
            cancellationToken
        );

    /// <summary>Returns the identities that keep a link to a removed one, and plans the end of the removed providers' sessions.</summary>
    private async Task<List<IdentityRecord>> ReadSurvivorsAsync(
        string account,
        IdentityRecord[] providers,
        CancellationToken cancellationToken
    )
    {
        var survivors = new List<IdentityRecord>();
        foreach (var kind in (IdentityKind[])[IdentityKind.User, IdentityKind.Group, IdentityKind.Role])
        {
            await foreach (
                var identity in scope.Metadata.EnumerateIdentitiesAsync(account, kind, after: null, cancellationToken)
            )
            {
                if (
                    stored.Removed.ContainsKey(IdentityKey.Of(identity))
                    && (kind != IdentityKind.User || HasOnlyDeclaredAccess(identity))
                )
                {
                    continue;
                }

                var summary = identity.WithoutDocuments();
                if (LinksOf(identity).Any(stored.Removed.ContainsKey))
                {
                    survivors.Add(summary);
                }

                foreach (var provider in providers.Where(provider => Trusts(identity, provider)))
                {
                    _trusting.Add((IdentityKey.Of(provider), scope.Describe(identity)));
                    plan.Add(Phase.RemovedUsers, change: null, token => EndSessionsAsync(summary, provider, token));
                }
            }
        }

        return survivors;

        // The document may escape the slashes.
        static bool Trusts(IdentityRecord role, IdentityRecord provider) =>
            role.Document?.Replace("\\/", "/", StringComparison.Ordinal)
                .Contains(provider.Name, StringComparison.OrdinalIgnoreCase) == true;
    }

    // A session outlives its provider, so it is revoked as AWS does it: with a Deny statement on its role.
    private Task<bool> EndSessionsAsync(
        IdentityRecord role,
        IdentityRecord provider,
        CancellationToken cancellationToken
    )
    {
        var until = (scope.Time.GetUtcNow() + RevocationMargin).UtcDateTime.ToString(
            "yyyy-MM-dd'T'HH:mm:ss'Z'",
            CultureInfo.InvariantCulture
        );
        var policy =
            """{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*","Condition":"""
            + $"{{\"StringEquals\":{{\"aws:FederatedProvider\":\"{JsonEncodedText.Encode(IdentityArn.Of(provider))}\"}},"
            + $"\"DateLessThan\":{{\"aws:TokenIssueTime\":\"{until}\"}}"
            + "}}]}";
        var name = "removed-provider-" + HashOf(provider.Name);
        return ReviseAsync(
            role,
            record => record with { InlinePolicies = record.InlinePolicies.SetItem(name, policy) },
            cancellationToken
        );
    }

    private async Task PlanAsync(IdentityRecord identity, IdentityRecord[] holders, CancellationToken cancellationToken)
    {
        var subject = scope.Describe(identity);
        var phase = identity.Kind switch
        {
            IdentityKind.User or IdentityKind.Role => Phase.Revocations,
            IdentityKind.Group => Phase.RemovedGroups,
            _ => Phase.RemovedDefinitions,
        };
        var remnant = await FindRemnantAsync();
        if (remnant is null)
        {
            var change = new DeclaredChange(DeclaredChange.Remove, subject, [])
            {
                Values = DescribeRemoval(identity, holders),
                DeclaredIn = scope.FindSource(identity.Origin, subject),
            };
            plan.Add(phase, change, token =>
                ReviseAsync(identity, record => record.Kind == IdentityKind.User ? Release(record) : null, token)
            );
            return;
        }

        Remnants.Add(IdentityKey.Of(identity));
        plan.Notes.Add(
            $"The {subject} is no longer declared, but it keeps its Deny statements because they restrict {scope.Describe(holders[0])}"
                + (holders.Length > 1 ? $" and {holders.Length - 1} more" : "")
                + ". It is deleted once nothing uses it."
        );
        if (
            remnant.Document != identity.Document
            || !identity.AttachedPolicies.IsEmpty
            || !remnant.InlinePolicies.SequenceEqual(identity.InlinePolicies)
        )
        {
            var change = new DeclaredChange(DeclaredChange.Update, subject, ["only Deny statements remain"])
            {
                Values = IdentityValues.CompareNarrowed(identity, remnant with { AttachedPolicies = [] }),
                DeclaredIn = scope.FindSource(identity.Origin, subject),
            };
            plan.Add(phase, change, token =>
                ReviseAsync(
                    identity,
                    record =>
                        record with
                        {
                            Document = remnant.Document,
                            InlinePolicies = remnant.InlinePolicies,
                            AttachedPolicies = [],
                            SourceDocument = record.Kind == IdentityKind.Group ? remnant.SourceDocument : null,
                        },
                    token
                )
            );
        }

        async Task<IdentityRecord?> FindRemnantAsync()
        {
            if (holders.Length == 0)
            {
                return null;
            }

            if (identity.Kind == IdentityKind.Group)
            {
                return await ReduceGroupAsync(identity, cancellationToken);
            }

            if (PolicyText.KeepDenials(identity.Document ?? "") is { } denials)
            {
                return identity with { Document = denials };
            }

            return null;
        }
    }

    private ChangedValue[] DescribeRemoval(IdentityRecord identity, IdentityRecord[] holders)
    {
        var key = IdentityKey.Of(identity);
        return identity.Kind == IdentityKind.User
            ? [.. IdentityValues.CompareNarrowed(identity, Release(identity)), .. owners.DescribeKeys(key)]
            :
            [
                .. IdentityValues.CompareNarrowed(identity, after: null),
                .. holders.Select(holder => new ChangedValue(
                    $"link of {scope.Describe(holder)}",
                    identity.Name,
                    New: null
                )),
                .. _trusting
                    .Where(entry => entry.Provider == key)
                    .Select(entry => new ChangedValue($"its sessions of {entry.Role}", "enabled", "denied")),
            ];
    }

    /// <summary>Returns the group with the Deny statements of all its policies as inline policies. Returns null if it restricts nobody.</summary>
    private async Task<IdentityRecord?> ReduceGroupAsync(IdentityRecord group, CancellationToken cancellationToken)
    {
        var documents = group.InlinePolicies;
        foreach (var name in group.AttachedPolicies.Select(ReviseIdentity.PolicyNameOf).OfType<string>())
        {
            if (
                (
                    await scope.Metadata.FindIdentityAsync(
                        group.AccountId,
                        IdentityKind.Policy,
                        name,
                        cancellationToken
                    )
                )?.Document is
                { } document
            )
            {
                documents = documents.SetItem("removed-policy-" + HashOf(name), document);
            }
        }

        var denials = documents
            .Select(policy => (Name: policy.Key, Text: PolicyText.KeepDenials(policy.Value)))
            .Where(policy => policy.Text is not null)
            .ToImmutableSortedDictionary(policy => policy.Name, policy => policy.Text!, StringComparer.Ordinal);
        var copies = DeclaredLinks.Of(group).InlinePolicies.Union(denials.Keys.Except(group.InlinePolicies.Keys));
        return denials.IsEmpty && !group.IsDisabled
            ? null
            : group with
            {
                InlinePolicies = denials,
                SourceDocument = new DeclaredLinks([], [], [.. copies]).Format(),
            };
    }
}
