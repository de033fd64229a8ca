using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>An IAM entity type that can have policies.</summary>
/// <param name="Kind">User, group or role.</param>
/// <param name="TypeName">The type as it appears in action names, such as "User" in <c>PutUserPolicy</c>.</param>
/// <param name="MaxCharacters">The maximum combined size of the entity's inline policies.</param>
internal sealed record IamEntityType(IdentityKind Kind, string TypeName, int MaxCharacters)
{
    public static readonly IamEntityType User = new(IdentityKind.User, "User", IamLimits.MaxUserPolicyCharacters);
    public static readonly IamEntityType Group = new(IdentityKind.Group, "Group", IamLimits.MaxGroupPolicyCharacters);
    public static readonly IamEntityType Role = new(IdentityKind.Role, "Role", IamLimits.MaxRolePolicyCharacters);

    /// <summary>The request parameter that contains the entity name.</summary>
    public string Parameter => TypeName + "Name";

    /// <summary>Defines an action on one entity of this type.</summary>
    public QueryAction Define(string name, QueryHandler handler) =>
        new(QueryService.Iam, name, handler) { Kind = Kind, Parameter = Parameter };

    /// <summary>Defines an action whose handler serves every entity type.</summary>
    public QueryAction Define(
        string name,
        Func<QueryRequest, IamEntityType, CancellationToken, ValueTask<QueryResponse>> handler
    ) => Define(name, (request, cancellationToken) => handler(request, this, cancellationToken));
}
