using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// Binds the users, roles and role sessions in a saved policy to their unique IDs, as AWS does. If a user or role is deleted and re-created with the same
/// name, the new one therefore does not inherit access. See
/// https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_elements_principal.html
/// </summary>
internal sealed partial class PrincipalBinding(IMetadataStore metadata, AccountDirectory accounts)
{
    /// <summary>Returns the stored form of a policy, in which each user or role ARN is paired with its current unique ID.</summary>
    /// <param name="text">The policy JSON.</param>
    /// <param name="policy">The parsed form of <paramref name="text"/>.</param>
    /// <exception cref="PolicyException">
    /// The policy names an unknown canonical user ID, or a user or role that does not exist in an account of this store.
    /// </exception>
    public async ValueTask<string> BindAsync(string text, PolicyDocument policy, CancellationToken cancellationToken)
    {
        var bound = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var entry in policy.Statements.SelectMany(statement => statement.Principals?.Entries ?? []))
        {
            // A 12-digit account ID may belong to an account outside this store, but a canonical ID must exist in this store.
            var isUnknownAccount =
                entry.IsCanonicalId && await metadata.FindAccountAsync(entry.Name, cancellationToken) is null;
            if (entry.Kind == PrincipalKind.Identity || isUnknownAccount)
            {
                throw Invalid(entry.Name);
            }

            if (entry.Kind != PrincipalKind.Arn)
            {
                continue;
            }

            if (
                IdentityArn.TryParse(entry.Name) is { } arn
                && await accounts.FindIdAsync(arn.Account, cancellationToken) is { } accountId
            )
            {
                // Only identities in this store's accounts can be verified.
                var identity = await FindAsync(accountId, arn, cancellationToken) ?? throw Invalid(entry.Name);
                bound[entry.Name] = Bound(identity.Id, entry.Name);
            }
            else if (await FindSessionIdAsync(entry.Name, cancellationToken) is { } id)
            {
                bound[entry.Name] = Bound(id, entry.Name);
            }
        }

