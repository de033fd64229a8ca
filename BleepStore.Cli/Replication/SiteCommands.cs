using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using BleepStore.Admin.Accounts;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Replication;

/// <summary><c>site compare</c>: lists what replication does not copy and two sites disagree on. It exits 0 only if it read both completely.</summary>
internal sealed class SiteCommands(CommandBuilder cli)
{
    private const string WrongServer = "Check that it is the admin port of a BleepStore server.";

    private readonly Argument<string> _remoteUrl = new("ADMIN_URL") { Description = "Admin API URL of the other site" };
    private readonly Option<string?> _accessKey = Text(
        "--remote-access-key",
        "KEY",
        "Root access key of the other site (default: this site's)"
    );
    private readonly Option<string?> _secretFile = Text(
        "--remote-secret-file",
        "FILE",
        "File that holds its secret key (default: this site's)"
    );
    private readonly Option<string?> _tokenFile = Text(
        "--remote-token-file",
        "FILE",
        "File that holds the other site's admin token, to use instead"
    );
    private readonly Option<string?> _region = Text(
        "--remote-region",
        "REGION",
        "Region of the other site (default: this site's)"
    );
    private readonly Option<string?> _caFile = Text(
        "--ca-file",
        "FILE",
        "PEM file with the CA certificates of the other site"
    );
    private readonly Option<string[]> _buckets = new("--bucket")
    {
        Description = "Compare only this bucket's settings (repeatable)",
        HelpName = "NAME",
    };

    public Command Create() =>
        new("site", "Check a second site.")
        {
            cli.CreateConnected(
                "compare",
                "List the differences in users, keys, policies and bucket settings between this site and another. Exit with code 1 if there are any.",
                [_remoteUrl, _buckets, _accessKey, _secretFile, _tokenFile, _region, _caFile],
                cli.AdminUrl,
                CompareAsync
            ),
        };

    private static Option<string?> Text(string name, string helpName, string description) =>
        new(name) { Description = description, HelpName = helpName };

    private static string? ReadFile(ParseResult parsed, Option<string?> option) =>
        parsed.GetValue(option) is not { } path ? null
        : SecretFile.Read(option.Name, path) is var (text, error) && error is null ? text
        : throw new ConfigurationException($"{option.Name}: {error}");

    private static async Task<Dictionary<(string Kind, string Name), SiteItem>> ReadAsync(
        AdminClient client,
        string salt,
        string advice,
        CancellationToken cancellationToken
    )
    {
        var items = new Dictionary<(string Kind, string Name), SiteItem>();
        try
        {
            var call = SiteRoutes.GetSiteInventory.Call().With("salt", salt);
            await foreach (
                var (_, item) in client.StreamAsync(
                    call,
                    item => item.Kind == SiteItem.End,
                    Unfinished,
                    cancellationToken
                )
            )
            {
                if (item is not { Kind: not null, Name: not null, Fields: not null })
                {
                    throw new CommandException(ExitCodes.Failure, WrongServer);
                }

                if (item.Kind != SiteItem.End)
                {
                    items[(item.Kind, item.Name)] = item;
                }
            }

            return items;
        }
        catch (CommandException e)
        {
            var problem = (e.InnerException as HttpRequestException)?.StatusCode switch
            {
                HttpStatusCode.NotFound => WrongServer,
                HttpStatusCode.Forbidden
                    when advice.Length > 0
                        && e.Message.Contains(AdminPipeline.DeniedMessage, StringComparison.Ordinal) => advice,
                _ => e.Message,
            };
            throw new CommandException(
                ExitCodes.Failure,
                $"Failed to read the settings of {client.Server}, so nothing was compared. {problem}"
            );
        }

        static CommandException Unfinished(Exception? cause) =>
            new(
                ExitCodes.Failure,
                cause is JsonException ? WrongServer : "The response ended early. See that server's log.",
                cause
            );
    }

    private static IEnumerable<(bool IsNote, string Text)> Compare(SiteItem? here, SiteItem? there)
    {
        var item = (here ?? there)!;
        var subject = $"{item.Kind} {item.Name}";
        if (here is null || there is null)
        {
            yield return (false, $"{subject}: only on {(there is null ? "this" : "the other")} site");
            yield break;
        }

        foreach (
            var field in here.Fields.Keys.Union(there.Fields.Keys, StringComparer.Ordinal).Order(StringComparer.Ordinal)
        )
        {
            var ours = here.Fields.GetValueOrDefault(field);
            var theirs = there.Fields.GetValueOrDefault(field);
            if (field == SiteItem.StoreField)
            {
                if (ours == theirs)
                {
                    yield return (
                        true,
                        "Both URLs have the same store ID. Unless one site was restored from the other, you compared a site with itself."
                    );
                }
            }
            else if (ours != theirs)
            {
                var isHidden = (ours ?? theirs)!.StartsWith(SiteItem.Fingerprint, StringComparison.Ordinal);
                var text = (ours, theirs) switch
                {
                    _ when !isHidden => $"{ours ?? "none"} on this site, {theirs ?? "none"} on the other",
                    (null, _) => "only on the other site",
                    (_, null) => "only on this site",
                    _ => "not the same",
                };
                yield return (
                    field is SiteItem.RootAccountField or SiteItem.RootKeyField or SiteItem.ReplicationField,
                    $"{subject}: {field}: {text}"
                );
            }
        }
    }

