using System.CommandLine;
using System.Text.Json.Nodes;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Security;

/// <summary>The <c>policy</c> commands.</summary>
internal sealed class PolicyCommands(CommandBuilder cli)
{
    private readonly Option<string?> _account = new("--account")
    {
        Description = "Account ID or number (default: the root account)",
        HelpName = "ID",
    };
    private readonly Argument<string> _policy = new("POLICY")
    {
        Description = "Name or ARN of a managed policy, such as AmazonS3ReadOnlyAccess",
    };
    private readonly Argument<string> _user = new("USER")
    {
        Description = "User name, access key, role/NAME, root or anonymous",
    };
    private readonly Argument<string> _action = new("ACTION") { Description = "S3 action, such as s3:GetObject" };
    private readonly Argument<string> _resource = new("RESOURCE")
    {
        Description = "BUCKET, BUCKET/KEY or an ARN. For s3:ListAllMyBuckets, pass '*'",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };
    private readonly Option<string[]> _context = new("--context")
    {
        Description = "Value of a condition key in the request, such as aws:SourceIp=192.0.2.7 (repeatable)",
        HelpName = "KEY=VALUE",
    };

    public Command Create() =>
        new("policy", "Check permissions and read managed policies on a running server.")
        {
            cli.CreateAdmin(
                "check",
                "Show whether a user may perform an action, and why. Exits 1 if not.",
                [_user, _action, _resource, _context, _account, _json],
                CheckAsync
            ),
            cli.CreateAdmin(
                "list",
                "List an account's managed policies and the built-in policies.",
                [_account],
                ListAsync
            ),
            cli.CreateAdmin("show", "Show a managed policy and its document.", [_policy, _account], ShowAsync),
        };

    private static IEnumerable<string> Describe(PolicyCheckView result)
    {
        yield return $"{(result.Allowed ? "Allowed" : "Denied")}: {result.Action} on {result.Resource} for {result.Principal}";
        yield return result.Cause;
        foreach (var note in result.Notes)
        {
            yield return note;
        }

        if (result.Assumed.Count > 0)
        {
            var values = result.Assumed.Select(assumed =>
                assumed.Value is null ? $"no {assumed.Key}" : $"{assumed.Key}={assumed.Value}"
            );
            yield return $"The result may depend on the request. This check assumed {string.Join(", ", values)}. Set other values with --context KEY=VALUE.";
        }
    }

    private async Task<int> CheckAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var call = PolicyCheckRoutes
            .CheckPermission.Call()
            .With("user", parsed.GetValue(_user))
            .With("action", parsed.GetValue(_action))
            .With("resource", parsed.GetValue(_resource))
            .With("account", parsed.GetValue(_account));
        foreach (var pair in parsed.GetValue(_context) ?? [])
        {
            call = call.With("context", pair);
        }

        var (result, json) = await client.CallAsync(call, cancellationToken);
        await cli.PrintAsync(
            parsed.GetValue(_json) ? json : string.Join('\n', Describe(result).Select(LogText.EscapeControls))
        );
        return result.Allowed ? ExitCodes.Success : ExitCodes.Failure;
    }

    private async Task<int> ListAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken) =>
        await cli.PrintAsync(
            await client.ListAsync(
                ManagedPolicyRoutes.ListPolicies.Call().With("account", parsed.GetValue(_account)),
                cancellationToken
            )
        );

    private async Task<int> ShowAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var call = ManagedPolicyRoutes
            .GetPolicy.Call(parsed.GetValue(_policy))
            .With("account", parsed.GetValue(_account));
        var policy = JsonNode.Parse(await client.SendAsync(call, cancellationToken))!;

        // The API returns the stored text. As nested JSON, it is readable.
        policy["document"] = JsonNode.Parse(policy["document"]!.GetValue<string>());
        return await cli.PrintAsync(policy.ToJsonString(AdminResponse.Json));
    }
}
