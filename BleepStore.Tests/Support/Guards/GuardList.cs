using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Support.Guards;

/// <summary>Prints the guards that no test made fire, for <c>./test.sh --coverage</c>.</summary>
internal static class GuardList
{
    public const string Word = "list-guards";

    /// <summary>The layers of S3 that protect data or access. The other measured projects count in full.</summary>
    private static readonly string[] S3Layers = ["Authentication", "Authorization", "Content", "Rules"];

    /// <summary>Reads the reports of <c>dotnet-coverage</c>, and returns the exit code.</summary>
    public static async Task<int> RunAsync(string[] reports, TextWriter output)
    {
        var coverage = new CoverageReport();
        foreach (var report in reports)
        {
            using var xml = File.OpenText(report);
            coverage.Add(xml);
        }

        var guards = new List<GuardClause>();
        foreach (var path in coverage.Files.Keys.Where(IsListed).Order(StringComparer.Ordinal))
        {
            var inFile = GuardClause
                .ListIn(await File.ReadAllTextAsync(path, CancellationToken.None), coverage.Files[path])
                .ToList();
            guards.AddRange(inFile);
            foreach (var guard in inFile.Where(guard => guard.HasFired != true))
            {
                var remark = guard.HasFired is null ? " [not measured]" : "";
                await output.WriteLineAsync(
                    $"{RepositoryFiles.Relative(path)}:{guard.Line}: if ({guard.Condition}){remark}",
                    CancellationToken.None
                );
            }
        }

        if (guards.Count == 0)
        {
            await output.WriteLineAsync(
                "No coverage was recorded for the sources of this checkout.",
                CancellationToken.None
            );
            return 1;
        }

        var unfired = guards.Count(guard => guard.HasFired == false);
        var unknown = guards.Count(guard => guard.HasFired is null);
        await output.WriteLineAsync(
            $"{unfired} of {guards.Count} guards never fired, and {unknown} could not be measured.",
            CancellationToken.None
        );
        return 0;
    }

    private static bool IsListed(string path) =>
        RepositoryFiles.Relative(path).Split('/') switch
        {
            ["..", ..] or [_, "obj", ..] => false,
            ["BleepStore.S3", var layer, ..] => S3Layers.Contains(layer, StringComparer.Ordinal),
            _ => true,
        };
}
