using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.WebConsole.Identities;
using BleepStore.WebConsole.SignIn;

namespace BleepStore.WebConsole;

/// <summary>Registers the web console.</summary>
internal static class ConsoleRegistration
{
    public static IServiceCollection AddWebConsole(this IServiceCollection services, ConsoleSettings settings)
    {
        services.AddSingleton(settings);
        services.AddSingleton<ConsoleAddresses>();
        services.AddSingleton<ConsolePages>();
        services.AddSingleton<ConsoleS3Endpoint>();
        services.AddSingleton<ConsoleArchive>();
        services.AddSingleton<ListableFolders>();
        services.AddSingleton<ConsolePermissions>();
        services.AddSingleton<BucketSummaries>();
        services.AddSingleton<FileMarks>();
        services.AddSingleton<DeletionPlanner>();
        services.AddSingleton<ScopedSamples>();
        services.AddSingleton<IdentityPermissions>();
        services.AddSingleton<WebIdentityActions>();
        services.AddSingleton<OidcClient>();
        services.AddSingleton<OidcRoles>();
        services.AddSingleton<OidcSignIn>();
        services.AddSingleton<ConsoleApi>();
        return services;
    }
}
