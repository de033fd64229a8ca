using System.CommandLine;
using BleepStore.Cli;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>server</c> command, which takes the flags of <c>minio server</c> and runs the server with MinIO compatibility.</summary>
internal sealed class ServerCommand(CommandBuilder cli)
{
    private readonly ServeOptions _serve = new();
    private readonly Argument<string[]> _directories = new("DIR")
    {
        Description = "Data directory (default: MINIO_VOLUMES, or ./data)",
        Arity = ArgumentArity.ZeroOrMore,
    };
    private readonly Option<string?> _address = new("--address")
    {
        Description = "S3 listen address (default: :9000)",
        HelpName = "[HOST]:PORT",
    };
    private readonly Option<string?> _console = new("--console-address")
    {
        Description = "Listen address for the console and admin API",
        HelpName = "[HOST]:PORT",
    };
    private readonly Option<string?> _certificates = new("--certs-dir", "-S")
    {
        Description = "Directory with public.crt and private.key (default: ~/.minio/certs)",
        HelpName = "DIR",
    };

    // Deprecated in MinIO, where it still selects the default certificate directory.
    private readonly Option<string?> _configDirectory = new("--config-dir", "-C") { Hidden = true };
    private readonly Option<bool> _quiet = new("--quiet") { Description = "Log only warnings and errors" };
    private readonly Option<bool> _json = new("--json") { Description = "Log in JSON format" };
    private readonly Option<bool> _anonymous = new("--anonymous")
    {
        Description = "Turn off the request log, which contains bucket names, object keys and client addresses",
    };
    private readonly Option<string[]> _fileTransfer = new("--ftp", "--sftp") { Hidden = true };

    // Early MinIO releases needed --compat for MD5 ETags, which BleepStore always computes.
    private readonly Option<bool> _compat = new("--compat", "--no-compat") { Hidden = true };

    /// <summary>Turns <c>[minio] FLAGS server …</c> into <c>server FLAGS …</c>. MinIO's container image accepts all these forms.</summary>
    public static string[] Normalize(string[] arguments)
    {
        var words = arguments is ["minio", .. var rest] ? rest : arguments;
        var index = 0;
        while (index < words.Length && CountFlagWords(words[index]) is var count and > 0)
        {
            index += count;
        }

        return words.ElementAtOrDefault(index) == "server"
            ? ["server", .. words[..index], .. words[(index + 1)..]]
            : arguments;

        static int CountFlagWords(string word) =>
            word.Split('=', 2) switch
            {
                ["--certs-dir" or "-S" or "--config-dir" or "-C", .. var value] => value is [] ? 2 : 1,
                ["--quiet" or "--json" or "--anonymous" or "--compat" or "--no-compat", ..] => 1,
                _ => 0,
            };
    }

    public Command Create()
    {
        var command = cli.Create(
            "server",
            "Start BleepStore as a replacement for 'minio server'. "
                + "Accepts MinIO's flags and environment variables, and sets server.compatibility to minio.",
            [
                _directories,
                _address,
                _console,
                _certificates,
                _configDirectory,
                _quiet,
                _json,
                _anonymous,
                _fileTransfer,
                _compat,
                .. _serve.All.Where(option => option.Name is "--config" or "--ready-file"),
            ],
            RunAsync
        );
        command.Validators.Add(result =>
        {
            // Without this check, the parser would treat an unknown option as a directory name.
            if (Array.Find(result.GetValue(_directories) ?? [], directory => directory.StartsWith('-')) is { } unknown)
            {
                result.AddError($"Unrecognized command or argument '{unknown}'.");
            }
        });
        return command;
    }

    /// <summary>Translates the <c>server</c> command line into arguments for the <c>serve</c> command.</summary>
    /// <exception cref="ConfigurationException">A flag is invalid or not supported.</exception>
    public ServeArguments Read(ParseResult parsed)
    {
        if (parsed.GetValue(_fileTransfer) is { Length: > 0 })
        {
            throw new ConfigurationException("--ftp and --sftp are not supported. Remove them and use an S3 client.");
        }

        var flags = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase)
        {
            ["server:compatibility"] = new("minio", MinioSettings.DefaultOrigin),
        };
        if (parsed.GetValue(_directories) is { Length: > 0 } directories)
        {
            var volume = new SourcedValue(string.Join(' ', directories), _directories.Name);
            flags["data"] =
                directories.Length == 1
                    ? MinioSettings.CheckVolume(volume)
                    : throw MinioSettings.SeveralVolumes(volume);
        }

        if (parsed.GetValue(_address) is { } address)
        {
            (flags["server:host"], flags["server:port"]) = MinioSettings.SplitAddress(new(address, _address.Name));
        }

        if (parsed.GetValue(_console) is { } console)
        {
            (flags["server:admin_host"], flags["server:admin_port"]) = MinioSettings.SplitAddress(
                new(console, _console.Name)
            );
        }

        if (parsed.GetValue(_certificates) is { } certificates)
        {
            AddCertificate(flags, certificates, _certificates.Name);
        }
        else if (
            parsed.GetValue(_configDirectory) is { } configDirectory
            && File.Exists(Path.Join(configDirectory, "certs", MinioSettings.CertificateFile))
        )
        {
            // Most deployments pass this flag for other reasons, so it never turns off TLS that is configured elsewhere.
            AddCertificate(flags, Path.Join(configDirectory, "certs"), _configDirectory.Name);
        }

        var switches = new[]
        {
            (_quiet, "logging:level", "warn"),
            (_json, "logging:format", "json"),
            (_anonymous, "logging:access_log", "false"),
        };
        foreach (var (option, path, value) in switches)
        {
            if (parsed.GetValue(option))
            {
                flags[path] = new(value, option.Name);
            }
        }

        return _serve.Read(parsed, cli.Environment) with
        {
            Flags = flags,
        };
    }

    private Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken) =>
        ServeCommand.RunAsync(Read(parsed), cli.Output, cli.Errors, cancellationToken);

    // As in MinIO, the server uses plain HTTP if the directory has no certificate. In that case, set the TLS paths to empty strings, so
    // that the server does not fall back to a certificate in ~/.minio/certs.
    private void AddCertificate(Dictionary<string, SourcedValue> flags, string directory, string origin)
    {
        if (directory.Length == 0)
        {
            throw new ConfigurationException($"{origin} is empty. Name the directory, or remove the flag.");
        }

        var exists = MinioSettings.MayHaveCertificate(directory);
        flags["server:tls:cert"] = new(exists ? Path.Join(directory, MinioSettings.CertificateFile) : "", origin);
        flags["server:tls:key"] = new(exists ? Path.Join(directory, MinioSettings.KeyFile) : "", origin);
        if (!exists)
        {
            cli.Errors.WriteLine(
                $"bleepstore: warning: {directory} ({origin}) has no {MinioSettings.CertificateFile}, so TLS is off unless server.tls is set."
            );
        }
    }
}
