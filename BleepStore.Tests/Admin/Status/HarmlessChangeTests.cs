using BleepStore.Tests.Provisioning.Restart;

namespace BleepStore.Tests.Admin.Status;

/// <summary>The changes of an ordinary day raise no finding, not even a warning.</summary>
[Part(Parts.Slow)]
public sealed class HarmlessChangeTests : IAsyncDisposable
{
    private readonly RestartBed _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _bed.DisposeAsync();

    [Fact]
    public async Task Everyday_changes_raise_nothing()
    {
        // The probe signs with the default credentials.
        _bed.Settings.Remove("auth.access_key");
        _bed.Settings.Remove("auth.secret_key_file");
        var token = _bed.Settings["server.admin_token"];
        _bed.Settings.Remove("server.admin_token");
        _bed.Settings["server.admin_token_file"] = _bed.Write("token", token);
        await _bed.StartAsync();
        (string Name, Func<Task> Apply)[] changes =
        [
            ("a comment in the configuration", () =>
                File.AppendAllTextAsync(_bed.ConfigFile, "\n# Reviewed.\n", Token)
            ),
            ("a secret file with a final newline", () =>
                File.WriteAllTextAsync(_bed.PathOf("token"), token + "\n", Token)
            ),
            ("a note in the data directory", () =>
                File.WriteAllTextAsync(_bed.PathOf("data", "NOTES.txt"), "Ours.", Token)
            ),
            ("an upload", () => _bed.Server.Client.PutObjectAsync(
                    new()
                    {
                        BucketName = "files",
                        Key = "a",
                        ContentBody = new string('x', 300_000),
                    },
                    Token
                )),
            ("a backup", () => RunAsync("backup", _bed.PathOf("backups"))),
            ("a deletion", () => _bed.Server.Client.DeleteObjectAsync("files", "a", Token)),
            ("an unfinished upload", () => _bed.Server.Client.InitiateMultipartUploadAsync("files", "b", Token)),
            ("a denied request", () => _bed.Server.CreateHttpClient().GetAsync("/files/a", Token)),
            ("a key that expires in a year", () =>
                RunAsync("bucket", "create", "other", "--key", "read", "--expires", "365d")
            ),
            ("a new user", () => RunAsync("user", "create", "ann")),
            ("a disabled user", () => RunAsync("user", "disable", "ann")),
            ("a quota", () => RunAsync("bucket", "quota", "set", "other", "--max-objects", "10")),
            ("a restart", () => _bed.ShouldPredictAsync(step: null)),
        ];

        foreach (var (name, apply) in changes)
        {
            await apply();

            var view = await _bed.Server.ReadOverviewAsync();
            view.Findings.ShouldBeEmpty(name);
            view.Restart!.IsSafe.ShouldBeTrue(name);
        }
    }

    private async Task RunAsync(params string[] arguments)
    {
        var (exitCode, output) = await _bed.Server.RunCommandAsync(arguments);
        exitCode.ShouldBe(0, output);
    }
}
