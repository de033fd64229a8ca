using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>The command blocks of the manual's Kubernetes pages.</summary>
internal static class KubernetesGuide
{
    private static readonly string[] Pages = ["deploy/kubernetes.md", "operate/kubernetes.md", "reference/helm.md"];

    /// <summary>Returns the commands under each heading that has any.</summary>
    public static Dictionary<string, string> ReadCommands() =>
        Pages
            .Select(page => File.ReadAllText(RepositoryFiles.Absolute("docs/" + page)).ReplaceLineEndings("\n"))
            .SelectMany(page => page.Split("\n##"))
            .Where(section => section.Contains("```sh\n", StringComparison.Ordinal))
            .ToDictionary(
                section => section.Split('\n')[0].TrimStart('#', ' '),
                section => string.Concat(section.Split("```sh\n").Skip(1).Select(rest => rest.Split("```")[0])),
                StringComparer.Ordinal
            );
}
