using System.Reflection;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Support;

/// <summary>Selects the tests for <c>--quick</c>: those that need no external process and are not marked <see cref="SlowAttribute"/>.</summary>
internal static class QuickSuite
{
    public const string Option = "--quick";

    /// <summary>Returns the xunit arguments that exclude all other tests.</summary>
    public static List<string> GetFilters()
    {
        using var usage = new ProcessUsage();
        List<string> filters = ["-trait-", $"{SlowAttribute.Name}={SlowAttribute.Value}"];
        foreach (var type in typeof(QuickSuite).Assembly.GetExportedTypes().Where(type => !type.IsAbstract))
        {
            var tests = type.GetMethods().Where(method => method.IsDefined(typeof(FactAttribute))).ToList();
            var excluded = tests.FindAll(test => usage.NeedsProcess(type, test));
            if (excluded.Count < tests.Count)
            {
                filters.AddRange(excluded.SelectMany(test => new[] { "-method-", $"{type.FullName}.{test.Name}" }));
            }
            else if (excluded.Count > 0)
            {
                filters.AddRange(["-class-", type.FullName!]);
            }
        }

        return filters;
    }
}
