using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli;

/// <summary>Converts exceptions from a command into a message on standard error and an exit code.</summary>
internal static class CommandGuard
{
    /// <summary>Runs the command and returns its exit code.</summary>
    /// <param name="listHints">Returns the notes to print after an expected error.</param>
    public static async Task<int> RunAsync(
        TextWriter errors,
        Func<Task<int>> command,
        Func<Exception, IEnumerable<string>>? listHints = null
    )
    {
        try
        {
            return await command();
        }
        catch (ConfigurationException e)
        {
            return await FailAsync(ExitCodes.Usage, [.. e.Lines, .. ListNotes(e)]);
        }
        catch (CommandException e)
        {
            return await FailAsync(e.ExitCode, [e.Message.ReplaceLineEndings(" "), .. ListNotes(e)]);
        }
        catch (SqliteLoadException e)
        {
            return await FailAsync(ExitCodes.StoreUnavailable, [e.Message]);
        }
        catch (Exception e)
        {
            return await FailAsync(ExitCodes.Failure, [$"unexpected error: {e}"]);
        }

        IEnumerable<string> ListNotes(Exception error) =>
            listHints?.Invoke(error).Select(hint => "note: " + hint) ?? [];

        async Task<int> FailAsync(int exitCode, string[] lines)
        {
            foreach (var line in lines)
            {
                await errors.WriteLineAsync(SystemdJournal.AsError("bleepstore: " + line));
            }

            return exitCode;
        }
    }
}
