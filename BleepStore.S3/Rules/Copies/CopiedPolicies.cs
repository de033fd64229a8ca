using System.IO.Enumeration;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Rules.Copies;

/// <summary>
/// Binds the principals of a bucket policy that comes from another store or from a snapshot. A statement that restricts a user or role follows
/// its ARN. A statement that favors one follows only its unique ID, because a namesake must not get the data.
/// </summary>
internal sealed partial class CopiedPolicies(IMetadataStore metadata, AccountDirectory accounts)
{
    /// <summary>Takes the place of a unique ID that the source did not reveal. No user or role has it.</summary>
    private const string UnboundId = "AIDAUNBOUND";

    private const int MaxNames = 5;
    private const int PageSize = 1000;

    private static readonly JsonSerializerOptions Format = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Returns the stored form of a copied policy.</summary>
    /// <param name="text">The policy, in its submitted or stored form.</param>
    /// <param name="sourceIds">The unique ID that the source has for each ARN of a submitted form, as far as it is known.</param>
    /// <param name="current">The destination's stored policy. A principal that it already favors stays bound.</param>
    public async ValueTask<string> RebindAsync(
        string text,
        IReadOnlyDictionary<string, string> sourceIds,
        string? current,
        CancellationToken cancellationToken
    )
    {
        var favored = ListPrincipals(current)
            .Where(principal => !principal.IsRestricted)
            .Select(principal => principal.Name)
            .ToHashSet(StringComparer.Ordinal);
        var names = new Dictionary<NamedPrincipal, string>();
        foreach (var principal in ListPrincipals(text).Distinct())
        {
            var (id, arn) = PrincipalBinding.TrySplit(principal.Name)
                ?? (sourceIds.GetValueOrDefault(principal.Name, UnboundId), principal.Name);
            var (isLocal, namesakeId) = await FindAsync(arn, cancellationToken);
            if (!isLocal)
            {
                continue;
            }

            // A session that the destination favors by name stays so.
            if (IdentityArn.TryParseSession(arn) is not null && favored.Contains(arn))
            {
                names[principal] = arn;
                continue;
            }

            var original = PrincipalBinding.Bound(id, arn);
            var local = namesakeId is null ? arn : PrincipalBinding.Bound(namesakeId, arn);
            var followsArn = principal.IsRestricted || (namesakeId is not null && favored.Contains(local));
            var keepsId = !followsArn || await ExistsAsync(id, arn, cancellationToken);
            names[principal] = keepsId ? original : local;
        }

        return Rewrite(text, (statement, isRestricted) =>
            PrincipalBinding.Replace(statement, name => names.GetValueOrDefault(new NamedPrincipal(name, isRestricted)))
        );
    }

    /// <summary>Reports the principals of a stored policy that match nobody in this store, or that may favor a namesake.</summary>
    public async ValueTask<AccessFinding[]> ReviewAsync(BucketRecord bucket, CancellationToken cancellationToken)
    {
        var text = bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName);
        var policy = BucketAccess.ForBucket(bucket).Policy;
        var found = new List<(AccessFindingKind Kind, string Name)>();
        var principals = ListPrincipals(text).Concat(ListConditionPrincipals(policy));
        foreach (var principal in principals.Distinct())
        {
            if (await ClassifyAsync(principal, cancellationToken) is { } kind)
            {
                found.Add((kind, PrincipalBinding.TrySplit(principal.Name)?.Arn ?? principal.Name));
            }
        }

        foreach (var name in ListFavoredNames(policy).Distinct(StringComparer.Ordinal))
        {
            if (await CanMatchNamesakeAsync(name, cancellationToken))
            {
                found.Add((AccessFindingKind.AllowByName, name));
            }
        }

