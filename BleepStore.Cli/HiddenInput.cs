using System.Text;

namespace BleepStore.Cli;

/// <summary>Reads a line from the terminal without showing it.</summary>
internal static class HiddenInput
{
    /// <summary>Returns the line without its end.</summary>
    /// <exception cref="OperationCanceledException">The user pressed Ctrl-C.</exception>
    public static string ReadLine()
    {
        var line = new StringBuilder();

        // A command that handles the signal itself would otherwise keep waiting for the line.
        Console.TreatControlCAsInput = true;
        try
        {
            while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
            {
                if (key is { Key: ConsoleKey.C, Modifiers: ConsoleModifiers.Control })
                {
                    throw new OperationCanceledException();
                }

                if (key.Key == ConsoleKey.Backspace)
                {
                    line.Length = Math.Max(0, line.Length - 1);
                }
                else if (key.KeyChar != '\0')
                {
                    line.Append(key.KeyChar);
                }
            }

            return line.ToString();
        }
        finally
        {
            Console.TreatControlCAsInput = false;
        }
    }
}
