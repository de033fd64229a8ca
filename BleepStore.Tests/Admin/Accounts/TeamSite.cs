using System.Text;
using BleepStore.Admin.Routes;
using BleepStore.S3.Authorization;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>A server in MinIO mode with a backup target, and shortcuts for people with server roles.</summary>
public sealed class TeamSite : IAsyncLifetime
{
    public const string Viewer = ManagedPolicy.ViewerArn;
    public const string Administrator = ManagedPolicy.AdministratorArn;
    public const string Everything = "{'Effect':'Allow','Action':['*','admin:*'],'Resource':'*'}";

    private readonly TemporaryDirectory _backups = new();

    public TestServer Server { get; private set; } = null!;

    public string BackupTarget => _backups.Path;

    internal TestIam Iam { get; private set; } = null!;

    internal QueryClient Root => Iam.Root;

    internal TestIamUser RootUser => new("root", Server.AccessKey, Server.SecretKey, Root);

    internal IEnumerable<AdminRoute> Routes =>
        Server.Services.GetServices<IAdminRoutes>().SelectMany(group => group.Routes, (_, route) => route.Definition);

    public async ValueTask InitializeAsync()
    {
        Server = await TestServer.StartAsync(options =>
        {
            options.IsDurable = true;
            options.Set("server.compatibility", "minio").Set("backup.target", BackupTarget).Set("backup.interval", "0");
            options.AddUser("tenant", "tenant-secret");
        });
        Iam = new TestIam(Server);
    }

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync();
        _backups.Dispose();
    }

    /// <summary>Creates a user who has a server role or none, and by default every permission that a policy can give.</summary>
    internal async Task<TestIamUser> CreateUserAsync(string? role, string statements = Everything)
    {
        var user = await Iam.CreateUserAsync(statements);
        if (role is not null)
        {
            await AttachAsync("User", user.Name, role);
        }

        return user;
    }

    internal async Task AttachAsync(string kind, string name, string arn) =>
        (await Root.IamAsync($"Attach{kind}Policy", ($"{kind}Name", name), ("PolicyArn", arn))).Ok();

    internal async Task<(int Status, string Text)> AdminAsync(
        TestIamUser user,
        string method,
        string target,
        string body = ""
    )
    {
        var client = new SignedClient(Server.AdminEndpoint!, user.AccessKey, user.Secret);
        var response = await client.SendAsync(method, target, Encoding.UTF8.GetBytes(body));
        return (response.Status, Encoding.UTF8.GetString(response.Body));
    }

    internal Task<string> RoleOfAsync(TestIamUser user) => RoleOfAsync(user.AccessKey, user.Secret, token: null);

    internal Task<string> RoleOfAsync(QueryResult session) =>
        RoleOfAsync(session.Ok()["AccessKeyId"]!, session["SecretAccessKey"]!, session["SessionToken"]);

    private async Task<string> RoleOfAsync(string accessKey, string secret, string? token)
    {
        var client = new SignedClient(Server.AdminEndpoint!, accessKey, secret, token);
        if (await client.IsAllowedAsync("DELETE", "/admin/fsck"))
        {
            return "administrator";
        }

        return await client.IsAllowedAsync("GET", "/admin/jobs") ? "viewer" : "none";
    }
}
