using System.CommandLine;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Settings;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>Defines and reads the options of the commands that take a backup target.</summary>
internal sealed class TargetOptions(CommandBuilder cli)
{
    private static readonly BackupOptions NoSettings = new()
    {
        Target = null,
        Interval = TimeSpan.Zero,
        Keep = 0,
        Rate = 0,
    };

    public Option<string?> Config { get; } =
        new("--config")
        {
            Description = "YAML configuration file (default: ./bleepstore.yaml if present)",
            HelpName = "FILE",
        };

    public Option<string?> Data { get; } =
        new("--data") { Description = "Data directory (default: ./data)", HelpName = "DIR" };

    public Option<string?> Url { get; } =
        new("--url") { Description = "Admin API URL (default: from the configuration)", HelpName = "URL" };

    public Option<bool> Json { get; } = new("--json") { Description = "Print one JSON object per line" };

    public Option<int?> Keep { get; } =
        new("--keep")
        {
            Description = "Number of complete backup snapshots to keep; older snapshots are removed",
            HelpName = "N",
        };

    public Option<bool> WithRootKey { get; } =
        new("--with-root-key")
        {
            Description = "Include the root key; anyone who can read the backup can then decrypt it",
        };

    public Option<bool> AllowUnmounted { get; } =
        new("--allow-unmounted") { Description = "Back up to the folder even if its drive appears not to be mounted" };

    public Option<string?> Rate { get; } = RateOption.Create();

    public Option<string?> Endpoint { get; } =
        new("--endpoint-url")
        {
            Description = "Endpoint of an S3 target (default: from the AWS configuration)",
            HelpName = "URL",
        };

    public Option<string?> Region { get; } =
        new("--region") { Description = "Region of an S3 target", HelpName = "REGION" };

    public Option<bool> ManagedIdentity { get; } =
        new("--use-managed-identity")
        {
            Description = "Access an S3 target with the AWS role of this pod, task or instance",
        };

    public Option<bool> DryRun { get; } =
        new("--dry-run") { Description = "Report what would change without changing anything" };

    /// <summary>Every command of <see cref="CreateCommand"/> has these options.</summary>
    public PasswordOptions Passwords { get; } = new(cli);

    /// <summary>The options that apply only to an S3 target.</summary>
    public Option[] S3 => [Endpoint, Region, ManagedIdentity];

    public Command CreateCommand(
        string verb,
        string description,
        Option[] options,
        Func<BackupArguments, ParseResult, CancellationToken, Task<int>> run
    )
    {
        var target = new Argument<string?>("TARGET")
        {
            Description = "A folder, or s3://BUCKET/PREFIX (default: backup.target)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return cli.Create(
            verb,
            description,
            [target, .. options, .. Passwords.All],
            async (parsed, cancellationToken) =>
            {
                // The commands with --data load the configuration later. The others must not ignore an invalid --config.
                var needsSettings =
                    parsed.GetValue(target) is null || (Find(parsed, Config) is not null && !options.Contains(Data));
                var needsIdentity = BackupTargets.IsS3(parsed.GetValue(target) ?? "") && !Find(parsed, ManagedIdentity);
                var settings =
                    needsSettings || needsIdentity ? await LoadSettingsAsync(parsed, cancellationToken) : null;
                settings ??= options.Contains(Data) ? NoSettings : TryLoadSettings(parsed);
                var name = parsed.GetValue(target) ?? settings.DefaultTarget ?? throw RequireTarget(settings);
                try
                {
                    var arguments = Read(name, parsed, settings) with
                    {
                        GivenPassword = Passwords.Read(parsed, isNew: verb == "backup"),
                        AskPassword = cli.IsInteractive ? () => Passwords.Ask("Password of the target") : null,
                    };
                    return await run(arguments, parsed, cancellationToken);
                }
                catch (Exception e) when (e is BackupTargetException or CloudCredentialsException)
                {
                    throw new CommandException(ExitCodes.Failure, e.Message, e);
                }
                catch (BackupCorruptException e)
                {
                    throw new CommandException(ExitCodes.DamageFound, e.Message, e);
                }
                catch (OperationCanceledException e) when (e.InnerException is not TimeoutException)
                {
                    throw new CommandException(
                        ExitCodes.Interrupted,
                        $"The {verb} command was interrupted. It is safe to run it again.",
                        e
                    );
                }
            }
        );
    }

