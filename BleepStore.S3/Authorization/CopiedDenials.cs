using System.IO.Enumeration;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>What became of the Deny statements of a copied bucket policy.</summary>
/// <param name="IsAnyMissing">Whether the destination's policy lacks one, even a harmless one.</param>
/// <param name="Problems">A sentence for each one that would stop restricting someone here.</param>
internal sealed record DenialReview(bool IsAnyMissing, string[] Problems);

/// <summary>Decides whether the Deny statements of a source's bucket policy still protect the data of an import or a bucket restore.</summary>
internal sealed partial class CopiedDenials(IMetadataStore metadata, PrincipalBinding binding, CopiedPolicies policies)
{
    private const int PageSize = 1000;

    /// <summary>Compares a policy with that of the destination.</summary>
    /// <param name="source">The source's policy, whose resources have the destination's name.</param>
    /// <param name="isSameStore">True if a principal that matches nobody here matched nobody at the source either.</param>
    public async ValueTask<DenialReview> ReviewAsync(
        string source,
        BucketRecord destination,
        bool isSameStore,
        CancellationToken cancellationToken
    )
    {
        List<Denial> wanted;
        try
        {
            wanted = await ListDenialsAsync(source, cancellationToken);
        }
        catch (Exception e) when (e is PolicyException or JsonException)
        {
            var mayDeny = CopiedPolicies.MayDeny(source);
            return new(mayDeny, mayDeny ? ["The bucket policy has a Deny, but is not valid on this server."] : []);
        }

        var present = destination.Configurations.TryGetValue(BucketAccess.PolicyName, out var current)
            ? await ListDenialsAsync(current, cancellationToken)
            : [];
        var isAnyMissing = false;
        var problems = new List<string>();
        foreach (var denial in wanted)
        {
            var applied = present.FindLast(other => other.Signatures.Intersect(denial.Signatures).Any());
            isAnyMissing |= applied is null;
            if (applied is null && await RestrictsAnyoneAsync(denial.Statement, destination, cancellationToken))
            {
                problems.Add($"The destination's bucket policy would lack the Deny in statement {denial.Number}.");
            }
            else if (applied is not null && !isSameStore)
            {
                problems.AddRange(await ListEscapesAsync(applied, destination, cancellationToken));
            }
        }

        return new DenialReview(isAnyMissing, [.. problems]);
    }

    // A renamed user has one ARN in the stored form, and another in the displayed form.
    private async ValueTask<List<Denial>> ListDenialsAsync(string text, CancellationToken cancellationToken)
    {
        var stored = PolicyDocument.ParseStored(PrincipalBinding.WithoutIds(text), PolicyKind.Bucket).Statements;
        var shown = PolicyDocument.ParseStored(await binding.UnbindAsync(text, cancellationToken), PolicyKind.Bucket);
        return
        [
            .. shown
                .Statements.Select(
                    (statement, index) =>
                        new Denial(index + 1, statement, [SignatureOf(statement), SignatureOf(stored[index])])
                )
                .Where(denial => denial.Statement.Effect == PolicyEffect.Deny && !IsInert(denial.Statement)),
        ];
    }

    private static bool IsInert(PolicyStatement statement) =>
        statement.Actions.IsNegated && statement.Actions.Patterns.Any(pattern => pattern.Source == "*");

    // Account numbers and unique IDs differ between stores, so a statement that names the successors counts as the same.
    private static string SignatureOf(PolicyStatement statement)
    {
        var conditions = statement.Conditions.Select(condition =>
            $"{condition.Operator} {condition.Key} "
            + Join(
                condition.Values.Select(value => NamesCaller(condition) ? WithoutNumbers(value.Source) : value.Source)
            )
        );
        return string.Join(
            '\0',
            statement.Principals?.IsNegated,
            Join(statement.Principals?.Entries.Select(entry => WithoutNumbers(entry.Name)) ?? []),
            statement.Actions.IsNegated,
            Join(statement.Actions.Patterns.Select(pattern => pattern.Source.ToUpperInvariant())),
            statement.Resources?.IsNegated,
            Join(statement.Resources?.Patterns.Select(pattern => pattern.Source) ?? []),
            Join(conditions)
        );

        static string Join(IEnumerable<string> items) => string.Join('\n', items.Order(StringComparer.Ordinal));

        static string WithoutNumbers(string name) => StoreNumber().Replace(name, "#");
    }

    private static bool NamesCaller(PolicyCondition condition) =>
        condition.Key is "aws:principalarn" or "aws:principalaccount" or "aws:userid" or "aws:username";

    /// <summary>Returns the identities that a statement is limited to, or null if it can restrict others too.</summary>
    private static List<Subject>? ListSubjects(PolicyStatement statement)
    {
        var subjects = statement
            .Conditions.Where(NamesCaller)
            .Where(condition =>
                condition.Operator
                    is { IsNegated: false, IfExists: false, Quantifier: not Quantifier.ForAllValues }
                        and { Comparison: not Comparison.Null }
            )
            .SelectMany(condition =>
                condition.Values.Select(value => new Subject(value.Source, IsUserName: condition.Key == "aws:username"))
            )
            .ToList();
        if (
            statement.Principals is { IsNegated: false, Entries: var entries }
            && entries.All(entry => entry.Kind is PrincipalKind.Account or PrincipalKind.Arn or PrincipalKind.Identity)
        )
        {
            // A policy shows only the ID of a principal that was deleted.
            var named = entries.Where(entry => entry.Kind != PrincipalKind.Identity);
            return [.. subjects, .. named.Select(entry => new Subject(entry.Name, IsUserName: false))];
        }

        return subjects.Count > 0 ? subjects : null;
    }

