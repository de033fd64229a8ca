using BleepStore.AppHost.Store;
using Server = Aspire.Hosting.ApplicationModel.IResourceBuilder<Aspire.Hosting.ApplicationModel.ProjectResource>;

namespace BleepStore.AppHost.Publishing;

/// <summary>Describes the Azure Container Apps deployment for <c>azd up</c>.</summary>
internal static class AzurePublishing
{
    public static Server PublishToAzure(this Server server, HostSettings settings)
    {
        server
            .WithHttpEndpoint(targetPort: 9000, name: "s3", env: "BLEEPSTORE__SERVER__PORT")
            .WithExternalHttpEndpoints();

        // By default, Aspire makes a project trust forwarded headers from any client. The server must trust them only from the addresses in
        // server.trusted_proxies.
        server.DisableForwardedHeaders();
        var deployment = AzureDeployment.Select(
            settings,
            Path.GetFullPath("../.azure", server.ApplicationBuilder.AppHostDirectory)
        );
        return deployment == AzureDeployment.Stateless ? server.PublishAsStateless() : server.PublishWithVolume();
    }

    private static Server PublishAsStateless(this Server server)
    {
        var builder = server.ApplicationBuilder;
        var platform = new BicepModule(builder, "platform")
        {
            Parameters =
            {
                // azd fills in the value of userPrincipalId. The presence of this parameter tells azd that this Bicep module creates the
                // Container Apps environment.
                ["userPrincipalId"] = "",
                ["accessKey"] = builder.AddSecret(
                    "access-key",
                    new()
                    {
                        MinLength = 20,
                        Lower = false,
                        Special = false,
                    }
                ),
                ["secretKey"] = builder.AddSecret("secret-key", new() { MinLength = 40, Special = false }),

                // The root key, which encrypts stored secrets, is hexadecimal. azd cannot generate that format, but 64 decimal digits are
                // valid hexadecimal and have 212 bits of entropy.
                ["rootKey"] = builder.AddSecret(
                    "root-key",
                    new()
                    {
                        MinLength = 64,
                        Lower = false,
                        Upper = false,
                        Special = false,
                    }
                ),
            },
        };
        builder.AddResource(platform);
        builder.AddResource(
            new BicepModule(builder, "database-access").WithOutputsOf(
                platform,
                "postgresName",
                "identityName",
                "identityPrincipalId"
            )
        );

        var app = new BicepModule(builder, "app")
        {
            Parameters =
            {
                ["image"] = $"{{{server.Resource.Name}.containerImage}}",
                ["registry"] = platform.GetOutput("AZURE_CONTAINER_REGISTRY_ENDPOINT"),
                ["domain"] = platform.GetOutput("AZURE_CONTAINER_APPS_ENVIRONMENT_DEFAULT_DOMAIN"),
            },
        };
        app.WithOutputsOf(
            platform,
            "environmentId",
            "identityName",
            "identityClientId",
            "postgresHost",
            "blobEndpoint",
            "vaultUri"
        );

        // The two settings below protect against tools that deploy the server without Bicep. Such a server would otherwise store its data
        // on the container's temporary disk. With these settings, it fails to start instead, because it has no PostgreSQL connection
        // string. azd ignores both settings and takes the server's environment variables from app.bicep.
        return server
            .WithAnnotation(new DeploymentTargetAnnotation(app))
            .WithSetting("metadata.engine", "postgres")
            .WithSetting("storage.backend", "azure");
    }

    /// <summary>
    /// Publishes the single-volume deployment. Do not rename the resource or the volume, because azd derives the file share's name from
    /// those names.
    /// </summary>
    private static Server PublishWithVolume(this Server server) =>
        server
            .WithHttpEndpoint(targetPort: 9001, name: "admin", env: "BLEEPSTORE__SERVER__ADMIN_PORT")
            .WithEnvironment(
                "BLEEPSTORE__AUTH__ACCESS_KEY",
                server.ApplicationBuilder.AddParameter("access-key", secret: true)
            )
            .WithEnvironment(
                "BLEEPSTORE__AUTH__SECRET_KEY",
                server.ApplicationBuilder.AddParameter("secret-key", secret: true)
            )
            .WithSetting("server.host", "0.0.0.0")
            .WithSetting("server.admin_host", "0.0.0.0")
            .WithSetting("data", "/app/data")
            // The volume is an Azure Files share.
            .WithSetting("metadata.allow_network_file_system", "true")
            .PublishAsDockerFile(container =>
                container
                    .WithDockerfile("Publishing", "single-volume.Dockerfile")
                    .WithVolume("bleepstore-data", "/app/data")
            );

    private static string AddSecret(
        this IDistributedApplicationBuilder builder,
        string name,
        GenerateParameterDefault value
    ) => builder.AddParameter(name, value, secret: true).Resource.ValueExpression;
}
