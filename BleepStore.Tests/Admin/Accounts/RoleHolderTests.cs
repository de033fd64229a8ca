using System.Text;
using BleepStore.Minio.Admin;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using static BleepStore.Tests.Admin.Accounts.TeamSite;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>Tries every change to a holder of a server role, as callers who have every other permission.</summary>
public sealed class RoleHolderTests(TeamSite site) : IClassFixture<TeamSite>
{
    private static readonly string?[] Roles = [null, Viewer, Administrator];

    // $user has the role through $group, and is in $team too. $role has it directly. $policy is attached to $team. $plain holds nothing.
    public static TheoryData<string> Changes =>
        [
            "AttachUserPolicy UserName=$plain PolicyArn=$held",
            "AddUserToGroup UserName=$plain GroupName=$group",
            "CreateAccessKey UserName=$user",
            "UpdateAccessKey UserName=$user AccessKeyId=$key Status=Inactive",
            "DeleteAccessKey UserName=$user AccessKeyId=$key",
            "UpdateUser UserName=$user NewUserName=$user-renamed",
            "TagUser UserName=$user Tags.member.1.Key=a Tags.member.1.Value=b",
            "UntagUser UserName=$user TagKeys.member.1=a",
            "PutUserPolicy UserName=$user PolicyName=p PolicyDocument=$document",
            "DeleteUserPolicy UserName=$user PolicyName=own",
            "AttachUserPolicy UserName=$user PolicyArn=$policy",
            "RemoveUserFromGroup UserName=$user GroupName=$team",
            "AttachGroupPolicy GroupName=$group PolicyArn=$policy",
            "DetachGroupPolicy GroupName=$group PolicyArn=$held",
            "DetachGroupPolicy GroupName=$team PolicyArn=$policy",
            "PutGroupPolicy GroupName=$team PolicyName=p PolicyDocument=$document",
            "UpdateGroup GroupName=$group NewGroupName=$group-renamed",
            "CreatePolicyVersion PolicyArn=$policy PolicyDocument=$document SetAsDefault=true",
            "SetDefaultPolicyVersion PolicyArn=$policy VersionId=v1",
            "UpdateAssumeRolePolicy RoleName=$role PolicyDocument=$trust",
            "UpdateRole RoleName=$role MaxSessionDuration=7200",
            "TagRole RoleName=$role Tags.member.1.Key=a Tags.member.1.Value=b",
            "PutRolePolicy RoleName=$role PolicyName=p PolicyDocument=$document",
            "DetachRolePolicy RoleName=$role PolicyArn=$held",
            "mc PUT set-user-status?accessKey=$user&status=disabled",
            "mc DELETE remove-user?accessKey=$user",
            "mc DELETE delete-service-account?accessKey=$key",
            "mc PUT set-user-or-group-policy?userOrGroup=$user&policyName=readonly",
            "mc PUT set-group-status?group=$team&status=disabled",
            "mc PUT update-group-members {'group':'$group','members':['$plain']}",
            "mc PUT add-canned-policy?name=$team $document",
        ];

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task A_change_to_a_holder_needs_its_role(string change)
    {
        for (var held = 1; held < Roles.Length; held++)
        {
            var names = await CreateHoldersAsync(Roles[held]!);
            for (var own = 0; own <= held; own++)
            {
                var status = await SendAsync(await site.CreateUserAsync(Roles[own]), change, names);

                (status is 204 ? 200 : status).ShouldBe(own < held ? 403 : 200, $"caller {own}, holder {held}");
            }
        }
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("PUT", "add-user?accessKey=$user", "{'secretKey':'replacement'}")]
    [InlineData("PUT", "add-service-account", "{'targetUser':'$user'}")]
    [InlineData("POST", "update-service-account?accessKey=$key", "{'newSecretKey':'replacement'}")]
    public async Task A_viewer_cannot_choose_a_secret_for_an_administrator(string method, string call, string body)
    {
        var names = await CreateHoldersAsync(Administrator);
        var caller = await site.CreateUserAsync(Viewer);
        var encrypt = await new PayloadCipher().CreateEncryptorAsync(
            new Client(new Tenant("account"), "user"),
            caller.Secret,
            TestContext.Current.CancellationToken
        );
        var mc = new SignedClient(site.Server.Endpoint, caller.AccessKey, caller.Secret);

        var response = await mc.SendAsync(
            method,
            "/minio/admin/v3/" + Fill(call, names),
            encrypt(Encoding.UTF8.GetBytes(Fill(body, names)))
        );

        Encoding.UTF8.GetString(response.Body).ShouldContain("affects a holder");
    }

