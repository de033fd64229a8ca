using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Security;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli;

/// <summary>The <c>user</c>, <c>group</c> and <c>events</c> commands. Each calls the admin API and prints the JSON response.</summary>
internal sealed class AdminCommands(CommandBuilder cli)
{
    private readonly Option<string?> _account = new("--account")
    {
        Description = "Account ID or number (default: the root account)",
        HelpName = "ID",
    };
    private readonly Option<string?> _keyAccount = new("--account")
    {
        Description = "Fail unless the key belongs to the account with this ID or number (default: any account)",
        HelpName = "ID",
    };

    public IEnumerable<Command> All => [User(), Group(), new KeyCommands(cli).Create(), Events()];

    private Command User()
    {
        var name = Required("USER", "User name");
        var path = new Option<string?>("--path") { Description = "IAM path, such as /team/", HelpName = "PATH" };
        var force = new Option<bool>("--force")
        {
            Description = "Also remove the user's access keys, policies and group memberships",
        };
        var group = Required("GROUP", "Group name");
        return new Command("user", "Manage IAM users on a running server.")
        {
            List("list", "List the users in an account.", IdentityRoutes.ListUsers, _account),
            Request(
                "create",
                "Create a user. A new user has no permissions by default; grant permissions with a policy.",
                parsed =>
                    IdentityDefinitions.Users.Create.Call(new(parsed.GetValue(name)!, parsed.GetValue(path) ?? "/")),
                name,
                path
            ),
            Request("show", "Show a user.", parsed => IdentityDefinitions.Users.Get.Call(parsed.GetValue(name)), name),
            Request(
                "delete",
                "Delete a user.",
                parsed =>
                    IdentityDefinitions.Users.Delete.Call(parsed.GetValue(name)).With("force", parsed.GetValue(force)),
                name,
                force
            ),
            StatusRequest(
                "disable",
                "Disable a user. The user's keys and sessions stop working.",
                IdentityDefinitions.Users,
                name,
                isActive: false
            ),
            StatusRequest("enable", "Enable a user.", IdentityDefinitions.Users, name, isActive: true),
            new Command("key", "Manage a user's access keys.")
            {
                CreateKey(name),
                Request(
                    "list",
                    "List a user's access keys.",
                    parsed => IdentityRoutes.ListUserKeys.Call(parsed.GetValue(name)),
                    name
                ),
                AccessKeyRequest("delete", "Delete an access key.", key => CredentialRoutes.DeleteCredential.Call(key)),
                AccessKeyRequest("disable", "Disable an access key immediately.", key =>
                    CredentialRoutes.SetCredentialStatus.Call(key, new(Active: false))
                ),
                AccessKeyRequest("enable", "Enable an access key.", key =>
                    CredentialRoutes.SetCredentialStatus.Call(key, new(Active: true))
                ),
            },
            new Command("group", "Manage a user's group memberships.")
            {
                Request("join", "Add a user to a group.", Membership(IdentityRoutes.AddUserToGroup), name, group),
                Request(
                    "leave",
                    "Remove a user from a group.",
                    Membership(IdentityRoutes.RemoveUserFromGroup),
                    name,
                    group
                ),
            },
            Policy(IdentityDefinitions.Users, "user", name),
        };

        Func<ParseResult, RouteCall> Membership(AdminRoute<NoContent> route) =>
            parsed => route.Call(parsed.GetValue(name)).With("name", parsed.GetValue(group));
    }

    private Command CreateKey(Argument<string> user)
    {
        var label = new Option<string?>("--label") { Description = "What the key is for", HelpName = "TEXT" };
        var expires = new Option<string?>("--expires")
        {
            Description = "End the key after this time, such as 90d",
            HelpName = "DURATION",
        };
        return cli.CreateAdmin(
            "create",
            "Create an access key. The secret is shown only once.",
            [user, label, expires, _account],
            CreateAsync
        );

        async Task<int> CreateAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
        {
            var call = IdentityRoutes
                .CreateUserKey.Call(parsed.GetValue(user))
                .With("label", parsed.GetValue(label))
                .With("expires", parsed.GetValue(expires))
                .With("account", parsed.GetValue(_account));
            var (key, json) = await client.CallAsync(call, cancellationToken);
            if (parsed.GetValue(expires) is not null && key.ExpiresAt is null)
            {
                await client.SendAsync(CredentialRoutes.DeleteCredential.Call(key.AccessKey), cancellationToken);
                throw new CommandException(
                    ExitCodes.Failure,
                    "The server ignored --expires, so the key was deleted again. Upgrade the server first."
                );
            }

            return await cli.PrintAsync(json);
        }
    }

