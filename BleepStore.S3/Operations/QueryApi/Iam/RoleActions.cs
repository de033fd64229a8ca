using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>IAM role actions: https://docs.aws.amazon.com/IAM/latest/APIReference/API_CreateRole.html</summary>
internal sealed class RoleActions(
    IMetadataStore metadata,
    IamPaginator pages,
    PrincipalBinding binding,
    TimeProvider time
) : IQueryActions
{
    private const string Name = "RoleName";

    private static readonly IamEntityType Entity = IamEntityType.Role;

    public IEnumerable<QueryAction> Actions =>
        [
            Entity.Define("CreateRole", CreateAsync) with
            {
                TagAction = "TagRole",
            },
            Entity.Define("GetRole", GetAsync),
            Entity.Define("ListRoles", ListAsync) with
            {
                Kind = null,
            },
            Entity.Define("UpdateRole", UpdateAsync),
            Entity.Define("UpdateRoleDescription", UpdateDescriptionAsync),
            Entity.Define("UpdateAssumeRolePolicy", UpdateTrustAsync) with
            {
                HasResult = false,
            },
            Entity.Define("DeleteRole", DeleteAsync) with
            {
                HasResult = false,
            },
        ];

    private async ValueTask<QueryResponse> CreateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        request.RejectPermissionsBoundary();
        var role = new IdentityRecord
        {
            AccountId = request.AccountId,
            Kind = IdentityKind.Role,
            Name = request.GetName(Name, IamLimits.MaxRoleName),
            Id = IdentityIds.Create(IdentityKind.Role),
            Path = request.FindPath("Path", "/")!,
            Document = await ReadTrustPolicyAsync(request, "AssumeRolePolicyDocument", cancellationToken),
            Description = DescriptionOf(request),
            MaxSessionSeconds = SessionSecondsOf(request) ?? IamLimits.MinSessionSeconds,
            Tags = request.Tags(IamLimits.MaxTags),
            CreatedAt = time.GetUtcNow(),
            Origin = CredentialOrigin.Admin,
        };
        var status = await metadata.ExecuteAsync(IamConventions.CreateCommand(role), cancellationToken);
        if (IamConventions.ToCreateError(status, role) is { } error)
        {
            return error;
        }

        // As in AWS, the CreateRole response omits the description and maximum session duration.
        var display = await ForDisplayAsync(role, cancellationToken);
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("Role");
            IdentityXml.RoleWithoutSettings(xml, display);
            IdentityXml.Tags(xml, display);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> GetAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var name = request.GetName(Name);
        return
            await metadata.FindIdentityAsync(request.AccountId, IdentityKind.Role, name, cancellationToken) is { } role
            ? CreateResponse(await ForDisplayAsync(role, cancellationToken))
            : IamConventions.NotFound(IdentityKind.Role, name);
    }

    private async ValueTask<QueryResponse> ListAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var prefix = request.FindPathPrefix();
        var (roles, next) = await pages.ListAsync(
            request,
            IdentityKind.Role,
            role => role.Path.StartsWith(prefix, StringComparison.Ordinal),
            cancellationToken
        );
        var documents = await binding.UnbindAsync(
            [.. roles.Select(role => (role.Document ?? "").TrimStart())],
            cancellationToken
        );
        var display = roles.Zip(documents, (role, document) => role with { Document = document }).ToArray();
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("Roles", display, IdentityXml.Role);
            xml.Page(next);
        });
    }

    private ValueTask<QueryResponse> UpdateAsync(QueryRequest request, CancellationToken cancellationToken) =>
        ChangeAsync(request, new SetRoleSettings(DescriptionOf(request), SessionSecondsOf(request)), cancellationToken);

    private async ValueTask<QueryResponse> UpdateDescriptionAsync(
        QueryRequest request,
        CancellationToken cancellationToken
    )
    {
        var change = new SetRoleSettings(
            DescriptionOf(request) ?? throw QueryRequest.Missing("Description"),
            MaxSessionSeconds: null
        );
        if (await ChangeAsync(request, change, cancellationToken) is { Error: not null } failure)
        {
            return failure;
        }

        var name = request.GetName(Name);
        if (
            await metadata.FindIdentityAsync(request.AccountId, IdentityKind.Role, name, cancellationToken)
            is not { } role
        )
        {
            return IamConventions.NotFound(IdentityKind.Role, name);
        }

        var display = await ForDisplayAsync(role, cancellationToken);
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("Role");
            IdentityXml.RoleWithoutSettings(xml, display);
            xml.Optional("Description", display.Description);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> UpdateTrustAsync(
        QueryRequest request,
        CancellationToken cancellationToken
    ) =>
        await ChangeAsync(
            request,
            new SetDocument(await ReadTrustPolicyAsync(request, "PolicyDocument", cancellationToken)),
            cancellationToken
        );

    private async ValueTask<QueryResponse> ChangeAsync(
        QueryRequest request,
        IdentityChange change,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(Name);
        var command = new ChangeIdentity
        {
            Time = time.GetUtcNow(),
            AccountId = request.AccountId,
            Kind = IdentityKind.Role,
            Name = name,
            Change = change,
        };
        var status = await metadata.ExecuteAsync(command, cancellationToken);
        return IamConventions.ToError(status, IdentityKind.Role, name) is { } error ? error : QueryResponse.Success;
    }

    private ValueTask<QueryResponse> DeleteAsync(QueryRequest request, CancellationToken cancellationToken) =>
        metadata.DeleteEntityAsync(request, Entity, time.GetUtcNow(), cancellationToken);

    private static QueryResponse CreateResponse(IdentityRecord role) =>
        QueryResponse.FromXml(xml =>
        {
            xml.Start("Role");
            IdentityXml.RoleWithTags(xml, role);
            xml.End();
        });

    private async ValueTask<IdentityRecord> ForDisplayAsync(IdentityRecord role, CancellationToken cancellationToken) =>
        role with
        {
            Document = await binding.UnbindAsync((role.Document ?? "").TrimStart(), cancellationToken),
        };

    /// <summary>
    /// Validates the request's trust policy and returns the text to store. In that text, each user or role ARN is paired with the unique ID
    /// of that user or role.
    /// </summary>
    private async ValueTask<string> ReadTrustPolicyAsync(
        QueryRequest request,
        string parameter,
        CancellationToken cancellationToken
    )
    {
        var document = request.GetDocument(parameter, PolicyKind.Trust, out var policy);
        if (IamConventions.SizeOf(document) > IamLimits.MaxTrustPolicyCharacters)
        {
            throw new QueryException(
                QueryErrors.LimitExceeded.WithMessage(
                    $"Cannot exceed quota for ACLSizePerRole: {IamLimits.MaxTrustPolicyCharacters}"
                )
            );
        }

        await RejectOpenTrustAsync(request, policy, cancellationToken);
        try
        {
            return await binding.BindAsync(document.TrimStart(), policy, cancellationToken);
        }
        catch (PolicyException e)
        {
            throw new QueryException(QueryErrors.MalformedPolicyDocument.WithMessage($"{e.Message}: {e.Detail}"), e);
        }
    }

    private async ValueTask RejectOpenTrustAsync(
        QueryRequest request,
        PolicyDocument policy,
        CancellationToken cancellationToken
    )
    {
        var flaws = OpenTrust.Find(policy).ToList();
        IEnumerable<StatementFlaw> known = [];
        if (flaws.Count > 0 && request.Target is { } role)
        {
            var shown = await ForDisplayAsync(role, cancellationToken);
            known = OpenTrust.Find(PolicyCache.Compile(shown.Document!, PolicyKind.Trust));
        }

        if (StatementFlaw.FindNew(flaws, known) is { } flaw)
        {
            throw new QueryException(
                QueryErrors.MalformedPolicyDocument.WithMessage($"The trust policy's {flaw.Description}.")
            );
        }
    }

    // Returns null only if the parameter is absent. An empty string clears the current description.
    private static string? DescriptionOf(QueryRequest request)
    {
        var description = request.Has("Description") ? request.Get("Description") : null;
        return description is { Length: > IamLimits.MaxDescription }
            ? throw QueryRequest.Invalid(
                "Description",
                description,
                $"Member must have length less than or equal to {IamLimits.MaxDescription}"
            )
            : description;
    }

    private static int? SessionSecondsOf(QueryRequest request) =>
        request.FindNumber("MaxSessionDuration", IamLimits.MinSessionSeconds, IamLimits.MaxSessionSeconds);
}
