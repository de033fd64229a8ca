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
        AzureDeployment.Check(settings, Path.GetFullPath("../.azure", server.ApplicationBuilder.AppHostDirectory));
        return server.PublishAsStateless();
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

    private static string AddSecret(
        this IDistributedApplicationBuilder builder,
        string name,
        GenerateParameterDefault value
    ) => builder.AddParameter(name, value, secret: true).Resource.ValueExpression;
}
