using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Configuration.Values;

namespace BleepStore.Cli.Buckets;

/// <summary>The <c>bucket space</c> command.</summary>
internal sealed class BucketSpaceCommand(CommandBuilder cli)
{
    private readonly Argument<string> _folder = BucketFolder.CreateArgument();
    private readonly Option<int?> _limit = new("--limit")
    {
        Description = "Number of folders to list, largest first (default: 50)",
        HelpName = "COUNT",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        cli.CreateAdmin(
            "space",
            "Show what uses the space: current objects, old versions and unfinished uploads, by folder.",
            [_folder, _limit, _json],
            RunAsync
        );

    private static string Format(BucketSpaceRoutes.SpaceView view)
    {
        (string Name, BucketSpaceRoutes.SpaceRow Row)[] rest =
        [
            ("(other folders)", view.OtherFolders),
            ("(files at this level)", view.Files),
        ];
        var rows = view
            .Folders.Select(row => (Name: TerminalText.Escape(row.Prefix), Row: row))
            .Concat(rest.Where(item => item.Row.TotalBytes > 0))
            .Append((Name: "(total)", Row: view.Total))
            .Select(item =>
                Line(
                    item.Name,
                    Sizes(item.Row.TotalBytes, item.Row.CurrentBytes, item.Row.NoncurrentBytes, item.Row.UploadBytes)
                )
            );
        return string.Join('\n', rows.Prepend(Line("FOLDER", ["TOTAL", "CURRENT", "OLD VERSIONS", "UPLOADS"])));

        static string[] Sizes(params long[] sizes) => Array.ConvertAll(sizes, size => ByteSizes.Describe(size));

        static string Line(string name, string[] sizes) => string.Concat(sizes.Select(size => $"{size, 12}  ")) + name;
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var (bucket, prefix) = BucketFolder.Parse(parsed.GetRequiredValue(_folder));
        var call = BucketSpaceRoutes
            .GetBucketSpace.Call(bucket)
            .With("prefix", prefix)
            .With("limit", parsed.GetValue(_limit)?.ToString(CultureInfo.InvariantCulture));
        client.DisableTimeout();
        var (view, json) = await client.CallAsync(call, cancellationToken);
        return await cli.PrintAsync(parsed.GetValue(_json) ? json : Format(view));
    }
}
