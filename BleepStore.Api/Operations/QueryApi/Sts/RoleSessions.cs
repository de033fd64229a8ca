using System.Collections.Immutable;
using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Identities.Oidc;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Rules.Policies;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Api.Wire.Xml;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Operations.QueryApi.Sts;

/// <summary>What is wanted of a session of a role, beside what its request says.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Tags">Its tags.</param>
/// <param name="SourceIdentity">Who is behind it; null where nobody says so.</param>
internal sealed record RoleSessionTerms(string Name, ImmutableArray<KeyValuePair<string, string>> Tags, string? SourceIdentity)
{
    /// <summary>Longest time it may have, whatever its role allows.</summary>
    public int MaxSeconds { get; init; } = StsLimits.MaxRoleSeconds;

    /// <summary>Whom a provider vouched for; null for who holds an access key.</summary>
    public WebIdentity? Identity { get; init; }
}

/// <summary>Begins sessions of roles, for whoever was found to be allowed to take them on.</summary>
internal sealed class RoleSessions(IMetadataStore metadata, SessionIssuer issuer)
{
    /// <summary>Begins a session.</summary>
    /// <param name="request">Says how long it lasts and which policies narrow it.</param>
    /// <param name="role">The role.</param>
    /// <param name="terms">What else it shall be.</param>
    /// <param name="cancellationToken">Ends the look-ups.</param>
    /// <param name="writeMore">Writes what this answer has more than others.</param>
    public async ValueTask<QueryAnswer> BeginAsync(
        QueryRequest request, IdentityRecord role, RoleSessionTerms terms, CancellationToken cancellationToken, Action<S3XmlWriter>? writeMore = null)
    {
        var seconds = request.FindNumber("DurationSeconds", StsLimits.MinSeconds, StsLimits.MaxRoleSeconds);
        if (seconds > role.MaxSessionSeconds)
        {
            return QueryErrors.ValidationError.Because("The requested DurationSeconds exceeds the MaxSessionDuration set for this role.");
        }

        if (seconds > terms.MaxSeconds)
        {
            return QueryErrors.ValidationError.Because("The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining.");
        }

        var policies = await request.FindSessionPoliciesAsync(metadata, role.AccountId, cancellationToken);
        var size = SessionRequest.PackedSize(policies, terms.Tags);
        var session = issuer.Begin(SessionKind.Role, terms.Name, seconds ?? StsLimits.DefaultRoleSeconds) with
        {
            Role = role.Name,
            RoleArn = IdentityArn.Of(role),
            Policies = policies,
            Tags = terms.Tags,
            SourceIdentity = terms.SourceIdentity,
            Identity = terms.Identity?.ForSession(),
        };
        var grant = SessionIssuer.Issue(role.AccountId, role, session, (request.Sender as Caller.Account)?.SourceKey);
        return QueryAnswer.Of(xml =>
        {
            issuer.Write(xml, grant);
            xml.Start("AssumedRoleUser");
            xml.Element("AssumedRoleId", $"{role.Id}:{terms.Name}");
            xml.Element("Arn", IdentityArn.OfSession(AccountNumber.Of(role.AccountId), role.Name, terms.Name));
            xml.End();
            if (policies is not null || !terms.Tags.IsEmpty)
            {
                xml.Element("PackedPolicySize", size);
            }

            xml.Optional("SourceIdentity", terms.SourceIdentity);
            writeMore?.Invoke(xml);
        });
    }

    /// <summary>What a role says of who may take it on; null when that cannot be read, so that nobody may.</summary>
    public static PolicyDocument? TrustOf(IdentityRecord role)
    {
        try
        {
            return PolicyDocument.Parse((role.Document ?? "").TrimStart(), PolicyKind.Trust);
        }
        catch (PolicyException)
        {
            return null;
        }
    }
}
