using System.IO.Compression;
using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>Builds an archive in the format of <c>mc admin cluster iam export</c>. Policies use single quotes, and <c>~</c> for the S3 ARN prefix.</summary>
internal sealed class TestIamArchive
{
    public Dictionary<string, JsonObject> Files { get; } =
        ((string[])["policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings"]).ToDictionary(
            name => name,
            _ => new JsonObject(),
            StringComparer.Ordinal
        );

    public static string SecretOf(string accessKey) => accessKey + " sécret";

    public static string Document(string statements) =>
        $"{{'Version':'2012-10-17','Statement':[{statements}]}}"
            .Replace('\'', '"')
            .Replace("~", "arn:aws:s3:::", StringComparison.Ordinal);

    public static async Task<(int ExitCode, string Output, string Errors)> ImportAsync(
        TestServer server,
        string path,
        params string[] options
    )
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(
            ["import", "iam", path, "--url", server.AdminEndpoint!.ToString(), .. options],
            new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["BLEEPSTORE__AUTH__ACCESS_KEY"] = server.AccessKey,
                ["BLEEPSTORE__AUTH__SECRET_KEY"] = server.SecretKey,
            },
            output,
            errors
        );
        return (exitCode, output.ToString(), errors.ToString());
    }

    public TestIamArchive Policy(string name, string statements) =>
        Set("policies", name, JsonNode.Parse(Document(statements))!);

    public TestIamArchive User(string name, string policies = "", string status = "enabled") =>
        Set("users", name, new JsonObject { ["secretKey"] = SecretOf(name), ["status"] = status })
            .Map("user_mappings", name, policies);

    public TestIamArchive Group(string name, string policies, params string[] members) =>
        Set(
                "groups",
                name,
                new JsonObject
                {
                    ["version"] = 1,
                    ["status"] = "enabled",
                    ["members"] = new JsonArray([.. members.Select(member => (JsonNode?)member)]),
                }
            )
            .Map("group_mappings", name, policies);

    public TestIamArchive ServiceAccount(
        string accessKey,
        string parent,
        string? statements = null,
        DateTimeOffset? expiration = null
    ) =>
        Set(
            "svcaccts",
            accessKey,
            new JsonObject
            {
                ["parent"] = parent,
                ["accessKey"] = accessKey,
                ["secretKey"] = SecretOf(accessKey),
                ["claims"] = new JsonObject
                {
                    ["parent"] = parent,
                    ["sa-policy"] = statements is null ? "inherited-policy" : "embedded-policy",
                },
                ["sessionPolicy"] = statements is null ? null : JsonNode.Parse(Document(statements)),
                ["status"] = "on",
                ["expiration"] = expiration ?? DateTimeOffset.UnixEpoch,
            }
        );

    public async Task<string> WriteAsync(string directory)
    {
        var path = Path.Join(directory, "written.zip");
        await using var zip = await ZipFile.OpenAsync(
            path,
            ZipArchiveMode.Create,
            TestContext.Current.CancellationToken
        );
        foreach (var (name, content) in Files)
        {
            await using var writer = new StreamWriter(
                await zip.CreateEntry($"iam-assets/{name}.json").OpenAsync(TestContext.Current.CancellationToken)
            );
            await writer.WriteAsync(content.ToJsonString(), CancellationToken.None);
        }

        return path;
    }

    public async Task<(int ExitCode, string Output, string Errors)> ImportAsync(
        TestServer server,
        params string[] options
    )
    {
        using var directory = new TemporaryDirectory();
        return await ImportAsync(server, await WriteAsync(directory.Path), options);
    }

    private TestIamArchive Map(string file, string name, string policies)
    {
        Files[file].Remove(name);
        return policies.Length == 0 ? this : Set(file, name, new JsonObject { ["version"] = 1, ["policy"] = policies });
    }

    private TestIamArchive Set(string file, string name, JsonNode value)
    {
        Files[file][name] = value;
        return this;
    }
}