    private async ValueTask<bool> RestrictsAnyoneAsync(
        PolicyStatement statement,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        if (ListSubjects(statement) is not { } subjects)
        {
            return true;
        }

        foreach (var subject in subjects)
        {
            var exists = subject.IsUserName
                ? await ListNamesakesAsync(subject, cancellationToken).AnyAsync(cancellationToken)
                : await MatchesAsync(subject, cancellationToken);
            if (exists || await FindNamesakeWithAccessAsync(subject, bucket, cancellationToken) is not null)
            {
                return true;
            }
        }

        return false;
    }

    private async ValueTask<List<string>> ListEscapesAsync(
        Denial denial,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var problems = new List<string>();
        foreach (var subject in ListSubjects(denial.Statement) ?? [])
        {
            if (subject.IsUserName || await MatchesAsync(subject, cancellationToken))
            {
                continue;
            }

            if (await FindNamesakeWithAccessAsync(subject, bucket, cancellationToken) is { } namesake)
            {
                problems.Add(
                    $"The Deny of {subject.Name} matches nobody here, but {IdentityArn.Of(namesake)} may be its successor, and has access."
                );
            }
        }

        return problems;
    }

    private ValueTask<bool> MatchesAsync(Subject subject, CancellationToken cancellationToken)
    {
        var isPattern = subject.Name.AsSpan().ContainsAny('*', '?', '$');
        var name = subject.Name.Split(':') switch
        {
            ["arn", _, _, _, var account, ..] => isPattern ? account : subject.Name,
            var parts => parts[0],
        };
        return name == "anonymous" || name.AsSpan().ContainsAny('*', '?', '$')
            ? ValueTask.FromResult(true)
            : policies.MatchesAsync(name, cancellationToken);
    }

    private async ValueTask<IdentityRecord?> FindNamesakeWithAccessAsync(
        Subject subject,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var statements = BucketAccess.ForBucket(bucket).Policy?.Statements ?? [];
        await foreach (var identity in ListNamesakesAsync(subject, cancellationToken))
        {
            var own = await IdentityPolicies.ListAsync(metadata, identity, cancellationToken);
            var candidates = own.SelectMany(policy => policy.Statements)
                .Concat(statements.Where(statement => MayName(statement.Principals, identity)));
            if (candidates.Any(statement => MayAllow(statement, bucket.Name)))
            {
                return identity;
            }
        }

        return null;
    }

    private async IAsyncEnumerable<IdentityRecord> ListNamesakesAsync(
        Subject subject,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var pattern = subject.NamePattern;
        var page = await metadata.ListAccountsAsync(null, PageSize, cancellationToken);
        while (page.Length > 0)
        {
            foreach (var account in page)
            {
                var identities = metadata
                    .EnumerateIdentitiesAsync(account.Id, IdentityKind.User, after: null, cancellationToken)
                    .Concat(
                        metadata.EnumerateIdentitiesAsync(account.Id, IdentityKind.Role, after: null, cancellationToken)
                    );
                await foreach (var identity in identities)
                {
                    if (FileSystemName.MatchesSimpleExpression(pattern, identity.Name))
                    {
                        yield return identity;
                    }
                }
            }

            page = await metadata.ListAccountsAsync(page[^1].Id, PageSize, cancellationToken);
        }
    }

    private static bool MayName(PolicyPrincipals? principals, IdentityRecord identity) =>
        principals is not { IsNegated: false }
        || principals.Entries.Any(entry =>
            entry.Kind == PrincipalKind.Wildcard
            || entry.Name.StartsWith(identity.Id, StringComparison.Ordinal)
            || entry.Name == IdentityArn.Of(identity)
        );

    // Conditions are ignored, because some request may meet them.
    private static bool MayAllow(PolicyStatement statement, string bucket)
    {
        var arn = BucketPolicyRules.Arn(bucket, key: null);
        return statement.Effect == PolicyEffect.Allow
            && MayMatch(statement.Actions, "s3:")
            && MayMatch(statement.Resources, arn + "/");

        bool MayMatch(PolicyPatterns? patterns, string prefix) =>
            patterns is not { IsNegated: false }
            || patterns.Patterns.Any(pattern => pattern.Source == arn || MayStartWith(pattern.Source, prefix));
    }

    private static bool MayStartWith(string pattern, string prefix)
    {
        var wildcard = pattern.AsSpan().IndexOfAny('*', '?', '$');
        return pattern.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
            || (wildcard >= 0 && prefix.StartsWith(pattern[..wildcard], StringComparison.OrdinalIgnoreCase));
    }

    [GeneratedRegex(
        "^A(ID|RO)A[A-Z0-9]+|(?<=^|::)[0-9]{12}(?=$|:)",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex StoreNumber();

    private sealed record Denial(int Number, PolicyStatement Statement, string[] Signatures);

    /// <summary>An ARN, account, unique ID or user name that a Deny restricts. It can have wildcards.</summary>
    private sealed record Subject(string Name, bool IsUserName)
    {
        /// <summary>The names that a successor can have. An account or a unique ID does not reveal them.</summary>
        public string NamePattern
        {
            get
            {
                if (IsUserName)
                {
                    return Name.Contains('$', StringComparison.Ordinal) ? "*" : Name;
                }

                return IdentityArn.TryParse(Name)?.Name ?? IdentityArn.TryParseSession(Name)?.Role ?? "*";
            }
        }
    }
}
