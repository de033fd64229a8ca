using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Server = Aspire.Hosting.ApplicationModel.IResourceBuilder<Aspire.Hosting.ApplicationModel.ProjectResource>;

namespace BleepStore.AppHost.Store;

/// <summary>Sets up two independent servers that replicate one bucket to each other, as the failover runbook does.</summary>
internal static partial class LocalSites
{
    public const string Bucket = "replicated";

    private const string User = "replicator";
    private const string Target = "peer";

    private const string Policy = $$"""
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Resource":["arn:aws:s3:::{{Bucket}}","arn:aws:s3:::{{Bucket}}/*"],
        "Action":["s3:ReplicateObject","s3:ReplicateDelete","s3:ListBucketVersions","s3:GetObjectVersion"]}]}
        """;

    private const string Rules = $"""
        <ReplicationConfiguration><Role>unused</Role><Rule><ID>{Target}</ID><Priority>1</Priority><Status>Enabled</Status><Filter/>
        <DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>
        <Destination><Bucket>arn:bleepstore:replication::{Target}:{Bucket}</Bucket></Destination></Rule></ReplicationConfiguration>
        """;

    /// <summary>Adds a server with its own data directory and the versioned bucket.</summary>
    /// <exception cref="SettingException">The admin API is disabled.</exception>
    public static Server AddSite(this IDistributedApplicationBuilder builder, string name, HostSettings settings)
    {
        if (settings.AdminPort is null)
            throw new SettingException("The 'sites' profile needs the admin API. Pass --admin:port.");

        var directory = Path.Join(
            settings.DataDirectory ?? Path.GetFullPath("../data", builder.AppHostDirectory),
            "sites",
            name
        );
        return builder
            .AddServer(name, settings.WithDataDirectory(directory))
            .WithSetting("server.buckets.0.name", Bucket)
            .WithSetting("server.buckets.0.versioning", "true");
    }

    /// <summary>
    /// Gives the destination a user with only the replication permissions, and adds a job that defines the source's target and rule once both
    /// servers are healthy.
    /// </summary>
    public static void ReplicateTo(this Server source, Server destination)
    {
        var builder = source.ApplicationBuilder;
        var secret = RandomNumberGenerator.GetHexString(40, lowercase: true);
        source.WithRelationship(destination.Resource, "Replicates to");
        destination
            .WithSetting("auth.users.0.access_key", User)
            .WithSetting("auth.users.0.policies.0", Policy.ReplaceLineEndings(""))
            .WithEnvironment(
                "BLEEPSTORE__AUTH__USERS__0__SECRET_KEY",
                builder.AddParameter($"{destination.Resource.Name}-{User}-key", secret, secret: true)
            )
            .WithEnvironment(context =>
                context.EnvironmentVariables["BLEEPSTORE__AUTH__USERS__0__ACCOUNT"] = destination
                    .GetCredentials()
                    .AccessKey
            );

        builder
            .AddResource(new SetupJob($"{source.Resource.Name}-replication"))
            .WithParentRelationship(source)
            .WithInitialState(
                new()
                {
                    ResourceType = "Replication rule",
                    State = KnownResourceStates.Waiting,
                    Properties = [],
                }
            )
            .OnInitializeResource(
                async (job, initialize, cancellationToken) =>
                {
                    var state = KnownResourceStates.Finished;
                    try
                    {
                        await initialize.Notifications.WaitForResourceHealthyAsync(
                            source.Resource.Name,
                            cancellationToken
                        );
                        await initialize.Notifications.WaitForResourceHealthyAsync(
                            destination.Resource.Name,
                            cancellationToken
                        );
                        await ConfigureAsync(source, destination, secret, cancellationToken);
                        Log.Replicating(initialize.Logger, source.Resource.Name, Bucket, destination.Resource.Name);
                    }
                    catch (Exception e) when (e is HttpRequestException or DistributedApplicationException)
                    {
                        state = KnownResourceStates.FailedToStart;
                        Log.Failed(initialize.Logger, source.Resource.Name, e.Message);
                    }

                    await initialize.Notifications.PublishUpdateAsync(job, snapshot => snapshot with { State = state });
                }
            );
    }

    // The port and the secret change with every run, so the target is always replaced. Rules that the user has stored are kept.
    private static async Task ConfigureAsync(
        Server source,
        Server destination,
        string secret,
        CancellationToken cancellationToken
    )
    {
        var credentials = source.GetCredentials();
        var s3 = source.GetEndpoint("s3");
        var target = JsonSerializer.Serialize(
            new
            {
                url = destination.GetEndpoint("s3").Url,
                access_key = User,
                secret_key = secret,
                region = credentials.GetRegion(),
                bucket = Bucket,
            }
        );
        await BleepStoreCommands.SendAsync(
            credentials,
            source.GetEndpoint("admin"),
            HttpMethod.Put,
            $"/admin/replication/targets/{Target}?replace=true",
            target,
            cancellationToken
        );
        try
        {
            await BleepStoreCommands.SendAsync(
                credentials,
                s3,
                HttpMethod.Get,
                $"/{Bucket}?replication=",
                body: null,
                cancellationToken
            );
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            await BleepStoreCommands.SendAsync(
                credentials,
                s3,
                HttpMethod.Put,
                $"/{Bucket}?replication=",
                Rules,
                cancellationToken
            );
        }
    }

    private sealed class SetupJob(string name) : Resource(name);

    private static partial class Log
    {
        [LoggerMessage(7310, LogLevel.Information, "{Source} replicates the bucket {Bucket} to {Destination}")]
        public static partial void Replicating(ILogger logger, string source, string bucket, string destination);

        [LoggerMessage(7311, LogLevel.Error, "Failed to set up replication on {Source}: {Reason}")]
        public static partial void Failed(ILogger logger, string source, string reason);
    }
}