    private Command Group()
    {
        var name = Required("GROUP", "Group name");
        var force = new Option<bool>("--force") { Description = "Also remove the group's policies" };
        return new Command("group", "Manage IAM groups on a running server.")
        {
            List("list", "List the groups in an account.", IdentityRoutes.ListGroups, _account),
            Request(
                "create",
                "Create a group.",
                parsed => IdentityDefinitions.Groups.Create.Call(new(parsed.GetValue(name)!)),
                name
            ),
            Request(
                "show",
                "Show a group.",
                parsed => IdentityDefinitions.Groups.Get.Call(parsed.GetValue(name)),
                name
            ),
            Request(
                "delete",
                "Delete a group that has no members.",
                parsed =>
                    IdentityDefinitions.Groups.Delete.Call(parsed.GetValue(name)).With("force", parsed.GetValue(force)),
                name,
                force
            ),
            StatusRequest(
                "disable",
                "Disable a group. Its members are denied all access.",
                IdentityDefinitions.Groups,
                name,
                isActive: false
            ),
            StatusRequest("enable", "Enable a group.", IdentityDefinitions.Groups, name, isActive: true),
            Policy(IdentityDefinitions.Groups, "group", name),
        };
    }

    private Command Policy(IdentityDefinitions routes, string kind, Argument<string> name)
    {
        var policy = Required("POLICY", "Inline policy name");
        var file = Required("FILE", "Policy document, or - for standard input");
        var arn = Required("ARN", "Name or ARN of a managed policy, such as AmazonS3ReadOnlyAccess");
        return new Command("policy", $"Manage a {kind}'s policies.")
        {
            Request(
                "list",
                $"List the {kind}'s policies.",
                parsed => routes.ListPolicies.Call(parsed.GetValue(name)),
                name
            ),
            Request(
                "put",
                "Add or replace an inline policy.",
                parsed =>
                    routes
                        .PutPolicy.Call(parsed.GetValue(name), new(ReadFile(parsed.GetValue(file)!)))
                        .With("name", parsed.GetValue(policy)),
                name,
                policy,
                file
            ),
            Request(
                "delete",
                "Delete an inline policy.",
                parsed => routes.DeletePolicy.Call(parsed.GetValue(name)).With("name", parsed.GetValue(policy)),
                name,
                policy
            ),
            Request("attach", "Attach a managed policy.", Attachment(routes.AttachPolicy), name, arn),
            Request("detach", "Detach a managed policy.", Attachment(routes.DetachPolicy), name, arn),
        };

        Func<ParseResult, RouteCall> Attachment(AdminRoute<NoContent> route) =>
            parsed => route.Call(parsed.GetValue(name)).With("arn", parsed.GetValue(arn));
    }

    private Command Events()
    {
        var letter = new Argument<string?>("LETTER")
        {
            Description = "Dead letter ID, as listed by 'bleepstore events dead-letters' (default: all)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var bucket = Required("BUCKET", "Bucket name");
        var since = new Option<string?>("--since")
        {
            Description = "Only objects written since this time, such as 2026-01-31T12:00:00Z",
            HelpName = "TIME",
        };
        var prefix = new Option<string?>("--prefix")
        {
            Description = "Only keys with this prefix",
            HelpName = "PREFIX",
        };
        return new Command("events", "Inspect and manage event delivery on a running server.")
        {
            ServerRequest("show", "Show the queue depth, the status of each target, and stuck events.", _ =>
                EventRoutes.GetEvents.Call()
            ),
            cli.CreateAdmin("tail", "Print events as they occur, until Ctrl-C.", [], (_, client, cancellationToken) =>
                TailAsync(client, cancellationToken)
            ),
            ServerRequest(
                "replay",
                "Publish a creation event for each existing object in a bucket.",
                parsed =>
                    EventRoutes
                        .ReplayEvents.Call()
                        .With("bucket", parsed.GetValue(bucket))
                        .With("prefix", parsed.GetValue(prefix))
                        .With("since", parsed.GetValue(since)),
                bucket,
                since,
                prefix
            ),
            List("dead-letters", "List dead letters: events that could not be delivered.", EventRoutes.ListDeadLetters),
            ServerRequest(
                "redrive",
                "Retry delivery of dead letters.",
                parsed => SelectLetters(EventRoutes.ResendDeadLetters.Call(), parsed.GetValue(letter)),
                letter
            ),
            DropDeadLetters(),
            ReleaseEvents(),
        };
    }

    private Command ReleaseEvents()
    {
        var target = Required("TARGET", "Name of the target, or queue for the server-wide events");
        var drops = new Option<bool>("--drop-inherited")
        {
            Description = "First delete the events and dead letters that the original had for the target",
        };
        return ServerRequest(
            "release",
            "Let an unclaimed copy of a store deliver events to one target.",
            parsed =>
                EventRoutes
                    .ReleaseEvents.Call()
                    .With("target", parsed.GetValue(target))
                    .With("drop_inherited", parsed.GetValue(drops) ? "true" : null),
            target,
            drops
        );
    }

    private Command DropDeadLetters()
    {
        var letter = new Argument<string?>("LETTER")
        {
            Description =
                "ID from 'bleepstore events dead-letters', or of a stuck event from 'bleepstore events show' (default: all dead letters)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var yes = new Option<bool>("--yes")
        {
            Description = "Do not ask for confirmation before deleting all dead letters",
        };
        var target = new Option<string?>("--target")
        {
            Description = "Delete only the dead letters of this event target",
            HelpName = "NAME",
        };
        return cli.CreateAdmin(
            "drop",
            "Permanently delete one dead letter or stuck event, or all dead letters if LETTER is omitted.",
            [letter, target, yes],
            async (parsed, client, cancellationToken) =>
            {
                var dropsAll = parsed.GetValue(letter) is null;
                var scope = parsed.GetValue(target) is { } name ? $" of the target {name}" : "";
                if (
                    dropsAll
                    && !parsed.GetValue(yes)
                    && !await cli.ConfirmAsync(
                        $"Permanently delete all dead letters{scope}? Their events will never be delivered."
                    )
                )
                {
                    await cli.Errors.WriteLineAsync(
                        "bleepstore: canceled; no dead letters were deleted.",
                        CancellationToken.None
                    );
                    return ExitCodes.Failure;
                }

                var result = await client.SendAsync(
                    SelectLetters(
                        EventRoutes.DeleteDeadLetters.Call(),
                        parsed.GetValue(letter),
                        parsed.GetValue(target)
                    ),
                    cancellationToken
                );
                if (dropsAll && scope.Length == 0)
                {
                    await cli.Errors.WriteLineAsync(
                        "bleepstore: deleted all dead letters, because no LETTER was given.",
                        CancellationToken.None
                    );
                }

                return await cli.PrintAsync(result);
            }
        );
    }

    private async Task<int> TailAsync(AdminClient client, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var line in client.ReadLinesAsync(EventRoutes.StreamEvents.Call(), cancellationToken))
            {
                await cli.Output.WriteLineAsync(line, CancellationToken.None);
                await cli.Output.FlushAsync(cancellationToken);
            }
        }
        catch (IOException e)
        {
            throw new CommandException(ExitCodes.Failure, $"The event stream was interrupted: {e.Message}", e);
        }

        return ExitCodes.Success;
    }

