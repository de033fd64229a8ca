using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Buckets;

/// <summary>The <c>bucket quota</c> commands.</summary>
internal sealed class QuotaCommands(CommandBuilder cli)
{
    private readonly Argument<string> _bucket = new("BUCKET") { Description = "Bucket name" };

    public Command Create() =>
        new("quota", "Show bucket usage and manage quotas.")
        {
            Request("list", "List the usage and quota of all buckets in all accounts.", [], (_, client, token) =>
                client.ListAsync(QuotaRoutes.ListQuotas.Call(), token)
            ),
            Request("show", "Show a bucket's usage and quota.", [_bucket], (parsed, client, token) =>
                client.SendAsync(QuotaRoutes.GetQuota.Call(parsed.GetValue(_bucket)), token)
            ),
            Set(),
            Request("clear", "Remove a bucket's quota.", [_bucket], (parsed, client, token) =>
                client.SendAsync(QuotaRoutes.DeleteQuota.Call(parsed.GetValue(_bucket)), token)
            ),
        };

    private Command Set()
    {
        var bytes = new Option<string?>("--max-bytes")
        {
            Description = "Limit on the bucket's total size, such as 10GiB, or 'none' for no limit",
            HelpName = "SIZE",
        };
        var objects = new Option<string?>("--max-objects")
        {
            Description = "Limit on the total number of objects, versions and open uploads, or 'none' for no limit",
            HelpName = "N",
        };
        return Request(
            "set",
            "Set a bucket's limits. A limit that you omit is unchanged.",
            [_bucket, bytes, objects],
            async (parsed, client, token) =>
            {
                var hasBytes = TryRead(parsed, bytes, QuotaSettings.Bytes, out var maxBytes);
                var hasObjects = TryRead(parsed, objects, QuotaSettings.Objects, out var maxObjects);
                if (!hasBytes && !hasObjects)
                {
                    throw new CommandException(ExitCodes.Usage, "Pass --max-bytes, --max-objects or both.");
                }

                var bucket = parsed.GetRequiredValue(_bucket);
                var (current, _) = await client.CallAsync(QuotaRoutes.GetQuota.Call(bucket), token);
                var limits = new QuotaRoutes.QuotaLimits(
                    hasBytes ? maxBytes : current.MaxBytes,
                    hasObjects ? maxObjects : current.MaxObjects
                );
                return await client.SendAsync(QuotaRoutes.PutQuota.Call(bucket, limits), token);
            }
        );
    }

    private Command Request(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, AdminClient, CancellationToken, Task<string>> send
    ) => cli.CreateAdmin(name, description, symbols, async (parsed, client, token) =>
        {
            // The response can take a long time, because the server may first have to count all versions in a large bucket.
            client.DisableTimeout();
            return await cli.PrintAsync(await send(parsed, client, token));
        });

    private static bool TryRead(ParseResult parsed, Option<string?> option, SettingType<long?> type, out long? limit)
    {
        limit = null;
        return parsed.GetValue(option) is { } text
            && (
                type.Parse(text, out limit)
                    ? true
                    : throw new CommandException(ExitCodes.Usage, $"{option.Name} must be {type.Allowed}.")
            );
    }
}
