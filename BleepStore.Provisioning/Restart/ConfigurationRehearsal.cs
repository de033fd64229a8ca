using System.Collections.Immutable;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;

namespace BleepStore.Provisioning.Restart;

/// <summary>
/// The step of a <see cref="RestartRehearsal"/> that loads the configuration, and tells its errors from what the next environment may supply.
/// </summary>
internal sealed class ConfigurationRehearsal(RestartSubject server, RehearsalFindings findings)
{
    private const int MaxFiles = 50;

    private readonly ConfigurationReads _reads = new();

    /// <inheritdoc cref="RestartReport.Files"/>
    public FileVersion[] Files =>
        [
            .. _reads
                .Files.OrderByDescending(file => file.Sha256 is not null)
                .ThenByDescending(file => file.ModifiedAt)
                .DistinctBy(file => file.Path, StringComparer.Ordinal)
                .Take(MaxFiles),
        ];

    /// <summary>Returns null if the result depends on the next environment.</summary>
    /// <exception cref="ConfigurationException">The configuration is invalid in any environment.</exception>
    public BleepStoreOptions? Load()
    {
        try
        {
            return _reads.Record(server.Declarations.Load);
        }
        catch (ConfigurationException e) when (!e.MissingVariables.IsEmpty)
        {
            var file = server.Options.ConfigurationFile ?? ConfigurationLoader.DefaultFile;
            if (
                ConfigurationLoader.FindFileErrors(file, server.Inputs.Variables, e.MissingVariables) is [_, ..] certain
            )
            {
                throw new ConfigurationException([.. certain]);
            }

            return Unverified($"the running server has no value for {string.Join(", ", e.MissingVariables)}");
        }
        catch (ConfigurationException e)
            when (_reads.MissingSecrets.Count > 0 && _reads.MissingSecrets.TrueForAll(IsMountedAtStart))
        {
            return Unverified($"a secret is not mounted for the running server ({string.Join(' ', e.Lines)})");
        }
    }

    /// <summary>
    /// Returns true if the running server has all of these missing settings, so that they may have moved to the next environment. That does not
    /// explain a configuration file that is empty or gone.
    /// </summary>
    public bool MayHaveMoved(ImmutableArray<string> missing) =>
        !missing.IsEmpty
        && missing.All(key => server.Options.Effective.Any(setting => setting.Key == key && setting.Origin is not null))
        && DeclarationFile.FindHash(server.Options.ConfigurationFile) is not null;

    // systemd and container runtimes provide these files when they start the service, so a running server does not see new ones.
    private bool IsMountedAtStart(string path)
    {
        var variables = server.Inputs.Variables;
        string?[] directories =
        [
            "/run/credentials",
            "/run/secrets",
            variables.GetValueOrDefault("CREDENTIALS_DIRECTORY"),
        ];
        var isManaged =
            Array.Exists(directories, directory =>
                directory is [_, ..] && path.StartsWith(directory + "/", StringComparison.Ordinal)
            ) || (variables.ContainsKey("KUBERNETES_SERVICE_HOST") && !Directory.Exists(Path.GetDirectoryName(path)));
        return isManaged && !server.Options.Effective.Any(setting => setting.File == path);
    }

    private BleepStoreOptions? Unverified(string reason)
    {
        findings.Unverified.Add(
            $"The configuration depends on the next environment, because {reason}. Run 'bleepstore config check' in that environment."
        );
        return null;
    }
}