    [Theory]
    [InlineData("CreatePolicy PolicyName=BleepStoreAdministrator PolicyDocument=$document")]
    [InlineData("CreatePolicy PolicyName=bleepstoreadministrator Path=/other/ PolicyDocument=$document")]
    [InlineData("mc PUT add-canned-policy?name=BleepStoreAdministrator $document")]
    public async Task A_viewer_cannot_hide_the_administrator_role_behind_a_policy_of_its_name(string change)
    {
        var names = await CreateHoldersAsync(Viewer);

        var status = await SendAsync(await site.CreateUserAsync(Viewer), change, names);

        status.ShouldBe(403);
    }

    [Fact]
    public async Task A_narrowed_holder_rotates_its_own_keys_but_cannot_lift_its_Deny()
    {
        var ann = await site.CreateUserAsync(
            Administrator,
            Everything + ",{'Effect':'Deny','Action':'admin:OperateServer','Resource':'*'}"
        );

        (await ann.Client.IamAsync("CreateAccessKey")).Ok();
        (await ann.Client.IamAsync("DeleteUserPolicy", ("UserName", ann.Name), ("PolicyName", "own"))).Status.ShouldBe(
            403
        );
    }

    [Fact]
    public async Task A_further_key_of_the_root_account_has_no_role_and_cannot_grant_one()
    {
        var created = (await site.Root.IamAsync("CreateAccessKey")).Ok();
        var key = new QueryClient(site.Server, created["AccessKeyId"]!, created["SecretAccessKey"]!);
        var ann = await site.CreateUserAsync(role: null);

        (await site.RoleOfAsync(created)).ShouldBe("none");
        (await key.IamAsync("AttachUserPolicy", ("UserName", ann.Name), ("PolicyArn", Viewer))).Status.ShouldBe(403);
    }

    private static string Fill(string text, Dictionary<string, string> names) =>
        names.Aggregate(TestIam.Json(text), (filled, name) => filled.Replace(name.Key, name.Value));

    private async Task<int> SendAsync(TestIamUser caller, string change, Dictionary<string, string> names)
    {
        var words = change.Split(' ').Select(word => Fill(word, names)).ToArray();
        if (words is ["mc", var method, var call, .. var body])
        {
            var mc = new SignedClient(site.Server.Endpoint, caller.AccessKey, caller.Secret);
            return (
                await mc.SendAsync(method, "/minio/admin/v3/" + call, Encoding.UTF8.GetBytes(string.Concat(body)))
            ).Status;
        }

        var parameters = words[1..].Select(word => word.Split('=', 2)).Select(pair => (pair[0], pair[1]));
        return (await caller.Client.IamAsync(words[0], [.. parameters])).Status;
    }

    private async Task<Dictionary<string, string>> CreateHoldersAsync(string held)
    {
        var user = await site.CreateUserAsync(role: null);
        var group = TestIam.NewName("group");
        var team = TestIam.NewName("team");
        var role = TestIam.NewName("role");
        foreach (var name in (string[])[group, team])
        {
            (await site.Root.IamAsync("CreateGroup", ("GroupName", name))).Ok();
            (await site.Root.IamAsync("AddUserToGroup", ("GroupName", name), ("UserName", user.Name))).Ok();
        }

        var policy = (
            await site.Root.IamAsync(
                "CreatePolicy",
                ("PolicyName", team),
                ("PolicyDocument", QueryClient.Policy("Deny", "s3:*"))
            )
        ).Ok()["Arn"]!;
        await site.Iam.CreateRoleAsync(
            "{'Effect':'Allow','Principal':{'AWS':'*'},'Action':'sts:AssumeRole'}",
            name: role
        );
        await site.AttachAsync("Group", team, policy);
        await site.AttachAsync("Group", group, held);
        await site.AttachAsync("Role", role, held);
        return new()
        {
            ["$user"] = user.Name,
            ["$key"] = user.AccessKey,
            ["$plain"] = (await site.CreateUserAsync(role: null)).Name,
            ["$group"] = group,
            ["$team"] = team,
            ["$role"] = role,
            ["$policy"] = policy,
            ["$held"] = held,
            ["$document"] = TestIam.Policy("{'Effect':'Allow','Action':['s3:GetObject'],'Resource':['~*']}"),
            ["$trust"] = QueryClient.Trust("*"),
        };
    }
}
