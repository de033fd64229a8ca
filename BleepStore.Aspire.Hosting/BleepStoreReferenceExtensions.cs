using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Extension methods for connecting resources to a BleepStore server.</summary>
public static class BleepStoreReferenceExtensions
{
    /// <summary>
    /// Injects the server's connection string. Also sets the standard environment variables that give the AWS SDKs and CLI their endpoint,
    /// credentials and region.
    /// </summary>
    /// <param name="builder">The resource that uses the server.</param>
    /// <param name="source">The server to reference.</param>
    /// <param name="connectionName">The connection string name. Defaults to the server's resource name.</param>
    public static IResourceBuilder<TDestination> WithReference<TDestination>(
        this IResourceBuilder<TDestination> builder, IResourceBuilder<BleepStoreResource> source, string? connectionName = null)
        where TDestination : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(source);
        return builder.WithConnection(source, connectionName, source.Resource);
    }

    /// <summary>Injects the standard AWS environment variables and a connection string that includes the bucket name.</summary>
    /// <param name="builder">The resource that uses the bucket.</param>
    /// <param name="source">The bucket.</param>
    /// <param name="connectionName">The connection string name. Defaults to the bucket's resource name.</param>
    public static IResourceBuilder<TDestination> WithReference<TDestination>(
        this IResourceBuilder<TDestination> builder, IResourceBuilder<BleepStoreBucketResource> source, string? connectionName = null)
        where TDestination : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(source);
        return builder.WithConnection(source, connectionName, source.Resource.Parent);
    }

    private static IResourceBuilder<TDestination> WithConnection<TDestination>(
        this IResourceBuilder<TDestination> builder, IResourceBuilder<IResourceWithConnectionString> source, string? connectionName, BleepStoreResource store)
        where TDestination : IResourceWithEnvironment
        => builder.WithReference(source, connectionName, optional: false).WithEnvironment(context =>
        {
            var variables = context.EnvironmentVariables;
            foreach (var service in (string[])["S3", "IAM", "STS"])
            {
                variables[$"AWS_ENDPOINT_URL_{service}"] = store.UriExpression;
            }

            variables["AWS_ACCESS_KEY_ID"] = store.AccessKeyReference;
            variables["AWS_SECRET_ACCESS_KEY"] = store.SecretKeyParameter;
            variables["AWS_REGION"] = store.Region;
            variables["AWS_DEFAULT_REGION"] = store.Region;
        });
}