    private static ConfigurationException RequireTarget(BackupOptions settings) =>
        new(
            settings.Targets.IsEmpty
                ? "TARGET is required. Specify a folder or s3://BUCKET/PREFIX, or set backup.target."
                : $"TARGET is required. backup.targets has {string.Join(", ", settings.Targets.Select(entry => entry.Target))}."
        );

    private BackupArguments Read(string target, ParseResult parsed, BackupOptions settings)
    {
        var rate = RateOption.Parse(Find(parsed, Rate));
        var keep = Find(parsed, Keep);
        if (keep < 1)
        {
            throw new ConfigurationException($"--keep = {keep}: must be at least 1.");
        }

        if (
            !BackupTargets.IsS3(target)
            && Array.Find(S3, option => parsed.GetResult(option) is { Implicit: false }) is { } misplaced
        )
        {
            throw new ConfigurationException(
                $"{misplaced.Name} requires an S3 target, but {target} is a folder. Specify s3://BUCKET/PREFIX."
            );
        }

        if (BackupTargets.IsS3(target))
        {
            cli.WarnAboutCaBundle();
        }

        var endpoint = Find(parsed, Endpoint);
        var region = Find(parsed, Region);
        return new BackupArguments(
            target,
            Find(parsed, Config),
            ReadFlags(parsed),
            Find(parsed, Url),
            Find(parsed, Json),
            new BackupSettings(keep, Find(parsed, WithRootKey), rate)
            {
                AllowsUnmounted = Find(parsed, AllowUnmounted),
            },
            ReadAccess,
            cli.Time
        )
        {
            Configured = settings with { Password = settings.Password ?? Passwords.ReadVariable() },
        };

        S3Access ReadAccess(BackupOptions own)
        {
            own = own with { EndpointUrl = endpoint ?? own.EndpointUrl, Region = region ?? own.Region };
            return S3Access.Read(
                Find(parsed, ManagedIdentity) ? own with { UseManagedIdentity = true, AccessKeyId = null } : own,
                cli.Environment
            );
        }
    }

    // A target can be read on any host, whatever the state of its configuration.
    private BackupOptions TryLoadSettings(ParseResult parsed)
    {
        try
        {
            return ConfigurationLoader.Load(Find(parsed, Config), cli.Environment, ReadFlags(parsed)).Backup;
        }
        catch (ConfigurationException)
        {
            return NoSettings;
        }
    }

    // A running server knows its backup settings even if the configuration cannot be loaded.
    private async Task<BackupOptions> LoadSettingsAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var file = Find(parsed, Config);
        var flags = ReadFlags(parsed);
        try
        {
            return ConfigurationLoader.Load(file, cli.Environment, flags).Backup;
        }
        catch (ConfigurationException) when (Find(parsed, Url) is null)
        {
            var server = await ServerTarget.FindAsync(
                file,
                flags,
                url: null,
                cli.Environment,
                TextWriter.Null,
                cancellationToken
            );
            return server.Options.Backup;
        }
    }

    private Dictionary<string, SourcedValue> ReadFlags(ParseResult parsed) =>
        Find(parsed, Data) is { } data ? new Dictionary<string, SourcedValue> { ["data"] = new(data, Data.Name) } : [];

    private static T? Find<T>(ParseResult parsed, Option<T> option) =>
        parsed.GetResult(option) is null ? default : parsed.GetValue(option);
}
