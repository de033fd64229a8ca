using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli;

/// <summary>Converts exceptions from a command into a message on standard error and an exit code.</summary>
internal static class CommandGuard
{
    public static async Task<int> RunAsync(TextWriter errors, Func<Task<int>> command)
    {
        try
        {
            return await command();
        }
        catch (ConfigurationException e)
        {
            foreach (var line in e.Lines)
            {
                await errors.WriteLineAsync("bleepstore: " + line);
            }

            return ExitCodes.Usage;
        }
        catch (CommandException e)
        {
            await errors.WriteLineAsync("bleepstore: " + e.Message.ReplaceLineEndings(" "));
            return e.ExitCode;
        }
        catch (SqliteLoadException e)
        {
            await errors.WriteLineAsync("bleepstore: " + e.Message);
            return ExitCodes.StoreUnavailable;
        }
        catch (Exception e)
        {
            await errors.WriteLineAsync($"bleepstore: unexpected error: {e}");
            return ExitCodes.Failure;
        }
    }
}