        return [.. found.GroupBy(entry => entry.Kind, entry => entry.Name).Select(Describe)];
    }

    /// <summary>Returns a policy without its public statements, or null if it has no others. Its Deny statements still protect the data.</summary>
    public static string? WithoutPublic(string text) => Without(text, PublicAccess.IsPublic);

    /// <summary>Returns the Deny statements of a policy, or null if it has none.</summary>
    public static string? WithoutAllows(string text) =>
        Without(text, statement => statement.Effect == PolicyEffect.Allow);

    /// <summary>Returns whether a text, which need not be a valid policy, may have a Deny statement.</summary>
    public static bool MayDeny(string? text) => text?.Contains("\"Deny\"", StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Returns a policy whose ARNs name another bucket. A pattern that matched only the old name gets the new one too.</summary>
    public static string Rename(string text, string from, string to) =>
        BucketInArn()
            .Replace(text, match =>
            {
                var name = match.Value;
                var isRenamed =
                    FileSystemName.MatchesSimpleExpression(name, from)
                    && !FileSystemName.MatchesSimpleExpression(name, to);
                if (!isRenamed)
                {
                    return name;
                }

                // A star also matches the start of a key.
                return name.Contains('*', StringComparison.Ordinal) ? to + "*" : to;
            });

    private static string? Without(string text, Func<PolicyStatement, bool> isRemoved)
    {
        var statements = PolicyDocument.ParseStored(text, PolicyKind.Bucket).Statements;
        if (statements.All(isRemoved))
        {
            return null;
        }

        var policy = JsonNode.Parse(text)!;
        for (var index = statements.Length - 1; index >= 0; index--)
        {
            if (isRemoved(statements[index]))
            {
                policy["Statement"]!.AsArray().RemoveAt(index);
            }
        }

        return policy.ToJsonString(Format);
    }

    /// <summary>
    /// Returns the display form of a policy without its deleted users and roles, which match nobody. Returns null if no statement remains.
    /// </summary>
    public static string? WithoutDeleted(string text)
    {
        if (!ListPrincipals(text).Exists(principal => IsUniqueId(principal.Name)))
        {
            return text;
        }

        var policy = JsonNode.Parse(text)!;
        var statements = ListItems(policy["Statement"]).FindAll(statement => TryRemoveDeleted(statement.AsObject()));
        policy["Statement"] = new JsonArray([.. statements]);
        return statements.Count == 0 ? null : policy.ToJsonString(Format);
    }

    /// <summary>Returns false if the statement then applies to nobody.</summary>
    private static bool TryRemoveDeleted(JsonObject statement)
    {
        var isNegated = statement.ContainsKey("NotPrincipal");
        if (statement[isNegated ? "NotPrincipal" : "Principal"] is not JsonObject principals)
        {
            return true;
        }

        var names = ListItems(principals["AWS"]).FindAll(name => !IsUniqueId((string)name!));
        principals["AWS"] = new JsonArray([.. names]);
        if (names.Count == 0)
        {
            principals.Remove("AWS");
        }

        if (principals.Count == 0 && isNegated)
        {
            statement.Remove("NotPrincipal");
            statement["Principal"] = "*";
        }

        return principals.Count > 0 || isNegated;
    }

    private static List<JsonNode> ListItems(JsonNode? node) =>
        node switch
        {
            null => [],
            JsonArray items => [.. items.Select(item => item!.DeepClone())],
            _ => [node.DeepClone()],
        };

    private static AccessFinding Describe(IGrouping<AccessFindingKind, string> group)
    {
        var names = string.Join(", ", group.Take(MaxNames)) + (group.Skip(MaxNames).Any() ? " and others" : "");
        var problem = group.Key switch
        {
            AccessFindingKind.DenyUnmatched =>
                "A Deny of the bucket policy matches nobody here. If these principals have successors here with other ARNs or IDs, name those in the policy",
            AccessFindingKind.AllowUnbound =>
                "The bucket policy grants nothing to these principals, because a user or role with the same name may be someone else. "
                    + "To grant the access, put the policy again with their ARNs",
            AccessFindingKind.AllowByName =>
                "Conditions of the bucket policy grant access by name, so they apply to any user or role that has the name here. "
                    + "Check that these names do not belong to someone else",
            _ => "These principals of the bucket policy match nobody here",
        };
        return new AccessFinding(group.Key, $"{problem}: {names}");
    }

    private static List<NamedPrincipal> ListPrincipals(string? text)
    {
        var principals = new List<NamedPrincipal>();
        if (text is not null)
        {
            _ = Rewrite(text, (statement, isRestricted) => PrincipalBinding.Replace(statement, name =>
                {
                    principals.Add(new NamedPrincipal(name, isRestricted));
                    return null;
                }));
        }

        return principals;
    }

    private static IEnumerable<NamedPrincipal> ListConditionPrincipals(PolicyDocument? policy) =>
        from statement in policy?.Statements ?? []
        from condition in statement.Conditions
        where condition.Key is "aws:userid" or "aws:principalarn" or "aws:principalaccount"
        where condition.Operator.Comparison != Comparison.Null
        from value in condition.Values
        let name = condition.Key == "aws:userid" ? value.Source.Split(':')[0] : value.Source
        where name != "anonymous" && !name.AsSpan().ContainsAny('*', '?', '$')
        let isDeny = statement.Effect == PolicyEffect.Deny
        select new NamedPrincipal(name, isDeny != condition.Operator.IsNegated) { IsCondition = true };

    // A condition compares text, so it cannot be bound to a unique ID. A negated condition of a Deny exempts the names that it lists.
    private static IEnumerable<string> ListFavoredNames(PolicyDocument? policy) =>
        from statement in policy?.Statements ?? []
        from condition in statement.Conditions
        where condition.Key is "aws:principalarn" or "aws:username"
        where condition.Operator.Comparison != Comparison.Null
        let isDeny = statement.Effect == PolicyEffect.Deny
        where isDeny == condition.Operator.IsNegated
        from value in condition.Values
        where value.Source != "*"
        select value.Source;

    // Replaces each statement's text, and keeps the rest of the document byte for byte. NotPrincipal reverses whom a statement restricts.
    private static string Rewrite(string text, Func<string, bool, string> rewrite)
    {
        using var policy = JsonDocument.Parse(text.TrimStart());
        var element = policy.RootElement.GetProperty("Statement");
        JsonElement[] statements = element.ValueKind == JsonValueKind.Array ? [.. element.EnumerateArray()] : [element];
        var pieces = new List<string>();
        var copied = 0;
        foreach (var statement in statements)
        {
            var raw = statement.GetRawText();
            var start = text.IndexOf(raw, copied, StringComparison.Ordinal);
            var isDeny = statement.GetProperty("Effect").ValueEquals("Deny");
            pieces.Add(text[copied..start]);
            pieces.Add(rewrite(raw, isDeny != statement.TryGetProperty("NotPrincipal", out _)));
            copied = start + raw.Length;
        }

        return string.Concat(pieces) + text[copied..];
    }

    private async ValueTask<AccessFindingKind?> ClassifyAsync(
        NamedPrincipal principal,
        CancellationToken cancellationToken
    )
    {
        var name = principal.Name;
        if (await MatchesAsync(name, cancellationToken))
        {
            return null;
        }

        // A source shows only the ID of a principal that was deleted there, so the statement had already stopped matching.
        if (principal.IsRestricted && (principal.IsCondition || !IsUniqueId(name)))
        {
            return AccessFindingKind.DenyUnmatched;
        }

        return PrincipalBinding.TrySplit(name) is null
            ? AccessFindingKind.PrincipalUnmatched
            : AccessFindingKind.AllowUnbound;
    }

    /// <summary>Returns whether a user name or an ARN, which may have wildcards, can match a present or future user or role of this store.</summary>
    private async ValueTask<bool> CanMatchNamesakeAsync(string name, CancellationToken cancellationToken)
    {
        if (name.Split(':') is not ["arn", _, _, _, var account, var resource])
        {
            return true;
        }

        if (resource == "root")
        {
            return false;
        }

        var isPattern = account.AsSpan().ContainsAny('*', '?', '$');
        return isPattern || await accounts.FindIdAsync(account, cancellationToken) is not null;
    }

    private static bool IsUniqueId(string name) =>
        name is ['A', 'I', 'D', 'A', _, ..] or ['A', 'R', 'O', 'A', _, ..]
        && !name.Contains('|', StringComparison.Ordinal);

    /// <summary>Returns whether a principal, as a policy spells it, exists in this store.</summary>
    public async ValueTask<bool> MatchesAsync(string name, CancellationToken cancellationToken)
    {
        if (PrincipalBinding.TrySplit(name) is var (id, arn))
        {
            return await ExistsAsync(id, arn, cancellationToken);
        }

        if (IdentityArn.TryParse(name) is not null)
        {
            return (await FindAsync(name, cancellationToken)).Id is not null;
        }

        if (IsUniqueId(name))
        {
            return await ExistsInAnyAccountAsync(name, cancellationToken);
        }

        // The remaining principals are everyone, services, identity providers, accounts and their sessions.
        var isService = name.EndsWith(".amazonaws.com", StringComparison.Ordinal);
        if (name == "*" || isService)
        {
            return true;
        }

        var account = name.Split(':') is ["arn", _, _, _, var number, ..] ? number : name;
        return await accounts.FindIdAsync(account, cancellationToken) is not null;
    }

    /// <summary>Returns whether an ARN names a user, role or role session in an account of this store, and the unique ID that has the ARN now.</summary>
    private async ValueTask<(bool IsLocal, string? Id)> FindAsync(string name, CancellationToken cancellationToken)
    {
        if (IdentityArn.TryParseSession(name) is var (account, _, _))
        {
            var isLocal = await accounts.FindIdAsync(account, cancellationToken) is not null;
            return (
                isLocal,
                await new PrincipalBinding(metadata, accounts).FindSessionIdAsync(name, cancellationToken)
            );
        }

        if (
            IdentityArn.TryParse(name) is not { Type: "user" or "role" } arn
            || await accounts.FindIdAsync(arn.Account, cancellationToken) is not { } accountId
        )
        {
            return (false, null);
        }

        var kind = arn.Type == "role" ? IdentityKind.Role : IdentityKind.User;
        var found = await metadata.FindIdentityAsync(accountId, kind, arn.Name, cancellationToken);
        return (true, found?.Name == arn.Name && found.Path == arn.Path ? found.Id : null);
    }

    // A user keeps its ID when it is renamed.
    private async ValueTask<bool> ExistsAsync(string id, string arn, CancellationToken cancellationToken)
    {
        if ((await FindAsync(arn, cancellationToken)).Id == id)
        {
            return true;
        }

        if (id == UnboundId || IdentityArn.TryParse(arn) is not { } parsed)
        {
            return false;
        }

        var accountId = await accounts.FindIdAsync(parsed.Account, cancellationToken);
        return accountId is not null && await ExistsInAccountAsync(id, accountId, cancellationToken);
    }

    private async ValueTask<bool> ExistsInAnyAccountAsync(string id, CancellationToken cancellationToken)
    {
        var page = await metadata.ListAccountsAsync(null, PageSize, cancellationToken);
        while (page.Length > 0)
        {
            foreach (var account in page)
            {
                if (await ExistsInAccountAsync(id, account.Id, cancellationToken))
                {
                    return true;
                }
            }

            page = await metadata.ListAccountsAsync(page[^1].Id, PageSize, cancellationToken);
        }

        return false;
    }

    private ValueTask<bool> ExistsInAccountAsync(string id, string accountId, CancellationToken cancellationToken)
    {
        var kind = id.StartsWith("AROA", StringComparison.Ordinal) ? IdentityKind.Role : IdentityKind.User;
        return metadata
            .EnumerateIdentitiesAsync(accountId, kind, after: null, cancellationToken)
            .AnyAsync(identity => identity.Id == id, cancellationToken);
    }

    [GeneratedRegex("""(?<=:::)[^"/\\]+""", RegexOptions.CultureInvariant, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex BucketInArn();

    /// <summary>A principal as a policy spells it.</summary>
    /// <param name="IsRestricted">True if naming the principal takes access from it.</param>
    private readonly record struct NamedPrincipal(string Name, bool IsRestricted)
    {
        public bool IsCondition { get; init; }
    }
}
