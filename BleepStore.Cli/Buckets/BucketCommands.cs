using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Amazon.Runtime;
using Amazon.S3;
using BleepStore.Admin.Routes;
using BleepStore.Aspire.Client;
using BleepStore.Cli.Backups;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Buckets;

/// <summary>Basic <c>bucket</c> commands for use without an S3 client. Requests use the root credentials.</summary>
internal sealed class BucketCommands(CommandBuilder cli)
{
    private const int PageSize = 1000;

    private readonly Option<string?> _url = ServerConnection.CreateUrlOption();
    private readonly BucketKeyOptions _key = new();
    private readonly Option<bool> _versioning = new("--versioning")
    {
        Description = "Turn on versioning, which keeps overwritten and deleted objects",
    };

    public Command Create()
    {
        var name = new Argument<string>("BUCKET") { Description = "Bucket name" };
        return new Command("bucket", "Manage buckets on a running server.")
        {
            Request("list", "List the root account's buckets.", [], async (connection, parsed, token) =>
            {
                var buckets = new List<BucketView>();
                await foreach (
                    var bucket in connection
                        .Client.Paginators.ListBuckets(new() { MaxBuckets = PageSize })
                        .Buckets.WithCancellation(token)
                )
                {
                    buckets.Add(new BucketView(bucket.BucketName, bucket.CreationDate));
                }

                return cli.PrintsToTerminal && CommandConventions.FindFormat(parsed) is null
                    ? await PrintTableAsync(connection, buckets, token)
                    : new BucketPage(buckets);
            }),
            Request(
                "create",
                "Create a bucket, and optionally an access key that is limited to it.",
                [name, _versioning, .. _key.All],
                (connection, parsed, token) => CreateAsync(connection, CheckName(parsed.GetValue(name)!), parsed, token)
            ),
            cli.CreateAdmin("show", "Show a bucket's settings and usage.", [name], async (parsed, client, token) =>
            {
                client.DisableTimeout();
                var call = BucketSettingsRoutes.GetBucketSettings.Call(CheckName(parsed.GetValue(name)!));
                return await cli.PrintAsync(await client.SendAsync(call, token));
            }),
            Request("delete", "Delete an empty bucket.", [name], async (connection, parsed, token) =>
            {
                await connection.Client.DeleteBucketAsync(CheckName(parsed.GetValue(name)!), token);
                return null;
            }),
            new BucketSpaceCommand(cli).Create(),
            new PublicFolderCommands(cli).Create(),
            Reassign(),
            new RewindCommand(cli).Create(),
            new QuotaCommands(cli).Create(),
            new CompressionCommand(cli).Create(),
        };
    }

    // The SDK puts the name into the URL as it is, so "s3://photos" or "photos/a" would address something other than a bucket.
    private static string CheckName(string name) =>
        BucketName.CouldExist(name)
            ? name
            : throw new CommandException(
                ExitCodes.Failure,
                BucketName.ToError(name).Message
                    + (name.StartsWith("s3://", StringComparison.Ordinal) ? " Omit s3://." : "")
            );

    private async Task<object?> CreateAsync(
        Connection connection,
        string bucket,
        ParseResult parsed,
        CancellationToken cancellationToken
    )
    {
        if (_key.Read(parsed, bucket) is not { } key)
        {
            await connection.Client.PutBucketAsync(bucket, cancellationToken);
            await SetVersioningAsync();
            return new BucketView(bucket, Created: null);
        }

        var options = connection.Target.Options;
        using var admin = await connection.Target.ConnectAsync(cancellationToken);
        key = key with
        {
            Endpoint = options.Console.S3Url ?? connection.Server.GetLeftPart(UriPartial.Authority),
            Region = options.Server.Region,
        };
        key = await BucketKeyOptions.CreateAsync(
            admin,
            key,
            async () =>
            {
                await CreateIfMissingAsync(connection, bucket, cancellationToken);
                await SetVersioningAsync();
            },
            cancellationToken
        );
        if (CommandConventions.FindFormat(parsed) is not null)
        {
            return key;
        }

        await cli.PrintAsync(_key.FormatScript(parsed, key));
        foreach (var conflict in BucketKey.ListConflicts(cli.Environment))
        {
            await cli.Errors.WriteLineAsync($"bleepstore: warning: {conflict}", CancellationToken.None);
        }

        return null;

        Task SetVersioningAsync() =>
            parsed.GetValue(_versioning)
                ? EnableVersioningAsync(connection, bucket, cancellationToken)
                : Task.CompletedTask;
    }

