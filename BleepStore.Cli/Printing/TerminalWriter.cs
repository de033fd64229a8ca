using System.Text;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Printing;

/// <summary>
/// Escapes the control characters in a command's output, except line feeds, so that an object key or a server's response cannot send control
/// sequences to the terminal. Lines end with a line feed on every system. Thread-safe if the destination is.
/// </summary>
internal sealed class TerminalWriter(TextWriter destination) : TextWriter
{
    public override Encoding Encoding => destination.Encoding;

    /// <summary>True if the destination is the process's standard error.</summary>
    public bool IsStandardError => ReferenceEquals(destination, Console.Error);

    /// <summary>
    /// True if the destination is the process's standard output, and its reader has exited, as <c>head</c> does. .NET ignores failed writes to
    /// such a pipe. Always false on Windows.
    /// </summary>
    public bool HasLostReader =>
        ReferenceEquals(destination, Console.Out)
        && !OperatingSystem.IsWindows()
        && LinuxCalls.IsStandardOutputBroken();

    /// <summary>Converts each result that is written with <c>WriteLine</c> to the format that the user chose, or is null to keep it.</summary>
    public Func<string, string>? Format { get; set; }

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => destination.Write(Escape(value));

    public override void WriteLine() => destination.Write('\n');

    public override void WriteLine(string? value) => destination.Write(Line(value));

    public override Task WriteAsync(string? value) => WriteAsync(value.AsMemory(), CancellationToken.None);

    public override Task WriteLineAsync(string? value) => WriteLineAsync(value.AsMemory(), CancellationToken.None);

    // The overloads with a string and a token call these two.
    public override Task WriteAsync(ReadOnlyMemory<char> buffer, CancellationToken cancellationToken = default) =>
        destination.WriteAsync(Escape(buffer.ToString()), cancellationToken);

    public override Task WriteLineAsync(ReadOnlyMemory<char> buffer, CancellationToken cancellationToken = default) =>
        destination.WriteAsync(Line(buffer.ToString()), cancellationToken);

    public override void Flush() => destination.Flush();

    private string Line(string? text) => Escape(Format is null ? text : Format(text ?? "")) + '\n';

    private static string Escape(string? text) =>
        string.Join(
            '\n',
            (text ?? "").Split([Environment.NewLine, "\n"], StringSplitOptions.None).Select(LogText.EscapeControls)
        );
}
