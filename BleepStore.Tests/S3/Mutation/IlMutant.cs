using System.Collections.Immutable;
using System.Globalization;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace BleepStore.Tests.S3.Mutation;

/// <summary>A mutation of one IL instruction that inverts a branch, a comparison or a constant.</summary>
/// <param name="Method">Type and method.</param>
/// <param name="Number">The zero-based index among the method's mutants.</param>
/// <param name="Change">What is changed into what.</param>
/// <param name="Position">The instruction's offset in the file.</param>
/// <param name="Code">The new opcode. All mutated opcodes are one byte long.</param>
/// <param name="Source">The source location.</param>
internal sealed partial record IlMutant(
    string Method,
    int Number,
    string Change,
    int Position,
    byte Code,
    string Source
)
{
    private static readonly Dictionary<byte, byte> s_opposites = FindOpposites();

    /// <summary>Generated members of records and enumerators, and field initializers. They contain no decisions.</summary>
    private static readonly HashSet<string> s_written =
    [
        "Equals",
        "GetHashCode",
        "ToString",
        "PrintMembers",
        "op_Equality",
        "op_Inequality",
        ".cctor",
        "System.Collections.Generic.IEnumerable<System.String>.GetEnumerator",
        "System.IDisposable.Dispose",
    ];

    /// <summary>The name used in the table of survivors.</summary>
    public string Name => string.Create(CultureInfo.InvariantCulture, $"{Method} {Number} {Change}");

    /// <summary>Returns the assembly with this mutation applied.</summary>
    public byte[] Apply(byte[] assembly)
    {
        var changed = (byte[])assembly.Clone();
        changed[Position] = Code;
        return changed;
    }

    /// <summary>
    /// Returns all mutants of the selected methods. Code generated for lambdas, local functions, iterators and async methods is attributed to the containing
    /// method. State machine resumption code is excluded.
    /// </summary>
    public static IReadOnlyList<IlMutant> Find(byte[] assembly, SourceLines lines, Func<string, bool> isWanted)
    {
        using var file = new PEReader(ImmutableArray.Create(assembly));
        var metadata = file.GetMetadataReader();
        var mutants = new List<IlMutant>();
        var counts = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (var handle in metadata.MethodDefinitions)
        {
            var method = metadata.GetMethodDefinition(handle);
            if (method.RelativeVirtualAddress == 0 || s_written.Contains(metadata.GetString(method.Name)))
            {
                continue;
            }

            var (space, name) = FindOrigin(metadata, method);
            if (!isWanted($"{space}.{name}"))
            {
                continue;
            }

            var section = file.PEHeaders.SectionHeaders[
                file.PEHeaders.GetContainingSectionIndex(method.RelativeVirtualAddress)
            ];
            var start = method.RelativeVirtualAddress - section.VirtualAddress + section.PointerToRawData;

            // A tiny header is one byte, a fat one twelve.
            var body = start + ((assembly[start] & 3) == 2 ? 1 : 12);
            var instructions = IlInstruction.Read(
                metadata,
                assembly,
                body,
                file.GetMethodBody(method.RelativeVirtualAddress).GetILBytes()!.Length
            );
            var isResumed = metadata.GetString(method.Name) == "MoveNext";
            for (var i = 0; i < instructions.Count; i++)
            {
                var (code, position, _) = instructions[i];
                if (
                    code.Size == 1
                    && s_opposites.TryGetValue((byte)code.Value, out var opposite)
                    && !(isResumed && IsOfResumption(instructions, i))
                )
                {
                    var number = counts.GetValueOrDefault(name);
                    counts[name] = number + 1;
                    mutants.Add(
                        new IlMutant(
                            name,
                            number,
                            $"{code.Name} to {IlInstruction.Of(opposite).Name}",
                            position,
                            opposite,
                            lines.Find(handle, position - body)
                        )
                    );
                }
            }
        }

        return mutants;
    }

    /// <summary>Returns the containing source method, which is usually the method itself.</summary>
    private static (string Space, string Name) FindOrigin(MetadataReader metadata, MethodDefinition method)
    {
        var parts = new List<string> { metadata.GetString(method.Name) };
        var type = metadata.GetTypeDefinition(method.GetDeclaringType());
        parts.Add(metadata.GetString(type.Name));
        while (type.IsNested)
        {
            type = metadata.GetTypeDefinition(type.GetDeclaringType());
            parts.Add(metadata.GetString(type.Name));
        }

        parts.Reverse();
        var named = parts.TakeWhile(part => !part.Contains('<', StringComparison.Ordinal)).ToList();
        var origin = parts
            .Skip(named.Count)
            .Select(part => Origin().Match(part))
            .FirstOrDefault(match => match.Success);
        return (
            metadata.GetString(type.Namespace),
            string.Join('.', origin is null ? named : named.Append(origin.Groups["name"].Value))
        );
    }

    // The state number is stored in local 0 and in a field. The check for an already completed awaiter is only an optimization.
    private static bool IsOfResumption(List<IlInstruction> instructions, int at)
    {
        IlInstruction At(int index) => index >= 0 && index < instructions.Count ? instructions[index] : default;
        bool IsPlace(int index) => At(index).Code.Name == "ldloc.0";
        bool IsPlaceKept(int index) =>
            At(index).Member == "<>1__state" || (At(index).Code.Name == "dup" && At(index + 2).Member == "<>1__state");
        return At(at).IsBranch
            ? IsPlace(at - 1) || (At(at - 1).IsConstant && IsPlace(at - 2)) || At(at - 1).Member == "get_IsCompleted"
            : IsPlaceKept(at + 1) || (IsPlace(at - 1) && At(at + 1).IsBranch);
    }

    private static Dictionary<byte, byte> FindOpposites()
    {
        var pairs = new Dictionary<byte, byte>();

        // brfalse and brtrue, beq and bne.un, bge and blt, bgt and ble, the unsigned ones, short and long; then the constants 0 and 1.
        foreach (
            var (one, other) in ((byte, byte)[])
                [
                    (0x2C, 0x2D),
                    (0x39, 0x3A),
                    (0x2E, 0x33),
                    (0x3B, 0x40),
                    (0x2F, 0x32),
                    (0x3C, 0x3F),
                    (0x30, 0x31),
                    (0x3D, 0x3E),
                    (0x34, 0x37),
                    (0x41, 0x44),
                    (0x35, 0x36),
                    (0x42, 0x43),
                    (0x16, 0x17),
                ]
        )
        {
            pairs[one] = other;
            pairs[other] = one;
        }

        return pairs;
    }

    [GeneratedRegex(
        "^<+(?<name>[^<>]+)>",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Origin();
}
