using System.Runtime.InteropServices;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace BleepStore.Tests.EndToEnd.Systems;

/// <summary>
/// Rewrites a copy of the compiled assemblies so that they take the branches for macOS on Linux. The product therefore needs no switch.
/// </summary>
/// <remarks>
/// <see cref="OperatingSystem.IsMacOS"/> stays false, because it selects error numbers and native libraries, which are still those of Linux.
/// </remarks>
internal static class LinuxRemoval
{
    /// <summary>The functions of the C library that macOS has, with the same constants and structures in our calls.</summary>
    /// <remarks>The number of macOS's monotonic clock selects a monotonic clock on Linux too.</remarks>
    private static readonly string[] PortableCalls =
    [
        "_exit",
        "clock_gettime",
        "dup",
        "flock",
        "fsync",
        "geteuid",
        "getppid",
        "kill",
        "open",
        "poll",
    ];

    private static readonly EnumerationOptions AnyCaseAndDepth = new()
    {
        MatchCasing = MatchCasing.CaseInsensitive,
        RecurseSubdirectories = true,
    };

    /// <summary>Rewrites BleepStore's assemblies in a directory and its subdirectories.</summary>
    public static void Apply(string directory)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(directory);
        resolver.AddSearchDirectory(RuntimeEnvironment.GetRuntimeDirectory());
        foreach (var path in Directory.GetFiles(directory, "bleepstore*.dll", AnyCaseAndDepth))
            Rewrite(path, resolver);
    }

    private static void Rewrite(string path, IAssemblyResolver resolver)
    {
        var symbols = Path.ChangeExtension(path, ".pdb");

        // Writing symbols records their real path, which the test server must not have.
        var hasSymbols = File.Exists(symbols) && Path.GetFileName(path) != "BleepStore.TestServer.dll";
        var reading = new ReaderParameters
        {
            AssemblyResolver = resolver,
            InMemory = true,
            SymbolReaderProvider = hasSymbols ? new PortablePdbReaderProvider() : null,
            SymbolStream = hasSymbols ? new MemoryStream(File.ReadAllBytes(symbols)) : null,
        };
        using var module = ModuleDefinition.ReadModule(path, reading);
        foreach (var method in module.GetTypes().SelectMany(type => type.Methods))
        {
            if (method.PInvokeInfo is { Module.Name: "libc" } import && !PortableCalls.Contains(import.EntryPoint))
                import.EntryPoint += "_is_only_on_linux";
            foreach (var instruction in method.Body?.Instructions ?? [])
                Rewrite(instruction);
        }

        File.Delete(path);
        File.Delete(symbols);
        module.Write(path, new WriterParameters { WriteSymbols = hasSymbols });
    }

    private static void Rewrite(Instruction instruction)
    {
        switch (instruction.Operand)
        {
            case MethodReference { Name: nameof(OperatingSystem.IsLinux), DeclaringType.Name: nameof(OperatingSystem) }:
                instruction.OpCode = OpCodes.Ldc_I4_0;
                instruction.Operand = null;
                break;
            case string text when text.Split('/') is ["", "proc" or "sys", _, ..]:
                instruction.Operand = "/only-on-linux" + text;
                break;
        }
    }
}
