using System.Security.Cryptography;
using BleepStore.AppHost.Store;

namespace BleepStore.AppHost.Gateway;

/// <summary>Adds two stateless servers that share a PostgreSQL database for metadata and an S3 bucket for object data.</summary>
internal static class GatewayResources
{
    private const string Bucket = "blobs";
    private const string UpstreamSecret = "upstream-secret";

    /// <summary>Adds the servers and their backends. Data does not persist between runs.</summary>
    /// <param name="name">The name of the first server, also used as a prefix for the second server's name.</param>
    public static void AddGateways(this IDistributedApplicationBuilder builder, HostSettings settings, string name)
    {
        if (settings.IsPublishing)
            throw new SettingException("The 'gateway' profile is for local evaluation only. To publish, configure the 'embedded' profile with your PostgreSQL database and bucket.");

        var postgres = builder.AddPostgres(settings.Containers);
        var upstream = builder.AddBleepStore("upstream", secretKey: builder.AddParameter("upstream-secret-key", UpstreamSecret, secret: true));
        upstream.AddBucket(Bucket);
        var rootKey = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32));
        foreach (var (server, ports) in new[] { (name, settings), ($"{name}-2", settings.WithFreePorts()) })
        {
            builder.AddStore(server, ports)
                .WithEnvironment("BLEEPSTORE__METADATA__ENGINE", "postgres")
                .WithEnvironment("ConnectionStrings__postgres", postgres.ConnectionString)
                .WithEnvironment("BLEEPSTORE__STORAGE__BACKEND", "aws")
                .WithEnvironment("BLEEPSTORE__STORAGE__AWS__BUCKET", Bucket)
                .WithEnvironment("BLEEPSTORE__STORAGE__AWS__ENDPOINT_URL", upstream.GetEndpoint("s3"))
                .WithEnvironment("BLEEPSTORE__STORAGE__AWS__ACCESS_KEY_ID", "bleepstore")
                .WithEnvironment("BLEEPSTORE__STORAGE__AWS__SECRET_ACCESS_KEY", UpstreamSecret)

                // The root key encrypts stored secrets and data keys. The servers share it so that each can decrypt the other's data.
                .WithEnvironment("BLEEPSTORE_ROOT_KEY", rootKey)
                .WaitFor(postgres.Resource)
                .WaitFor(upstream);
        }
    }
}
