using System.CommandLine;
using System.Security.Cryptography;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Buckets;

/// <summary>The options of <c>bucket create</c> that also create a user and an access key for the bucket.</summary>
internal sealed class BucketKeyOptions
{
    private const int MaxStemLength = 48;

    private static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(36_500);

    private readonly Option<string?> _access = new("--key")
    {
        Description =
            "Also create a user and an access key that can only read, or also write or own, this bucket. The bucket may already exist",
        HelpName = "read|write|owner",
    };
    private readonly Option<string?> _prefix = new("--prefix")
    {
        Description = "Limit the key to this folder, such as uploads/",
        HelpName = "PREFIX",
    };
    private readonly Option<string?> _expires = new("--expires")
    {
        Description = "End the key's access after this time, such as 90d",
        HelpName = "DURATION",
    };
    private readonly Option<string?> _user = new("--user")
    {
        Description = "Name of the new user (default: derived from the bucket)",
        HelpName = "USER",
    };
    private readonly Option<string?> _shell = new("--shell")
    {
        Description = "Shell for which to print the key's environment variables (default: sh)",
        HelpName = "sh|powershell",
    };

    public IEnumerable<Option> All => [_access, _prefix, _expires, _user, _shell];

    /// <summary>Returns the requested key without its credentials, or null if none is requested.</summary>
    /// <exception cref="ConfigurationException">An option is invalid.</exception>
    public BucketKey? Read(ParseResult parsed, string bucket)
    {
        if (parsed.GetValue(_access) is not { } access)
        {
            return All.FirstOrDefault(option => parsed.GetResult(option) is not null) is { } misplaced
                ? throw new ConfigurationException($"{misplaced.Name} requires --key.")
                : null;
        }

        var prefix = parsed.GetValue(_prefix);
        var lifetime = TimeSpan.Zero;
        var error = FindError();
        if (error is not null)
        {
            throw new ConfigurationException(error);
        }

        // Without the slash, a key for "ann" would also reach "anna/".
        var folder = prefix is null or [.., '/'] ? prefix ?? "" : prefix + "/";
        var stem = bucket[..Math.Min(bucket.Length, MaxStemLength)];
        return new BucketKey(
            bucket,
            access,
            folder,
            lifetime > TimeSpan.Zero ? TimeProvider.System.GetUtcNow() + lifetime : null
        )
        {
            User = parsed.GetValue(_user)
                ?? $"{stem}-{access}-{RandomNumberGenerator.GetHexString(6, lowercase: true)}",
        };

        string? FindError()
        {
            if (access is not ("read" or "write" or "owner"))
            {
                return "--key must be read, write or owner.";
            }

            if (access == "owner" && prefix is not null)
            {
                return "--key owner cannot be used with --prefix, because lifecycle rules apply to the whole bucket.";
            }

            if (prefix is "" or ['/', ..] || LogText.HasControls(prefix))
            {
                return "--prefix must be a folder such as uploads/, without a leading slash.";
            }

            if (
                parsed.GetValue(_expires) is { } text
                && !(Durations.TryParse(text, out lifetime) && lifetime > TimeSpan.Zero && lifetime <= MaxLifetime)
            )
            {
                return "--expires must be a duration such as 12h or 90d.";
            }

            if (parsed.GetValue(_shell) is not (null or "sh" or "powershell"))
            {
                return "--shell must be sh or powershell.";
            }

            if (parsed.GetValue(_shell) is not null && CommandConventions.FindFormat(parsed) is not null)
            {
                return "--shell cannot be used with --json or --table.";
            }

            return null;
        }
    }

    /// <summary>Returns the key as a script for the requested shell.</summary>
    public string FormatScript(ParseResult parsed, BucketKey key) =>
        parsed.GetValue(_shell) == "powershell" ? key.ToPowerShell() : key.ToScript();

    /// <summary>Creates the user, runs <paramref name="createBucket"/>, and creates the key. Removes the user if a later step fails.</summary>
    public static async Task<BucketKey> CreateAsync(
        AdminClient client,
        BucketKey key,
        Func<Task> createBucket,
        CancellationToken cancellationToken
    )
    {
        var users = IdentityDefinitions.Users;
        await client.SendAsync(users.Create.Call(new(key.User)), cancellationToken);
        try
        {
            await client.SendAsync(
                users.PutPolicy.Call(key.User, new(key.CreatePolicy())).With("name", $"bucket-{key.Access}"),
                cancellationToken
            );
            await createBucket();
            var (created, _) = await client.CallAsync(IdentityRoutes.CreateUserKey.Call(key.User), cancellationToken);
            return key with { AccessKey = created.AccessKey, SecretKey = created.SecretKey };
        }
        catch (Exception)
        {
            await (
                (Task)client.SendAsync(users.Delete.Call(key.User).With("force", value: true), CancellationToken.None)
            ).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }
}
