using System.Runtime.Versioning;
using System.Text;
using BleepStore.Common;

namespace BleepStore.Api.CommandLine;

/// <summary>Makes the output behave as on other systems. By default, Windows uses a legacy code page that garbles object keys.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsConsole
{
    public static void Configure()
    {
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        try
        {
            Console.OutputEncoding = utf8;
            WindowsCalls.EnableEscapeSequences();
        }
        catch (IOException)
        {
            // The process has no console whose code page could be changed.
#pragma warning disable CA2000 // The writers are used until the process exits.
            Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), utf8) { AutoFlush = true });
            Console.SetError(new StreamWriter(Console.OpenStandardError(), utf8) { AutoFlush = true });
#pragma warning restore CA2000
        }
    }
}
