using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Operations.QueryApi.Iam;

/// <summary>Tagging actions for users, roles and OIDC providers: https://docs.aws.amazon.com/IAM/latest/APIReference/API_TagUser.html</summary>
internal sealed class TagActions(IMetadataStore metadata, AccountDirectory accounts, TimeProvider time) : IQueryActions
{
    private static readonly Tagged[] All =
    [
        new(IdentityKind.User, Holder.User.Word, Holder.User.Parameter),
        new(IdentityKind.Role, Holder.Role.Word, Holder.Role.Parameter),
        new(IdentityKind.OidcProvider, "OpenIDConnectProvider", OidcProviderActions.Arn),
    ];

    public IEnumerable<QueryAction> Actions
        => All.SelectMany(tagged => new[]
        {
            Of($"Tag{tagged.Word}", tagged, TagAsync) with { HasResult = false },
            Of($"Untag{tagged.Word}", tagged, UntagAsync) with { HasResult = false },
            Of($"List{tagged.Word}Tags", tagged, ListAsync),
        });

    private static QueryAction Of(string name, Tagged tagged, Func<QueryRequest, Tagged, CancellationToken, ValueTask<QueryAnswer>> handler)
        => new(QueryService.Iam, name, (request, cancellationToken) => handler(request, tagged, cancellationToken))
        {
            Kind = tagged.Kind,
            Parameter = tagged.Parameter,
        };

    private ValueTask<QueryAnswer> TagAsync(QueryRequest request, Tagged tagged, CancellationToken cancellationToken)
        => ChangeAsync(request, tagged, new SetIdentityTags(request.Tags(IamLimits.MaxTags), IamLimits.MaxTags), cancellationToken);

    private ValueTask<QueryAnswer> UntagAsync(QueryRequest request, Tagged tagged, CancellationToken cancellationToken)
        => ChangeAsync(request, tagged, new RemoveIdentityTags(request.TagKeys(IamLimits.MaxTags)), cancellationToken);

    private async ValueTask<QueryAnswer> ListAsync(QueryRequest request, Tagged tagged, CancellationToken cancellationToken)
    {
        var name = await GetNameAsync(request, tagged, cancellationToken);
        if (await metadata.FindIdentityAsync(request.AccountId, tagged.Kind, name, cancellationToken) is not { } identity)
        {
            return IamWords.NoSuch(tagged.Kind, request.Get(tagged.Parameter));
        }

        var (page, next) = IdentityPages.Page(request, identity.Tags, tag => tag.Key);
        return QueryAnswer.Of(xml =>
        {
            xml.Members("Tags", page, static (member, tag) =>
            {
                member.Element("Key", tag.Key);
                member.Element("Value", tag.Value);
            });
            xml.Page(next);
        });
    }

    private async ValueTask<QueryAnswer> ChangeAsync(QueryRequest request, Tagged tagged, IdentityChange change, CancellationToken cancellationToken)
    {
        var name = await GetNameAsync(request, tagged, cancellationToken);
        var status = await metadata.ExecuteAsync(
            new ChangeIdentity { Time = time.GetUtcNow(), AccountId = request.AccountId, Kind = tagged.Kind, Name = name, Change = change },
            cancellationToken);
        return IamWords.ErrorOf(status, tagged.Kind, request.Get(tagged.Parameter)) is { } error ? error : QueryAnswer.Done;
    }

    private ValueTask<string> GetNameAsync(QueryRequest request, Tagged tagged, CancellationToken cancellationToken)
        => tagged.Kind == IdentityKind.OidcProvider
            ? OidcProviderActions.GetNameAsync(request, accounts, cancellationToken)
            : ValueTask.FromResult(request.GetName(tagged.Parameter));

    /// <summary>A taggable entity type and the names used for it in actions and parameters.</summary>
    private sealed record Tagged(IdentityKind Kind, string Word, string Parameter);
}
