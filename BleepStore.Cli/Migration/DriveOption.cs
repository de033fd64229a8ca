using System.CommandLine;
using Amazon.Runtime;
using BleepStore.Cli.Printing;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Minio.Drives;
using BleepStore.Minio.Drives.Formats;
using BleepStore.Minio.Drives.Responses;
using BleepStore.Transfer.Remote;

namespace BleepStore.Cli.Migration;

/// <summary>The <c>--from</c> option of the import commands, which names the drives of a stopped MinIO.</summary>
internal sealed class DriveOption(CommandBuilder cli)
{
    public Option<string[]> Option { get; } =
        new("--from")
        {
            Description =
                "Read the drives of a stopped MinIO, such as /old or '/mnt/disk{1...4}'. They are not changed",
            HelpName = "DRIVE",
            Arity = ArgumentArity.OneOrMore,
            AllowMultipleArgumentsPerToken = true,
        };

    /// <summary>Returns a SOURCE argument that follows the drives, which the parser takes for one of them.</summary>
    public string? FindSource(ParseResult parsed) =>
        parsed.GetValue(Option) is [_, .., var last] && last.StartsWith("s3://", StringComparison.OrdinalIgnoreCase)
            ? last
            : null;

    /// <summary>Opens the drives, or returns null without the option.</summary>
    public MinioDrives? Open(ParseResult parsed, bool deletes, Action<string> writeLine)
    {
        if (parsed.GetValue(Option) is not { Length: > 0 } paths)
        {
            return null;
        }

        if (deletes)
        {
            throw new ConfigurationException(
                "--delete cannot be combined with --from, because a file that is missing from the drives does not prove a deletion."
            );
        }

        try
        {
            return MinioDrives.Open(FindSource(parsed) is null ? paths : paths[..^1], ReadKey(), warning =>
                writeLine($"bleepstore: warning: {TerminalText.Excerpt(warning)}")
            );
        }
        catch (Exception e) when (Drive.IsFault(e))
        {
            throw new ConfigurationException($"Nothing was imported. {TerminalText.Excerpt(e.Message)}");
        }
    }

    /// <summary>Presents the drives as an S3 server. Its address is never contacted, and only lets later runs recognize the source.</summary>
    /// <param name="formerUrl">The address from which earlier runs imported while MinIO was running, or null.</param>
    public S3Endpoint Connect(DriveHandler handler, string? formerUrl)
    {
        var address = formerUrl ?? $"http://{handler.DeploymentId}.invalid";
        if (
            !Uri.TryCreate(address, UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", AbsolutePath: "/" }
        )
        {
            throw new ConfigurationException("--endpoint-url must be MinIO's former URL, such as http://minio:9000.");
        }

        var unused = new BasicAWSCredentials("drives", "drives");
        return new S3Endpoint("The drives", _ => url, "us-east-1", unused, handler, cli.Time) { IsDrives = true };
    }

    private StaticKey ReadKey() => new(new MinioVariables(cli.Environment).FindSecret(StaticKey.Variable)?.Value);
}
