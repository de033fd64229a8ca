using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.WebConsole.Identities;

/// <summary>Finds names with which to test a permission that covers only some names, such as <c>team-*</c> or <c>photos/*.txt</c>.</summary>
internal sealed class ScopedSamples(IPrincipalPolicies policies)
{
    private const string S3Arn = "arn:aws:s3:::";
    private const int MaxSamples = 10;

    /// <summary>Lists names that match the resources of the caller's Allow statements, and that are directly in a folder.</summary>
    /// <param name="folder">A bucket and a prefix, such as <c>photos/2027/</c>. Empty for the names of buckets.</param>
    public async Task<IEnumerable<string>> ListAsync(
        Caller.Account caller,
        string folder,
        CancellationToken cancellationToken
    )
    {
        var start = S3Arn + folder;
        return (await policies.FindAsync(caller, cancellationToken))
            .All.SelectMany(policy => policy.Statements)
            .Where(statement => statement is { Effect: PolicyEffect.Allow, Resources.IsNegated: false })
            .SelectMany(statement => statement.Resources!.Patterns, (_, resource) => resource.Source)
            .Where(resource =>
                resource.StartsWith(start, StringComparison.Ordinal) && resource.Contains('*', StringComparison.Ordinal)
            )
            .Select(resource => resource[start.Length..].Replace("*", "any", StringComparison.Ordinal))
            .Where(name => name.Length > 0 && !name.Contains('/', StringComparison.Ordinal))
            .Distinct(StringComparer.Ordinal)
            .Take(MaxSamples);
    }
}
