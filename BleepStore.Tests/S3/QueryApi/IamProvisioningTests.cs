using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.QueryApi;

/// <summary>IAM behavior that provisioning tools rely on when they import, update and delete identities.</summary>
public sealed class IamProvisioningTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private static readonly (string, string) Trust = ("AssumeRolePolicyDocument", QueryClient.Trust("*"));

    private readonly QueryClient _root = new(fixture.Server);

    [Theory]
    [InlineData("ListInstanceProfilesForRole", "Role", "InstanceProfiles")]
    [InlineData("ListMFADevices", "User", "MFADevices")]
    [InlineData("ListServiceSpecificCredentials", "User", "ServiceSpecificCredentials")]
    [InlineData("ListSigningCertificates", "User", "Certificates")]
    [InlineData("ListSSHPublicKeys", "User", "SSHPublicKeys")]
    public async Task An_existing_identity_has_no_unsupported_resources(string action, string kind, string list)
    {
        (await _root.IamAsync(action, (kind + "Name", action))).ShouldRefuse(404, "NoSuchEntity");
        (await _root.IamAsync("Create" + kind, (kind + "Name", action), Trust)).Ok();

        var result = (await _root.IamAsync(action, (kind + "Name", action))).Ok();

        (result[list], result["IsTruncated"]).ShouldBe(("", "false"));
    }

    [Fact]
    public async Task A_user_has_no_login_profile_or_MFA_device_and_cannot_get_one()
    {
        (await _root.IamAsync("CreateUser", ("UserName", "login"))).Ok();

        (await _root.IamAsync("CreateLoginProfile", ("UserName", "login"), ("Password", "p"))).ShouldRefuse(
            400,
            "InvalidAction"
        );
        (await _root.IamAsync("GetLoginProfile", ("UserName", "login"))).ShouldRefuse(404, "NoSuchEntity");
        (await _root.IamAsync("DeleteLoginProfile", ("UserName", "login"))).ShouldRefuse(404, "NoSuchEntity");
        (await _root.IamAsync("ListVirtualMFADevices")).Ok()["VirtualMFADevices"].ShouldBe("");
    }

    [Theory]
    [InlineData("User")]
    [InlineData("Role")]
    public async Task A_permissions_boundary_is_rejected_instead_of_ignored(string kind)
    {
        var result = await _root.IamAsync(
            "Create" + kind,
            (kind + "Name", "bounded"),
            Trust,
            ("PermissionsBoundary", "arn:aws:iam::aws:policy/IAMReadOnlyAccess")
        );

        result.ShouldRefuse(501, "NotImplemented");
        (await _root.IamAsync("Get" + kind, (kind + "Name", "bounded"))).ShouldRefuse(404, "NoSuchEntity");
    }

    [Fact]
    public async Task An_attached_policy_is_not_listed_as_a_permissions_boundary()
    {
        var arn = ("PolicyArn", "arn:aws:iam::aws:policy/IAMFullAccess");
        (await _root.IamAsync("CreateGroup", ("GroupName", "attached"))).Ok();
        (await _root.IamAsync("AttachGroupPolicy", ("GroupName", "attached"), arn)).Ok();

        (await _root.IamAsync("ListEntitiesForPolicy", arn, ("PolicyUsageFilter", "PermissionsPolicy")))
            .Ok()
            .All("GroupName")
            .ShouldBe(["attached"]);
        (await _root.IamAsync("ListEntitiesForPolicy", arn, ("PolicyUsageFilter", "PermissionsBoundary")))
            .Ok()
            .All("GroupName")
            .ShouldBeEmpty();
        (await _root.IamAsync("ListPolicies", ("PolicyUsageFilter", "PermissionsBoundary")))
            .Ok()
            .All("Arn")
            .ShouldBeEmpty();
    }

    [Theory]
    [InlineData("UpdateRole")]
    [InlineData("UpdateRoleDescription")]
    public async Task An_empty_description_clears_a_roles_description(string action)
    {
        var name = ("RoleName", action);
        (await _root.IamAsync("CreateRole", name, Trust, ("Description", "old"))).Ok();
        (await _root.IamAsync("UpdateRole", name, ("MaxSessionDuration", "7200"))).Ok();
        (await _root.IamAsync("GetRole", name)).Ok()["Description"].ShouldBe("old");

        (await _root.IamAsync(action, name, ("Description", ""))).Ok();

        (await _root.IamAsync("GetRole", name)).Ok()["Description"].ShouldBe("");
    }

    [Fact]
    public async Task The_owner_of_a_key_is_reported_to_callers_with_permission_for_that_user()
    {
        var (own, secret) = await _root.CreateUserWithKeyAsync("owner");
        var (foreign, _) = await _root.CreateUserWithKeyAsync("neighbor");
        var grant = QueryClient
            .Allow("iam:GetAccessKeyLastUsed")
            .Replace("\"*\"", "\"arn:aws:iam::*:user/owner\"", StringComparison.Ordinal);
        (
            await _root.IamAsync("PutUserPolicy", ("UserName", "owner"), ("PolicyName", "p"), ("PolicyDocument", grant))
        ).Ok();
        var user = new QueryClient(fixture.Server, own, secret);

        var result = (await user.IamAsync("GetAccessKeyLastUsed", ("AccessKeyId", own))).Ok();

        result["UserName"].ShouldBe("owner");
        result["LastUsedDate"].ShouldNotBeNull("a key in use must not appear to be unused");
        (await user.IamAsync("GetAccessKeyLastUsed", ("AccessKeyId", foreign), ("UserName", "owner"))).ShouldRefuse(
            403,
            "AccessDenied"
        );
        (await _root.IamAsync("GetAccessKeyLastUsed", ("AccessKeyId", "AKIAUNKNOWNUNKNOWN00"))).ShouldRefuse(
            404,
            "NoSuchEntity"
        );
    }
}
