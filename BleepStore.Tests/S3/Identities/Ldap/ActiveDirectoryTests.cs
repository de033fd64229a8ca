using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;
using static BleepStore.Tests.S3.Identities.Ldap.LdapSite;

namespace BleepStore.Tests.S3.Identities.Ldap;

/// <summary>Signs in against a real Samba domain controller, which needs root and the loopback ports 389 and 636.</summary>
[Part(Parts.Integrations)]
public sealed class ActiveDirectoryTests : IDisposable
{
    private const string Samba = "/usr/sbin/samba";
    private const string Domain = "DC=corp,DC=test";
    private const string Password = "Pässw0rd-of-test";

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Access_follows_nested_groups_moves_and_the_status_of_the_account()
    {
        await using var controller = await StartControllerAsync();
        await ToolAsync("user", "create", "Ann", Password);
        await ToolAsync("group", "add", "Storage Users");
        await ToolAsync("group", "add", "team");
        await ToolAsync("group", "addmembers", "Storage Users", "team");
        await ToolAsync("group", "addmembers", "team", "Ann");
        await using var site = await LdapSite.StartAsync(options =>
            options
                .Set("auth.ldap.servers", "ldaps://127.0.0.1")
                .Set("auth.ldap.ca_file", _directory.Join("server.crt"))
                .Set("auth.ldap.timeout", "100s")
                .Set("auth.ldap.bind_dn", "Administrator@corp.test")
                .Set("auth.ldap.bind_password", Password)
                .Set("auth.ldap.key_lifetime", "1d")
                .Set("auth.ldap.user_base_dn", Domain)
                .Set("auth.ldap.user_filter", "(&(objectCategory=person)(objectClass=user)(sAMAccountName=%s))")
                .Set("auth.ldap.group_base_dn", Domain)
                .Set("auth.ldap.group_filter", "(&(objectClass=group)(member:1.2.840.113556.1.4.1941:=%d))")
        );
        await site.AllowAsync("--group", "cn=storage users,cn=users," + Domain);

        (await site.TrySignInAsync("ann", "wrong")).ShouldRefuse(403, "AccessDenied");
        var created = await (await site.SignInAsync("ann", Password)).IamAsync("CreateAccessKey");
        var key = site.ClientOf(created);
        (created["UserName"], await CanWriteAsync(key)).ShouldBe(("Ann", true));

        await ToolAsync("ou", "add", "OU=Büro");
        await ExpectAsync(true, "user", "move", "Ann", "OU=Büro");
        await ExpectAsync(false, "user", "disable", "Ann");
        await ExpectAsync(true, "user", "enable", "Ann");
        await ToolAsync("user", "setexpiry", "Ann", "--days=0");
        site.Time.Advance(TimeSpan.FromMinutes(10));
        await site.SyncAsync();
        (await CanWriteAsync(key)).ShouldBeFalse();
        await ExpectAsync(true, "user", "setexpiry", "Ann", "--noexpiry");
        await ExpectAsync(false, "user", "delete", "Ann");

        await ToolAsync("user", "create", "Ann", Password);
        await ExpectAsync(false, "group", "addmembers", "team", "Ann");
        (await (await site.SignInAsync("ann", Password)).StsAsync("GetCallerIdentity"))["Arn"]!.ShouldMatch(
            ":user/Ann-[0-9a-f]{8}$"
        );

        async Task ExpectAsync(bool canWrite, params string[] change)
        {
            await ToolAsync(change);
            await site.SyncAsync();
            (await CanWriteAsync(key)).ShouldBe(canWrite, string.Join(' ', change));
        }
    }

    private static Task<ToolResult> RunAsync(params string[] arguments) =>
        ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("samba-tool", arguments)
            {
                Environment = new Dictionary<string, string>
                {
                    ["PATH"] = "/usr/sbin:/usr/bin:/bin",
                    ["LANG"] = "C.UTF-8",
                },
            },
            Token
        );

    private Task<ToolResult> ToolAsync(params string[] arguments) =>
        RunAsync([.. arguments, "-s", _directory.Join("etc", "smb.conf"), "-H", _directory.Join("private", "sam.ldb")]);

    private async Task<DaemonProcess> StartControllerAsync()
    {
        if (!File.Exists(Samba) || !Environment.IsPrivilegedProcess)
            TestRequirement.Missing("This test needs root, and the packages samba-ad-dc and samba-ad-provision.");
        var (certificate, key) = SelfSignedCertificate.Create(_directory.Path, TimeProvider.System);
        await ToolProcess.RunSuccessfullyAsync(new ToolCommand("chmod", "600", key), Token);
        string[] options =
        [
            "server services=ldap",
            "interfaces=127.0.0.1",
            "bind interfaces only=yes",
            "tls certfile=" + certificate,
            "tls keyfile=" + key,
            "tls cafile=" + certificate,
            "pid directory=" + _directory.Path,
            "ncalrpc dir=" + _directory.Join("ncalrpc"),
            "log file=" + _directory.Join("log"),
        ];
        await RunAsync([
            "domain",
            "provision",
            "--realm=CORP.TEST",
            "--domain=CORP",
            "--host-name=dc",
            "--host-ip=127.0.0.1",
            "--dns-backend=NONE",
            "--adminpass=" + Password,
            "--targetdir=" + _directory.Path,
            .. options.Select(option => "--option=" + option),
        ]);

        // Samba exits when a pipe on its standard input closes.
        var process = new DaemonProcess(
            new ToolCommand(
                "sh",
                [
                    "-c",
                    "exec \"$0\" \"$@\" < /dev/null",
                    Samba,
                    "-i",
                    "-M",
                    "single",
                    "-s",
                    _directory.Join("etc", "smb.conf"),
                    .. options.Select(option => "--option=" + option),
                ]
            )
        );
        await process.WaitForPortAsync(636, Token);
        return process;
    }
}
