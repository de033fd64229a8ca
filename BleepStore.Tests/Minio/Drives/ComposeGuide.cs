using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Minio.Drives;

/// <summary>The Compose section of the guide to moving from MinIO.</summary>
internal static class ComposeGuide
{
    public static string Yaml => Block("yaml");

    /// <summary>The arguments that follow <c>docker compose</c> in each step.</summary>
    public static string[][] Steps => [.. Block("console").Trim().Split('\n').Select(line => line.Split(' ')[2..])];

    private static string Block(string language) =>
        File.ReadAllText(RepositoryFiles.Absolute("docs/move-in/minio.md"))
            .Split("## Compose")[1]
            .Split("```" + language)[1]
            .Split("```")[0];
}
