using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// The memberships and policies that a declaration gave to a user, group or role, as opposed to those added through an API. They are stored with
/// the identity, so that backups and exports include them.
/// </summary>
/// <param name="Policies">The ARNs of the attached policies.</param>
/// <param name="InlinePolicies">The names of the inline policies.</param>
internal sealed record DeclaredLinks(string[] Groups, string[] Policies, string[] InlinePolicies)
{
    private const string Header = "declared";
    private const string Group = "group ";
    private const string Policy = "policy ";
    private const string Inline = "inline ";

    public bool IsEmpty => Groups.Length + Policies.Length + InlinePolicies.Length == 0;

    public static DeclaredLinks Of(IdentityRecord identity)
    {
        var lines = identity.SourceDocument?.Split('\n') ?? [];
        return new DeclaredLinks(With(Group), With(Policy), With(Inline));

        string[] With(string prefix) =>
            [
                .. lines
                    .Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
                    .Select(line => line[prefix.Length..]),
            ];
    }

    /// <summary>Leaves out the links that an identity already has through an API.</summary>
    public DeclaredLinks WithoutUndeclared(IdentityRecord identity)
    {
        var old = Of(identity);
        return new DeclaredLinks(
            [.. Groups.Except(identity.Groups.Except(old.Groups))],
            [.. Policies.Except(identity.AttachedPolicies.Except(old.Policies))],
            [.. InlinePolicies.Except(identity.InlinePolicies.Keys.Except(old.InlinePolicies))]
        );
    }

    /// <summary>Returns the value for <see cref="IdentityRecord.SourceDocument"/>.</summary>
    public string Format() =>
        string.Join(
            '\n',
            Groups
                .Select(name => Group + name)
                .Concat(Policies.Select(arn => Policy + arn))
                .Concat(InlinePolicies.Select(name => Inline + name))
                .Order(StringComparer.Ordinal)
                .Prepend(Header)
        );
}
