using System.Xml.Linq;

namespace BleepStore.Tests.Support.Repository;

/// <summary>ApiCompat checks only the projects that have a baseline, so a missing file would silently disable the check.</summary>
public sealed class ApiBaselineTests
{
    internal const string Folder = "eng/api-baseline";

    [Fact]
    public void Every_package_with_public_types_has_a_baseline()
    {
        var packages = RepositoryFiles
            .Projects.Where(project =>
                !XDocument.Load(project).Descendants("IsPackable").Any(property => property.Value == "false")
            )
            .Where(project =>
                RepositoryFiles
                    .Find(".cs", Path.GetDirectoryName(project)!)
                    .SelectMany(File.ReadLines)
                    .Any(line => line.StartsWith("public ", StringComparison.Ordinal))
            )
            .Select(Path.GetFileNameWithoutExtension);

        RepositoryFiles
            .Find(".dll", Folder)
            .Select(Path.GetFileNameWithoutExtension)
            .ShouldBe(packages, ignoreOrder: true);
    }
}
