using System.Collections.Concurrent;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Warns, in the response and in the log, about a request whose change a restart would undo. It watches the request's metadata commands, so it
/// covers every API.
/// </summary>
internal sealed partial class RestartWarnings(
    ServerDeclarations declarations,
    RestartPreview preview,
    TimeProvider time,
    ILogger<RestartWarnings> logger
)
{
    public const string Header = "x-bleepstore-warning";

    private const int MaxSubjects = 10_000;
    private const int MaxDescribed = 3;
    private const int MaxLength = 2048;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly AsyncLocal<Watched?> Current = new();

    /// <summary>Notes what a command of the current request changes. Does nothing if the request is not watched.</summary>
    public static void Observe(object command)
    {
        if (
            Current.Value is { } watched
            && SubjectOf(command, watched.RootId) is { } subject
            && watched.Subjects.Count < MaxSubjects
        )
        {
            watched.Subjects.TryAdd(subject, true);
        }
    }

    /// <summary>Watches the rest of the calling async method, unless the request only reads or addresses an object.</summary>
    public void Watch(HttpContext context, bool isAdmin)
    {
        var path = context.Request.Path.Value.AsSpan();
        if (
            context.Request.Method is "GET" or "HEAD" or "OPTIONS"
            || (!isAdmin && path.Trim('/').Contains('/') && !path.StartsWith("/minio/admin/", StringComparison.Ordinal))
        )
        {
            return;
        }

        var watched = new Watched(declarations.RootId);
        Current.Value = watched;
        context.Response.OnStarting(() => WarnAsync(context.Response, watched));
    }

    private static string? SubjectOf(object command, string rootId) =>
        command switch
        {
            CreateBucket change => Subjects.Bucket(change.Bucket.Name),
            DeleteBucket change => Subjects.Bucket(change.Bucket),
            ApplyBucketSettings change => Subjects.Bucket(change.Bucket),
            ReassignBucket change => Subjects.Bucket(change.Bucket),
            SetBucketConfiguration change => Subjects.Bucket(change.Bucket),
            SetBucketReplication change => Subjects.Bucket(change.Bucket),
            SetBucketVersioning change => Subjects.Bucket(change.Bucket),
            SetImportedSettings change => Subjects.Bucket(change.Expected.Name),
            SetObjectLockConfiguration change => Subjects.Bucket(change.Bucket),
            CreateIdentity { Identity: var identity } => Subjects.Identity(
                rootId,
                identity.AccountId,
                identity.Kind,
                identity.Name
            ),
            ChangeIdentity change => Subjects.Identity(rootId, change.AccountId, change.Kind, change.Name),
            DeleteIdentity change => Subjects.Identity(rootId, change.AccountId, change.Kind, change.Name),
            RenameIdentity change => Subjects.Identity(rootId, change.AccountId, change.Kind, change.Name),
            ReviseIdentity change => Subjects.Identity(rootId, change.AccountId, change.Kind, change.Name),
            CreatePolicyVersion change => Subjects.Identity(rootId, change.AccountId, IdentityKind.Policy, change.Name),
            PutAccount change => Subjects.Account(change.Account.Id),
            CreateAccessKey change => Subjects.Key(change.Credential.AccessKey),
            DeleteCredential change => Subjects.Key(change.AccessKey),
            PutCredential change => Subjects.Key(change.Credential.AccessKey),
            ReplaceAccessKey change => Subjects.Key(change.Before.AccessKey),
            _ => null,
        };

    private async Task WarnAsync(HttpResponse response, Watched watched)
    {
        if (watched.Subjects.IsEmpty)
        {
            return;
        }

        preview.Invalidate();
        if (response.StatusCode < StatusCodes.Status400BadRequest && await FindWarningAsync(watched) is { } warning)
        {
            var text = LogText.Escape(warning, MaxLength);
            response.Headers[Header] = string.Concat(
                text.Select(character => char.IsAscii(character) ? character : '?')
            );
            Log.WouldBeUndone(logger, text);
        }
    }

    private async Task<string?> FindWarningAsync(Watched watched)
    {
        var sources = declarations.Refresh().Sources;
        if (watched.Subjects.Keys.FirstOrDefault(sources.ContainsKey) is not { } declared)
        {
            return null;
        }

        var unknown =
            $"A restart may undo this change, because the {declared} is declared in {sources[declared]}. Check with 'bleepstore status'.";
        try
        {
            using var limit = new CancellationTokenSource(Timeout, time);
            var effects = await preview.GetAsync(mayBeCached: true, limit.Token);
            if (!effects.IsKnown)
            {
                return unknown;
            }

            var undone = effects
                .Changes.Where(change => watched.Subjects.ContainsKey(Subjects.EntryOf(change.Subject)))
                .ToList();
            var more =
                undone.Count > MaxDescribed ? $" 'bleepstore status' lists {undone.Count - MaxDescribed} more." : "";
            return undone.Count == 0
                ? null
                : $"{string.Join(' ', undone.Take(MaxDescribed).Select(declarations.Describe))}{more} To keep your change, make it in the configuration too.";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The change is committed, so the response must not fail.
            return unknown;
        }
    }

    private sealed record Watched(string RootId)
    {
        public ConcurrentDictionary<string, bool> Subjects { get; } =
            new(concurrencyLevel: 1, capacity: 1, StringComparer.OrdinalIgnoreCase);
    }

    private static partial class Log
    {
        [LoggerMessage(7584, LogLevel.Warning, "A request changed a declared setting. {Warning}")]
        public static partial void WouldBeUndone(ILogger logger, string warning);
    }
}
