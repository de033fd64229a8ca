using System.Reflection.PortableExecutable;

namespace BleepStore.Benchmarks.Peers;

/// <summary>Tells how a server was compiled. Releases for Linux have a composite ReadyToRun image.</summary>
internal static class ServerBuild
{
    public static string Describe(string program)
    {
        var assembly = Path.ChangeExtension(program, ".dll");
        if (!File.Exists(assembly))
        {
            return "single file";
        }

        if (File.Exists(Path.ChangeExtension(program, ".r2r.dll")))
        {
            return "composite ReadyToRun";
        }

        using var file = File.OpenRead(assembly);
        using var image = new PEReader(file);
        return image.PEHeaders.CorHeader is { ManagedNativeHeaderDirectory.Size: > 0 }
            ? "ReadyToRun without a composite image"
            : "not ReadyToRun, unlike a release";
    }
}
