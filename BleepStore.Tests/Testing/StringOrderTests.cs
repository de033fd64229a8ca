using Mono.Cecil;

namespace BleepStore.Tests.Testing;

/// <summary>
/// The default order of strings is ordinal in the executable, which has no culture data. In a user's test process it is linguistic, even
/// in the invariant culture, so the server must never rely on it.
/// </summary>
public sealed class StringOrderTests
{
    [Fact]
    public void The_server_names_a_comparer_wherever_it_orders_strings() =>
        Directory
            .GetFiles(Path.Join(AppContext.BaseDirectory, "bleepstore-server"), "*.dll")
            .Where(path => Path.GetFileName(path).StartsWith("bleepstore", StringComparison.OrdinalIgnoreCase))
            .SelectMany(ListCallers)
            // Only commands deserialize this type.
            .Where(caller => !caller.StartsWith("BleepStore.Admin.Routes.SiteJson/", StringComparison.Ordinal))
            .ShouldBeEmpty();

    private static List<string> ListCallers(string path)
    {
        using var module = ModuleDefinition.ReadModule(path);
        return
        [
            .. module
                .GetTypes()
                .SelectMany(type => type.Methods)
                .Where(method => method.HasBody)
                .Where(method =>
                    method.Body.Instructions.Any(step => step.Operand is MethodReference call && UsesDefaultOrder(call))
                )
                .Select(method => $"{method.DeclaringType.FullName}.{method.Name}"),
        ];
    }

    private static bool UsesDefaultOrder(MethodReference call)
    {
        if (
            call.Parameters.Any(parameter =>
                parameter.ParameterType.Name is "IComparer`1" or "Comparison`1" or "StringComparison"
            )
        )
        {
            return false;
        }

        var ofType = (call.DeclaringType as GenericInstanceType)?.GenericArguments;
        var ofMethod = (call as GenericInstanceMethod)?.GenericArguments;
        var key = (call.DeclaringType.Name, call.Name) switch
        {
            ("String", "Compare" or "CompareTo") => call.DeclaringType,
            ("SortedSet`1" or "SortedDictionary`2" or "SortedList`2", ".ctor") => ofType?[0],
            ("Comparer`1", "get_Default") => ofType?[0],
            (_, "Sort" or "BinarySearch" or "ToImmutableSortedSet") => (ofMethod ?? ofType)?[0],
            (_, "Order" or "OrderDescending" or "OrderBy" or "OrderByDescending") => ofMethod?[^1],
            (_, "ThenBy" or "ThenByDescending" or "MinBy" or "MaxBy") => ofMethod?[^1],
            (_, "Min" or "Max") when call.ReturnType.IsGenericParameter => ofMethod?[^1],
            _ => null,
        };
        return key is not null && IsText(key);
    }

    private static bool IsText(TypeReference type) =>
        type.FullName == "System.String" || (type is GenericInstanceType tuple && tuple.GenericArguments.Any(IsText));
}