    private async Task<int> CompareAsync(ParseResult parsed, ServerTarget target, CancellationToken cancellationToken)
    {
        using var local = await target.ConnectAsync(cancellationToken);

        // The other site gets this site's root credentials by default, and only the configuration has those.
        var hasCredentials = parsed.GetValue(_tokenFile) is not null || parsed.GetValue(_secretFile) is not null;
        using var remote = Connect(parsed, hasCredentials ? target.Options : target.GetConfiguration());
        var salt = RandomNumberGenerator.GetHexString(32);
        var buckets = parsed.GetValue(_buckets) ?? [];
        var here = await ReadAsync(local, salt, advice: "", cancellationToken);
        var there = await ReadAsync(
            remote,
            salt,
            $"It rejected the credentials. Pass {_accessKey.Name} and {_secretFile.Name}, or {_tokenFile.Name}.",
            cancellationToken
        );
        var keys = here
            .Keys.Union(there.Keys)
            .Where(key => key.Kind != SiteItem.Bucket || buckets.Length == 0 || buckets.Contains(key.Name))
            .ToList();
        if (Array.Find(buckets, name => !keys.Contains((SiteItem.Bucket, name))) is { } unknown)
        {
            throw new ConfigurationException(
                $"{_buckets.Name} = {LogText.Escape(unknown)}: neither site has this bucket."
            );
        }

        var findings = keys.OrderBy(key => key.Kind, StringComparer.Ordinal)
            .ThenBy(key => key.Name, StringComparer.Ordinal)
            .SelectMany(key => Compare(here.GetValueOrDefault(key), there.GetValueOrDefault(key)))
            .ToLookup(finding => finding.IsNote, finding => LogText.EscapeControls(finding.Text));
        var count = findings[false].Count();
        string[] lines =
        [
            .. findings[false],
            .. findings[true].Select(note => $"Note: {note}"),
            string.Create(
                CultureInfo.InvariantCulture,
                $"site compare: {Plural.PlainCount(keys.Count, "item")} compared, {count} {Plural.Noun(count, "difference")}"
            ),
        ];
        await cli.PrintAsync(string.Join('\n', lines));
        return count == 0 ? ExitCodes.Success : ExitCodes.Failure;
    }

    // This site's admin token is never sent to the other site. A signature does not reveal the root secret.
    [System.Diagnostics.CodeAnalysis.SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "The client disposes the handler."
    )]
    private AdminClient Connect(ParseResult parsed, BleepStoreOptions options)
    {
        var url = parsed.GetRequiredValue(_remoteUrl);
        if (
            !Uri.TryCreate(url, UriKind.Absolute, out var uri)
            || uri.Scheme is not ("http" or "https")
            || uri.UserInfo.Length > 0
        )
        {
            throw new ConfigurationException(
                $"{_remoteUrl.Name} must be the URL of the other site's admin API, such as https://b.example.com:9001."
            );
        }

        var remote = options with
        {
            Server = options.Server with
            {
                AdminToken = ReadFile(parsed, _tokenFile),
                Region = parsed.GetValue(_region) ?? options.Server.Region,
            },
            Auth = options.Auth with
            {
                AccessKey = parsed.GetValue(_accessKey) ?? options.Auth.AccessKey,
                SecretKey = ReadFile(parsed, _secretFile) ?? options.Auth.SecretKey,
            },

            // --data describes only this site.
            Effective = [],
        };
        if (remote.Server.AdminToken?.Any(char.IsControl) == true)
        {
            throw new ConfigurationException($"{_tokenFile.Name}: must hold the token on one line.");
        }

        var trusted = ReadFile(parsed, _caFile) is { } pem ? Trust(pem) : null;
        return new AdminClient(
            remote,
            url,
            new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseProxy = false,
                SslOptions = { CertificateChainPolicy = trusted },
            }
        );
    }

    private X509ChainPolicy Trust(string pem)
    {
        try
        {
            return OfflineChainPolicy.Create().TrustOnly(CustomTrust.Parse(pem));
        }
        catch (CryptographicException)
        {
            throw new ConfigurationException($"{_caFile.Name}: must hold PEM certificates.");
        }
    }
}
