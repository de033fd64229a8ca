using System.Security.Cryptography;
using BleepStore.AppHost.Groups;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace BleepStore.AppHost.Services;

/// <summary>Gives a resource a private directory that exists from its first start until the AppHost stops.</summary>
internal static class TemporaryData
{
    /// <summary>Returns an unpredictable path, without creating it.</summary>
    public static string ChooseDirectory(string name) =>
        Path.Join(
            Path.GetTempPath(),
            $"bleepstore-apphost-{name}-{RandomNumberGenerator.GetHexString(12, lowercase: true)}"
        );

    /// <summary>Creates a directory from <see cref="ChooseDirectory"/>. In a group that discards its data, every start empties it.</summary>
    public static IResourceBuilder<T> WithTemporaryDirectory<T>(this IResourceBuilder<T> resource, string directory)
        where T : IResource
    {
        resource.ApplicationBuilder.Eventing.Subscribe<BeforeStartEvent>(
            (start, _) =>
            {
                start.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(Delete);
                return Task.CompletedTask;
            }
        );
        return resource.PreparedBy(() =>
        {
            if (resource.Resource.FindGroup() is { DiscardsData: true })
                Delete();

            if (OperatingSystem.IsWindows())
                Directory.CreateDirectory(directory);
            else
                Directory.CreateDirectory(
                    directory,
                    UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
                );
        });

        void Delete()
        {
            if (Directory.Exists(directory))
                Directory.Delete(directory, recursive: true);
        }
    }
}