    private Command StatusRequest(
        string verb,
        string description,
        IdentityDefinitions routes,
        Argument<string> name,
        bool isActive
    ) => Request(verb, description, parsed => routes.SetStatus.Call(parsed.GetValue(name), new(isActive)), name);

    private Command AccessKeyRequest(string verb, string description, Func<string, RouteCall> call)
    {
        var accessKey = Required("ACCESS_KEY", "Access key ID");
        return ServerRequest(
            verb,
            description,
            parsed => call(parsed.GetRequiredValue(accessKey)).With("account", parsed.GetValue(_keyAccount)),
            accessKey,
            _keyAccount
        );
    }

    /// <summary>Creates a command that prints all pages of a list.</summary>
    private Command List<TPage>(string verb, string description, AdminRoute<TPage> route, params Symbol[] symbols) =>
        cli.CreateAdmin(verb, description, symbols, async (parsed, client, cancellationToken) =>
            await cli.PrintAsync(await client.ListAsync(WithAccount(route.Call(), parsed), cancellationToken))
        );

    /// <summary>Creates a command that applies to one account. Adds <c>--account</c>.</summary>
    private Command Request(
        string verb,
        string description,
        Func<ParseResult, RouteCall> call,
        params Symbol[] symbols
    ) => ServerRequest(verb, description, parsed => WithAccount(call(parsed), parsed), [.. symbols, _account]);

    /// <summary>Creates a command that applies to the whole server.</summary>
    private Command ServerRequest(
        string verb,
        string description,
        Func<ParseResult, RouteCall> call,
        params Symbol[] symbols
    ) =>
        cli.CreateAdmin(verb, description, symbols, async (parsed, client, cancellationToken) =>
            await cli.PrintAsync(await client.SendAsync(call(parsed), cancellationToken))
        );

    private RouteCall WithAccount(RouteCall call, ParseResult parsed) =>
        parsed.GetValue(_account) is { } account ? call.With("account", account) : call;

    private static RouteCall SelectLetters(RouteCall call, string? letter, string? target = null)
    {
        // A server that does not know the target parameter must reject the call instead of deleting everything.
        if (target is not null)
        {
            return call.With("target", target).With("letter", letter);
        }

        return letter is null ? call.With("all", "true") : call.With("letter", letter);
    }

    private static Argument<string> Required(string name, string description) =>
        new(name) { Description = description };

    private static string ReadFile(string path)
    {
        try
        {
            return path == "-" ? Console.In.ReadToEnd() : ConfigurationText.Read(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException($"FILE = {path}: {e.Message}");
        }
    }
}