    private static async Task EnableVersioningAsync(
        Connection connection,
        string bucket,
        CancellationToken cancellationToken
    ) =>
        await connection.Client.PutBucketVersioningAsync(
            new()
            {
                BucketName = bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            cancellationToken
        );

    /// <summary>Prints the buckets with their sizes. Returns the plain list instead if the admin API is unavailable.</summary>
    private async Task<BucketPage?> PrintTableAsync(
        Connection connection,
        List<BucketView> buckets,
        CancellationToken cancellationToken
    )
    {
        QuotaRoutes.QuotaPage quotas;
        try
        {
            using var admin = await connection.Target.ConnectAsync(cancellationToken);
            quotas = ClientJson.Parse<QuotaRoutes.QuotaPage>(
                await admin.ListAsync(QuotaRoutes.ListQuotas.Call(), cancellationToken)
            );
        }
        catch (Exception e) when (e is CommandException or ConfigurationException)
        {
            return new BucketPage(buckets);
        }

        var rows = buckets.Join(
            quotas.Buckets,
            bucket => bucket.Name,
            quota => quota.Bucket,
            (_, quota) => ToRow(quota)
        );
        await cli.PrintAsync(
            string.Join(
                '\n',
                TextTable.Align([
                    ["NAME", "OBJECTS", "SIZE", "OBJECT QUOTA", "SIZE QUOTA"],
                    .. rows,
                ])
            )
        );
        return null;

        static string[] ToRow(QuotaRoutes.QuotaView quota) =>
            [
                quota.Bucket,
                quota.Usage.Objects.ToString(CultureInfo.InvariantCulture),
                ByteSizes.Describe(quota.Usage.Bytes),
                quota.MaxObjects?.ToString(CultureInfo.InvariantCulture) ?? "-",
                quota.MaxBytes is { } limit ? ByteSizes.Describe(limit) : "-",
            ];
    }

    // CreateBucket would reset the ACL of an existing bucket.
    private static async Task CreateIfMissingAsync(
        Connection connection,
        string bucket,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await connection.Client.GetBucketLocationAsync(bucket, cancellationToken);
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            await connection.Client.PutBucketAsync(bucket, cancellationToken);
        }
    }

    private Command Reassign()
    {
        var from = new Option<string>("--from")
        {
            Description = "ID or number of the account that owns the buckets",
            HelpName = "ID",
            Required = true,
        };
        var to = new Option<string?>("--to")
        {
            Description = "ID or number of the new owner (default: the root account)",
            HelpName = "ID",
        };
        var bucket = new Argument<string?>("BUCKET")
        {
            Description = "Bucket name (default: all of the account's buckets)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "List the buckets without changing them" };
        return cli.CreateAdmin(
            "reassign",
            "Move buckets and their objects to another account.",
            [bucket, from, to, dryRun],
            async (parsed, client, token) =>
            {
                var request = new BucketOwnerRoutes.ReassignRequest(
                    parsed.GetRequiredValue(from),
                    parsed.GetValue(to),
                    parsed.GetValue(bucket),
                    parsed.GetValue(dryRun)
                );
                client.DisableTimeout();
                return await cli.PrintAsync(
                    await client.SendAsync(BucketOwnerRoutes.ReassignBuckets.Call(request), token)
                );
            }
        );
    }

    private Command Request(
        string verb,
        string description,
        Symbol[] arguments,
        Func<Connection, ParseResult, CancellationToken, Task<object?>> send
    ) => cli.CreateConnected(verb, description, arguments, _url, async (parsed, target, cancellationToken) =>
        {
            var server = await target.ResolveS3UrlAsync(cancellationToken);
            using var handler = target.CreateS3Handler();
            using var client = Connect(target.Options, server, handler);
            try
            {
                if (await send(new Connection(client, target, server), parsed, cancellationToken) is { } result)
                {
                    await cli.Output.WriteLineAsync(
                        JsonSerializer.Serialize(result, CommandJson.Output.GetTypeInfo(result.GetType())),
                        CancellationToken.None
                    );
                }

                return ExitCodes.Success;
            }
            catch (AmazonS3Exception e) when (e.StatusCode >= HttpStatusCode.BadRequest)
            {
                throw new CommandException(ExitCodes.Failure, $"Request failed ({(int)e.StatusCode}): {e.Message}", e);
            }
            catch (Exception e) when (e is HttpRequestException or AmazonClientException)
            {
                throw new CommandException(
                    ExitCodes.Failure,
                    $"Cannot connect to {server}: {ServerConnection.Explain(e)}",
                    e
                );
            }
        });

    private static EndpointS3Client Connect(BleepStoreOptions options, Uri server, HttpMessageHandler handler) =>
        new(
            options.Auth.AccessKey,
            options.Auth.SecretKey,
            new EndpointS3Config(server, options.Server.Region)
            {
                MaxErrorRetry = 0,
                HttpClientFactory = new ClientFactory(handler),
            }
        );

    /// <summary>A bucket in command output.</summary>
    internal sealed record BucketView(
        string Name,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTime? Created
    );

    /// <summary>The output of <c>bucket list</c>.</summary>
    internal sealed record BucketPage(IReadOnlyList<BucketView> Buckets);

    /// <summary>
    /// Wraps the S3 client so that no delegate signature mentions an AWS SDK type. Such a signature would load the SDK for every command,
    /// because every run builds the whole command tree.
    /// </summary>
    private sealed class Connection(AmazonS3Client client, ServerTarget target, Uri server)
    {
        public AmazonS3Client Client => client;

        public ServerTarget Target => target;

        public Uri Server => server;
    }

    private sealed class ClientFactory(HttpMessageHandler handler) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(handler, disposeHandler: false);
    }
}
