using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Tests.Metadata;

/// <summary>An identity command that is outdated or only partly possible grants no access.</summary>
public sealed class IdentityCommandTests : StoreTest<MemoryEngine>
{
    private const string Account = "account";
    private const string PolicyArn = "arn:aws:iam::account:policy/deny";

    private static readonly DirectoryLink Link = new("entryUUID:31", "cn=entry", "entry");
    private static readonly IdentityRecord User = New(IdentityKind.User, "ann");
    private static readonly IdentityRecord Group = New(IdentityKind.Group, "restricted");

    [Theory]
    [InlineData("missing policy", IdentityStatus.PartMissing)]
    [InlineData("missing group", IdentityStatus.PartMissing)]
    [InlineData("directory group", IdentityStatus.DirectoryManaged)]
    internal async Task A_grant_is_not_applied_without_the_restriction_that_comes_with_it(
        string restriction,
        IdentityStatus expected
    )
    {
        await CreateAsync(User, Group with { Directory = Link });
        var grant = new ChangeAccess { Attach = [("arn:aws:iam::aws:policy/AmazonS3FullAccess", null)] };
        var change = restriction switch
        {
            "missing policy" => grant with { Attach = grant.Attach.Add((PolicyArn, "deny")) },
            "missing group" => grant with { Join = ["missing"] },
            _ => grant with { Join = [Group.Name] },
        };

        await ShouldKeepAsync(User, Change(User, change), expected);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_directory_fills_its_groups_and_it_fills_no_others(bool isFromDirectory)
    {
        await CreateAsync(User, Group with { Directory = isFromDirectory ? null : Link });
        var join = new JoinGroup(Group.Name, Limit: 10) { IsDirectoryGroup = isFromDirectory };

        await ShouldKeepAsync(User, Change(User, join), IdentityStatus.DirectoryManaged);
    }

    [Fact]
    public async Task Leaving_a_misspelled_group_is_not_reported_as_done()
    {
        await CreateAsync(User);

        await ShouldKeepAsync(User, Change(User, new LeaveGroup("missing")), IdentityStatus.PartMissing);
    }

    [Fact]
    public async Task A_directory_user_keeps_its_name()
    {
        await CreateAsync(User with { Directory = Link });
        var rename = new RenameIdentity
        {
            Time = Now(),
            AccountId = Account,
            Kind = User.Kind,
            Name = User.Name,
            NewName = "bob",
        };

        await ShouldKeepAsync(User, rename, IdentityStatus.DirectoryManaged);
    }

    [Theory]
    [InlineData("successor", null, IdentityStatus.Missing)]
    [InlineData("ann", "disabled", IdentityStatus.InUse)]
    internal async Task An_old_directory_result_neither_applies_to_a_successor_nor_ends_a_later_suspension(
        string id,
        string? suspension,
        IdentityStatus expected
    )
    {
        await CreateAsync(
            User with
            {
                Id = id,
                Directory = Link with { Suspension = suspension },
            },
            Group with
            {
                Directory = Link,
            }
        );
        var verify = new VerifyDirectoryIdentity
        {
            Time = Now(),
            Identity = User with { Directory = Link },
            Dn = Link.Dn,
            Name = Link.Name,
            Suspension = null,
            OtherIds = [],
            IsDomainScoped = false,
            IsConfirmed = true,
            Join = [Group.Name],
        };

        await ShouldKeepAsync(User, verify, expected);
    }

    [Fact]
    public async Task A_revision_does_not_apply_to_a_successor()
    {
        await CreateAsync(User with { Id = "successor" }, Group);
        var revise = Revise(User, user => user! with { Groups = [Group.Name] }) with { ExpectedId = User.Id };

        await ShouldKeepAsync(User, revise, IdentityStatus.Exists);
    }

    [Fact]
    public async Task A_revision_leaves_no_keys_or_members_for_a_successor_to_inherit()
    {
        await CreateAsync(User with { AccessKeys = ["key"] }, Group with { References = 1 });

        await ShouldKeepAsync(User, Revise(User, _ => null), IdentityStatus.InUse);
        await ShouldKeepAsync(Group, Revise(Group, _ => null), IdentityStatus.InUse);
    }

    [Fact]
    public async Task A_revision_does_not_attach_a_policy_that_could_be_created_later()
    {
        await CreateAsync(User);

        await ShouldKeepAsync(
            User,
            Revise(User, user => user! with { AttachedPolicies = [PolicyArn] }),
            IdentityStatus.PartMissing
        );
    }

    [Fact]
    public async Task An_audience_that_was_added_twice_is_gone_after_one_removal()
    {
        var provider = New(IdentityKind.OidcProvider, "login.invalid") with
        {
            Provider = new OidcProvider("https://login.invalid") { ClientIds = ["app"] },
        };
        await CreateAsync(provider);

        await ExecuteAsync(Change(provider, new AddClientId("app", Limit: 10)));
        await ExecuteAsync(Change(provider, new RemoveClientId("app")));

        (await GetAsync(provider)).Provider!.ClientIds.ShouldBeEmpty();
    }

    private static IdentityRecord New(IdentityKind kind, string name) =>
        new()
        {
            AccountId = Account,
            Kind = kind,
            Name = name,
            Id = name,
        };

    private ChangeIdentity Change(IdentityRecord identity, IdentityChange change) =>
        new()
        {
            Time = Now(),
            AccountId = Account,
            Kind = identity.Kind,
            Name = identity.Name,
            Change = change,
        };

    private ReviseIdentity Revise(IdentityRecord identity, Func<IdentityRecord?, IdentityRecord?> revise) =>
        new(Account, identity.Kind, identity.Name, revise) { Time = Now() };

    private async Task CreateAsync(params IdentityRecord[] identities)
    {
        foreach (var identity in identities)
            (await ExecuteAsync(new CreateIdentity { Time = Now(), Identity = identity })).ShouldBe(
                IdentityStatus.Done
            );
    }

    private async Task ShouldKeepAsync(
        IdentityRecord identity,
        MetadataCommand<IdentityStatus> command,
        IdentityStatus expected
    )
    {
        var before = Describe.Identity(await GetAsync(identity));
        var status = await ExecuteAsync(command);
        Describe.Identity(await GetAsync(identity)).ShouldBe(before);
        status.ShouldBe(expected);
    }

    private async Task<IdentityRecord> GetAsync(IdentityRecord identity) =>
        (await Store.FindIdentityAsync(Account, identity.Kind, identity.Name, Cancellation)).ShouldNotBeNull();
}
