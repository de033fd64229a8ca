using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Api.Hosting;
using BleepStore.Cli;
using BleepStore.Cli.Declarations;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>config check</c> command, which validates a server's configuration without starting it.</summary>
internal sealed class ConfigCommand(CommandBuilder cli)
{
    private readonly ServeOptions _serve = new();
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create()
    {
        var check = cli.Create(
            "check",
            "Validate the configuration and print the effective settings, without secrets. Omits defaults on a terminal. Exits 2 if it is invalid.",
            [.. _serve.All.Where(option => option.Name != "--ready-file"), _json],
            async (parsed, token) =>
                await PrintAsync(await CheckAsync(_serve.Read(parsed, cli.Environment), token), parsed.GetValue(_json))
        );
        _serve.AddDirectoryArgument(check);
        return new Command("config", "Check, apply and export the configuration.")
        {
            check,
            new ConfigApplyCommand(cli).Create(),
            new ConfigExportCommand(cli).Create(),
            new ConfigSchemaCommand(cli).Create(),
        };
    }

    private static async Task<ConfigCheckResult> CheckAsync(
        ServeArguments arguments,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var options = ConfigurationLoader.Load(arguments.File, arguments.Environment, arguments.Flags);
            StoreRequirements.Check(options);
            Listeners.Check(options.Server);
            RequireDirectory(options.Metadata.Directory);
            RequireDirectory(options.Storage.Directory);
            var skipped = await StoredSettingsCheck.RunAsync(options, arguments.Environment, cancellationToken);
            return new ConfigCheckResult(
                Valid: true,
                Errors: [],
                [
                    .. options.Warnings,
                    .. ServeCommand.FindWarnings(options, arguments.Environment),
                    .. FindUnknownAccounts(options),
                    .. options.UndeclaredAccounts.Select(account =>
                        $"{account.Setting} names {ToSingleLine(account.Name)}, which is not an account in the configuration. "
                        + "It has no effect unless the store has that account."
                    ),
                ],
                SettingsView.Of(options).Settings
            )
            {
                Unchecked = [.. skipped],
            };
        }
        catch (Exception e) when (e is ConfigurationException or CommandException)
        {
            return new ConfigCheckResult(
                Valid: false,
                e is ConfigurationException invalid ? [.. invalid.Lines] : [e.Message],
                Warnings: [],
                Settings: []
            );
        }
    }

    // This also catches "config check FILE", which would otherwise take the file for the data directory and check the defaults.
    private static void RequireDirectory(string? directory)
    {
        for (var path = directory; !string.IsNullOrEmpty(path); path = Path.GetDirectoryName(path))
        {
            if (File.Exists(path))
            {
                throw new ConfigurationException(
                    $"{path} is a file, but the store needs a directory there. To check a configuration file, use --config."
                );
            }
        }
    }

    // Only the store knows the root account's ID, so this cannot be an error.
    private static IEnumerable<string> FindUnknownAccounts(BleepStoreOptions options)
    {
        HashSet<string> known = [Declaration.RootAlias, options.Auth.AccessKey, .. options.Auth.DeclaredAccounts];
        return options
            .Auth.Users.Select(user => user.Identity)
            .Concat(options.Declaration.Identities)
            .Where(entry => entry.Account is { } account && !known.Contains(account))
            .Select(entry =>
                $"{entry.Entry}.account = {entry.Account} is not in the configuration. "
                + "The server starts only if it is the ID of the root account."
            );
    }

    // A value such as a policy may contain line breaks.
    private static string ToSingleLine(string text) =>
        text.Any(char.IsControl)
            ? $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\""
            : text;

    private async Task<int> PrintAsync(ConfigCheckResult result, bool isJson)
    {
        if (isJson)
        {
            await cli.Output.WriteLineAsync(
                JsonSerializer.Serialize(result, CommandJson.Output.GetTypeInfo<ConfigCheckResult>())
            );
        }
        else
        {
            var shown = result.Settings.Where(setting => !cli.PrintsToTerminal || setting.Value.Source != "default");
            foreach (var (key, setting) in shown.OrderBy(setting => setting.Key, StringComparer.Ordinal))
            {
                await cli.Output.WriteLineAsync(
                    $"{ToSingleLine(key)} = {ToSingleLine(setting.Value)} ({setting.Source})"
                );
            }

            if (!result.Unchecked.IsEmpty)
            {
                await cli.Output.WriteLineAsync(
                    $"Not checked, because this command reads only a stopped store on local disks: {string.Join("; ", result.Unchecked)}."
                );
            }

            foreach (var line in result.Errors.Concat(result.Warnings.Select(warning => "warning: " + warning)))
            {
                await cli.Errors.WriteLineAsync("bleepstore: " + line);
            }

            await cli.PrintAsync(result.Valid ? "The configuration is valid." : "");
        }

        return result.Valid ? ExitCodes.Success : ExitCodes.Usage;
    }
}
