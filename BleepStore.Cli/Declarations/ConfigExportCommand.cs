using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Admin.Accounts;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Declarations;

/// <summary>The <c>config export</c> command, which prints a running server's identities, targets and buckets as a configuration file.</summary>
internal sealed class ConfigExportCommand(CommandBuilder cli)
{
    private const int MaxLineLength = 1024;

    private readonly Option<string> _directory = new("--secrets-dir")
    {
        Description = "Directory of the secret files that the output names",
        HelpName = "DIR",
        DefaultValueFactory = _ => "secrets",
    };
    private readonly Option<bool> _writesSecrets = new("--write-secrets")
    {
        Description = "Write the secret key of each access key to its file",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        cli.CreateAdmin(
            "export",
            "Print the store's users, groups, policies, roles, providers, replication targets and buckets as a file for 'config apply'. "
                + "Exits 1 if the file cannot express something.",
            [_directory, _writesSecrets, _json],
            RunAsync
        );

    private static JsonArray ListAt(JsonObject root, string key)
    {
        var parts = key.Split('.');
        var section = parts[..^1].Aggregate(root, (parent, name) => (parent[name] ??= new JsonObject()).AsObject());
        return (section[parts[^1]] ??= new JsonArray()).AsArray();
    }

    // Names that differ only by case would be one file on Windows and macOS.
    private static string FileNameOf(string name, HashSet<string> used)
    {
        var file = Uri.EscapeDataString(name);
        while (!used.Add(file))
        {
            file += "_";
        }

        return file;
    }

    private static void WriteSecrets(string directory, Dictionary<string, string> secrets)
    {
        try
        {
            _ = OperatingSystem.IsWindows()
                ? Directory.CreateDirectory(directory)
                : Directory.CreateDirectory(
                    directory,
                    UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
                );
            foreach (var (path, secret) in secrets)
            {
                DurableFile.Write(path, secret + "\n", isPrivate: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ConfigurationException(
                $"--secrets-dir = {directory}: cannot write the secret files. {e.Message}"
            );
        }
    }

    private static async Task<List<JsonObject>> ReadAsync(
        AdminClient client,
        bool includesSecrets,
        CancellationToken cancellationToken
    )
    {
        client.DisableTimeout();
        var route = includesSecrets
            ? DeclarationRoutes.ExportDeclarationsWithSecrets
            : DeclarationRoutes.ExportDeclarations;
        return await client
            .StreamAsync(route.Call(), item => item.ContainsKey(DeclarationExport.End), Unfinished, cancellationToken)
            .Select(result => result.Line)
            .ToListAsync(cancellationToken);

        static CommandException Unfinished(Exception? cause) =>
            cause is IOException
                ? new(ExitCodes.Failure, $"The export was interrupted: {cause.Message}", cause)
                : new(ExitCodes.Failure, "The server ended the export early. See its log.", cause);
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var directory = parsed.GetValue(_directory)!;
        var writesSecrets = parsed.GetValue(_writesSecrets);
        var root = new JsonObject();
        var secrets = new Dictionary<string, string>();
        var files = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var messages = new List<string>();
        var hasOmitted = false;
        foreach (var item in await ReadAsync(client, writesSecrets, cancellationToken))
        {
            hasOmitted |= item.ContainsKey(DeclarationExport.Omitted);
            if ((string?)(item[DeclarationExport.Omitted] ?? item[DeclarationExport.Note]) is { } message)
            {
                messages.Add(LogText.Escape($"not exported: {message}", MaxLineLength));
            }

            if (item[DeclarationExport.Entry]?.DeepClone() is JsonObject entry)
            {
                ListAt(root, (string)item[DeclarationExport.List]!).Add((JsonNode)entry);
                if ((string?)entry[DeclarationExport.SecretFile] is { } name)
                {
                    var path = Path.Join(directory, FileNameOf(name, files));
                    entry[DeclarationExport.SecretFile] = path;
                    _ = (string?)item[DeclarationExport.Secret] is { } secret && secrets.TryAdd(path, secret);
                }
            }
        }

        if (writesSecrets)
        {
            WriteSecrets(directory, secrets);
        }

        var escaped = DeclarationWriter.Escape(root);
        await cli.PrintAsync(
            parsed.GetValue(_json)
                ? escaped!.ToJsonString(new JsonSerializerOptions { WriteIndented = true })
                : string.Concat(messages.Select(message => $"# {message}\n")) + DeclarationWriter.ToYaml(escaped!)
        );
        foreach (var message in messages)
        {
            await cli.Errors.WriteLineAsync("bleepstore: " + message, CancellationToken.None);
        }

        return hasOmitted ? ExitCodes.Failure : ExitCodes.Success;
    }
}
