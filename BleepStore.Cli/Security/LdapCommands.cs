using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Security;

/// <summary>The <c>ldap</c> commands.</summary>
internal sealed class LdapCommands(CommandBuilder cli)
{
    private readonly Argument<string> _policy = new("POLICY")
    {
        Description = "Name or ARN of a managed policy, such as AmazonS3ReadOnlyAccess",
    };
    private readonly Option<string?> _user = new("--user")
    {
        Description = "DN or login name of a directory user",
        HelpName = "NAME",
    };
    private readonly Option<string?> _group = new("--group")
    {
        Description = "DN or common name of a directory group",
        HelpName = "NAME",
    };

    public Command Create() =>
        new("ldap", "Manage the users and groups of an LDAP directory on a running server.")
        {
            cli.CreateAdmin(
                "status",
                "Check each directory server. Exits 1 if there is a problem.",
                [],
                (_, client, token) => CheckAsync(client, token)
            ),
            Request("list", "List the directory users and groups that the store knows, with their policies.", _ =>
                LdapRoutes.ListLdapIdentities.Call()
            ),
            Request(
                "lookup",
                "Show what the directory says about a user or group.",
                parsed => WithSubject(LdapRoutes.LookUpLdapEntry.Call(), parsed),
                _user,
                _group
            ),
            Request(
                "attach",
                "Attach a managed policy to a directory user or group.",
                parsed => WithAttachment(LdapRoutes.AttachLdapPolicy.Call(), parsed),
                _policy,
                _user,
                _group
            ),
            Request(
                "detach",
                "Detach a managed policy from a directory user or group.",
                parsed => WithAttachment(LdapRoutes.DetachLdapPolicy.Call(), parsed),
                _policy,
                _user,
                _group
            ),
        };

    private async Task<int> CheckAsync(AdminClient client, CancellationToken cancellationToken)
    {
        client.DisableTimeout();
        var (status, json) = await client.CallAsync(LdapRoutes.GetLdapStatus.Call(), cancellationToken);
        await cli.PrintAsync(json);
        return status.Healthy ? ExitCodes.Success : ExitCodes.Failure;
    }

    private RouteCall WithAttachment(RouteCall call, ParseResult parsed) =>
        WithSubject(call, parsed).With("arn", parsed.GetValue(_policy));

    private RouteCall WithSubject(RouteCall call, ParseResult parsed) =>
        (parsed.GetValue(_user), parsed.GetValue(_group)) switch
        {
            ({ } user, null) => call.With("user", user),
            (null, { } group) => call.With("group", group),
            _ => throw new CommandException(ExitCodes.Usage, "Pass either --user or --group."),
        };

    private Command Request(
        string verb,
        string description,
        Func<ParseResult, RouteCall> call,
        params Symbol[] symbols
    ) => cli.CreateAdmin(verb, description, symbols, async (parsed, client, cancellationToken) =>
        {
            // The server limits each wait for the directory, and its error names the cause.
            client.DisableTimeout();
            return await cli.PrintAsync(await client.SendAsync(call(parsed), cancellationToken));
        });
}