        return bound.Count == 0 ? text : Replace(text, name => bound.GetValueOrDefault(name));
    }

    /// <summary>Returns the display form of a policy, with current ARNs for existing principals and unique IDs for deleted principals.</summary>
    public async ValueTask<string> UnbindAsync(string text, CancellationToken cancellationToken) =>
        (await UnbindAsync([text], cancellationToken))[0];

    /// <summary>Returns the display forms of several policies. Searches each account for renamed users at most once.</summary>
    public async ValueTask<string[]> UnbindAsync(IReadOnlyList<string> texts, CancellationToken cancellationToken)
    {
        var bound = new Dictionary<string, (string Id, string Arn)>(StringComparer.Ordinal);
        foreach (var text in texts)
        {
            _ = Replace(text, name =>
            {
                if (TrySplit(name) is { } parts)
                {
                    bound[name] = parts;
                }

                return null;
            });
        }

        var displayNames = new Dictionary<string, string>(StringComparer.Ordinal);
        var missing = new List<(string AccountId, string Id, string Name)>();
        foreach (var (name, (id, principalArn)) in bound)
        {
            displayNames[name] = await FindSessionIdAsync(principalArn, cancellationToken) == id ? principalArn : id;
            if (
                IdentityArn.TryParse(principalArn) is not { } arn
                || await accounts.FindIdAsync(arn.Account, cancellationToken) is not { } accountId
            )
            {
                continue;
            }

            if ((await FindAsync(accountId, arn, cancellationToken))?.Id == id)
            {
                displayNames[name] = principalArn;
            }
            else if (arn.Type == "user")
            {
                // Only a user can get a new name or path.
                missing.Add((accountId, id, name));
            }
        }

        foreach (var account in missing.GroupBy(user => user.AccountId, StringComparer.Ordinal))
        {
            var namesById = account.ToLookup(user => user.Id, user => user.Name, StringComparer.Ordinal);
            await foreach (
                var user in metadata.EnumerateIdentitiesAsync(
                    account.Key,
                    IdentityKind.User,
                    after: null,
                    cancellationToken
                )
            )
            {
                foreach (var name in namesById[user.Id])
                {
                    displayNames[name] = IdentityArn.Of(user);
                }
            }
        }

        return [.. texts.Select(text => Replace(text, name => displayNames.GetValueOrDefault(name)))];
    }

    /// <summary>Converts a stored policy back to its submitted form, with ARNs even for deleted principals.</summary>
    public static string WithoutIds(string text) => Replace(text, name => TrySplit(name)?.Arn);

    /// <summary>Returns the stored form of a policy, given the unique ID for each ARN that is to be bound.</summary>
    public static string WithIds(string text, IReadOnlyDictionary<string, string> ids) =>
        Replace(text, name => ids.TryGetValue(name, out var id) ? Bound(id, name) : null);

    /// <summary>Returns the unique ID that a stored policy has for each bound ARN.</summary>
    public static Dictionary<string, string> IdsOf(string text)
    {
        var ids = new Dictionary<string, string>(StringComparer.Ordinal);
        _ = Replace(text, name => TrySplit(name) is var (id, arn) ? ids[arn] = id : null);
        return ids;
    }

    /// <summary>Splits a bound principal into its unique ID and ARN. Returns null if it is not bound.</summary>
    public static (string Id, string Arn)? TrySplit(string name) =>
        BoundName().Match(name) is { Success: true } match
            ? (match.Groups["id"].Value, match.Groups["arn"].Value)
            : null;

    /// <summary>Returns the stored form of a principal.</summary>
    public static string Bound(string id, string arn) => $"{id}|{arn}";

    /// <summary>Returns the unique ID of a role session. Returns null for any other ARN, and if the role does not exist yet.</summary>
    public async ValueTask<string?> FindSessionIdAsync(string arn, CancellationToken cancellationToken)
    {
        if (IdentityArn.TryParseSession(arn) is not var (account, name, session))
        {
            return null;
        }

        var role = await accounts.FindIdAsync(account, cancellationToken) is { } accountId
            ? await metadata.FindIdentityAsync(accountId, IdentityKind.Role, name, cancellationToken)
            : null;
        return role?.Name == name ? $"{role.Id}:{session}" : null;
    }

    private async ValueTask<IdentityRecord?> FindAsync(
        string accountId,
        IdentityArn arn,
        CancellationToken cancellationToken
    )
    {
        var kind = arn.Type == "role" ? IdentityKind.Role : IdentityKind.User;
        var found = await metadata.FindIdentityAsync(accountId, kind, arn.Name, cancellationToken);
        return found is not null && found.Name == arn.Name && found.Path == arn.Path ? found : null;
    }

    private static PolicyException Invalid(string name) => new("Invalid principal in policy", $"\"AWS\" : \"{name}\"");

    /// <summary>Replaces principals in a policy, preserving the rest of the document byte for byte.</summary>
    public static string Replace(string text, Func<string, string?> replace)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(bytes);
        var written = new ArrayBufferWriter<byte>(bytes.Length + 256);
        var copied = 0;
        var principalsAt = -1;
        while (reader.Read())
        {
            if (
                reader.TokenType == JsonTokenType.PropertyName
                && (principalsAt < 0 || reader.CurrentDepth <= principalsAt)
            )
            {
                principalsAt =
                    reader.ValueTextEquals("Principal") || reader.ValueTextEquals("NotPrincipal")
                        ? reader.CurrentDepth
                        : -1;
            }
            else if (reader.TokenType == JsonTokenType.EndObject && reader.CurrentDepth < principalsAt)
            {
                principalsAt = -1;
            }
            else if (
                reader.TokenType == JsonTokenType.String
                && principalsAt >= 0
                && replace(reader.GetString() ?? "") is { } name
            )
            {
                var start = (int)reader.TokenStartIndex;
                written.Write(bytes.AsSpan(copied, start - copied));
                written.Write(
                    Encoding.UTF8.GetBytes(
                        $"\"{JsonEncodedText.Encode(name, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\""
                    )
                );
                copied = (int)reader.BytesConsumed;
            }
        }

        written.Write(bytes.AsSpan(copied));
        return Encoding.UTF8.GetString(written.WrittenSpan);
    }

    [GeneratedRegex(
        @"^(?<id>A(ID|RO)A[A-Z0-9]+(:[\w+=,.@-]+)?)\|(?<arn>arn:.+)\z",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex BoundName();
}
