using System.Security.Cryptography;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.EndToEnd.Documentation;

/// <summary>Runs the commands of the guides with the real AWS CLI, against one server that has the guides' configuration.</summary>
[Part(Parts.Clients)]
public sealed class GuideTests
{
    private static readonly string[] Pages =
    [
        "start/aws-cli.md",
        "use/versioning.md",
        "use/encryption.md",
        "use/sharing.md",
        "deploy/sizing.md",
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_commands_in_the_guides_have_the_documented_results()
    {
        TestRequirement.Program("curl", "Debian's curl");
        using var directory = new TemporaryDirectory();

        await RunAsync(directory, Pages, string.Concat(Pages.SelectMany(page => Guide.ListBlocks(page, "yaml"))));
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task The_commands_in_the_recipes_have_the_documented_results()
    {
        TestRequirement.Program("restic", "Debian's restic");
        TestRequirement.Program("rclone", "Debian's rclone");
        using var directory = new TemporaryDirectory();
        var data = SeededBytes.Create(300_000, seed: 1);
        Directory.CreateDirectory(directory.Join("Documents"));
        await File.WriteAllBytesAsync(directory.Join("Documents", "report"), data, Token);

        // The page's YAML blocks configure the applications, not the server.
        const string OnlyMediaIsPublic = """
            for key in cache/a backups/a; do aws s3api put-object --bucket mastodon --key $key; done
            [[ $(curl -s -o /dev/null -w '%{http_code}' "$ENDPOINT/mastodon/cache/a") == 200 ]]
            [[ $(curl -s -o /dev/null -w '%{http_code}' "$ENDPOINT/mastodon/backups/a") == 403 ]]
            """;

        await RunAsync(directory, ["use/recipes.md"], configuration: "", OnlyMediaIsPublic);

        (await File.ReadAllBytesAsync(directory.Join("restored", "Documents", "report"), Token)).ShouldBe(data);
    }

    private static async Task RunAsync(
        TemporaryDirectory directory,
        string[] pages,
        string configuration,
        string check = ""
    )
    {
        TestRequirement.Program("aws", "Debian's awscli");
        await File.WriteAllTextAsync(directory.Join("server.yaml"), configuration, Token);
        var options = new ServerProcessOptions
        {
            Arguments = ["--config", directory.Join("server.yaml")],
            Environment = new Dictionary<string, string?>(StringComparer.Ordinal)
            {
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                ["BLEEPSTORE__ENCRYPTION__ALLOW_CUSTOMER_KEYS_OVER_HTTP"] = "true",
                ["DOCUMENTS_KEY"] = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)),
            },
        };
        await using var server = await ServerProcess.StartAsync(options, Token);
        var script = string.Concat(pages.Select(Guide.ReadScript))
            .Replace(":9000", $":{server.S3Url.Port}", StringComparison.Ordinal);

        var command = new ToolCommand(
            "/usr/bin/python3",
            "-B",
            RepositoryFiles.Absolute("BleepStore.Tests/EndToEnd/Clients/scripts/aws_shell.py")
        )
        {
            WorkingDirectory = directory.Path,
            StandardInput = """bleepstore() { "$SERVER" "$@" --url "$ADMIN"; }""" + "\n" + script + "\n" + check,
            Environment = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["PATH"] = "/usr/bin:/bin",
                ["HOME"] = directory.Path,
                ["LANG"] = "C.UTF-8",
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                ["SERVER"] = RepositoryPaths.ServerExecutable,
                ["ADMIN"] = server.AdminUrl!.ToString(),
                ["ENDPOINT"] = server.S3Url.GetLeftPart(UriPartial.Authority),
                ["AWS_ACCESS_KEY_ID"] = ServerProcess.AccessKey,
                ["AWS_SECRET_ACCESS_KEY"] = ServerProcess.SecretKey,
                ["AWS_DEFAULT_REGION"] = ServerProcess.Region,
                ["AWS_EC2_METADATA_DISABLED"] = "true",
                ["AWS_PAGER"] = "",
            },
        };
        var result = await ToolProcess.RunAsync(command, Token);

        result.ExitCode.ShouldBe(0, result.Describe());
    }
}
