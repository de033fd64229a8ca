using System.Text.Json.Nodes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>The real <c>mc</c> against a server with a tier.</summary>
[Part(Parts.Clients)]
public sealed class McTierTests
{
    [Fact]
    public async Task A_tier_is_listed_checked_counted_and_used_as_a_storage_class()
    {
        using var tier = new TemporaryDirectory();
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.compatibility", "minio")
                .Set("server.buckets", "files")
                .AddLocalTier("cold", "GLACIER", tier.Path)
                .IsDurable = true
        );
        using var mc = await McProgram.FindAsync(server.Endpoint, server.AccessKey, server.SecretKey);
        var content = new string('x', 10_000);
        await File.WriteAllTextAsync(Path.Join(mc.Directory, "file"), content, TestContext.Current.CancellationToken);

        await mc.RunAsync("cp --storage-class COLD file s/files/a");
        (await mc.RunAsync("cat s/files/a")).ShouldBe(content);
        await mc.RunAsync("cp --storage-class GLACIER file s/files/b");
        (await mc.TryAsync("cat s/files/b")).ExitCode.ShouldBe(1);
        await mc.RunAsync("ilm restore s/files/b");
        (await mc.RunAsync("cat s/files/b")).ShouldBe(content);

        (await mc.RunAsync("ilm tier ls s")).ShouldMatch("COLD.*" + tier.Path);
        await mc.RunAsync("ilm tier check s COLD");
        (await mc.TryAsync("ilm tier check s WARM")).StandardError.ShouldContain("no tier named WARM");
        (await mc.RunAsync("ilm tier info s COLD")).ShouldContain("20 KiB");
        var info = JsonNode.Parse(await mc.RunAsync("ilm tier info s --json"))!["tiers"]![0]!;
        ((string?)info["Name"], (int)info["Stats"]!["numVersions"]!).ShouldBe(("COLD", 2));
        await mc.RunAsync("ilm rule add --transition-days 0 --transition-tier COLD s/files");
        await mc.RunAsync("ilm rule add --noncurrent-transition-days 0 --noncurrent-transition-tier COLD s/files");
        foreach (
            var change in (string[])
                [
                    $"add minio s WARM --endpoint {server.Endpoint} --access-key key --secret-key secret-key --bucket files",
                    "update s COLD --access-key key --secret-key secret-key",
                    "rm s COLD",
                ]
        )
        {
            (await mc.TryAsync("ilm tier " + change)).StandardError.ShouldContain(
                "storage.tiers",
                customMessage: change
            );
        }
    }
}
