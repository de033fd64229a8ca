using System.Collections.Immutable;
using System.Text;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Ldap;

/// <summary>
/// Finds users and groups on one server. A method returns what the successful searches prove, and throws an <see cref="LdapException"/> if they
/// prove nothing.
/// </summary>
internal sealed class DirectoryReader : IAsyncDisposable
{
    public const int MaxLoginLength = 256;

    private readonly LdapSession _session;
    private readonly DomainControllers _controllers;
    private readonly LdapSettings _settings;
    private readonly TimeProvider _time;
    private readonly EntrySchema _schema;
    private readonly MembershipReader _memberships;

    /// <summary>Takes ownership of the connections.</summary>
    public DirectoryReader(LdapSession session, DomainControllers controllers, LdapSettings settings, TimeProvider time)
    {
        _session = session;
        _controllers = controllers;
        _settings = settings;
        _time = time;
        _schema = new EntrySchema(settings);
        _memberships = new MembershipReader(session, controllers, _schema, settings);
    }

    /// <summary>True to throw on any incomplete answer, because another server may have a complete one.</summary>
    public bool IsStrict { get; init; }

    public static bool IsLogin(string text) =>
        text.Length <= MaxLoginLength
        && !string.IsNullOrWhiteSpace(text)
        && !text.AsSpan().ContainsAny(@"*()\")
        && !LogText.HasControls(text);

    /// <summary>Returns whether the directory accepts a user's password.</summary>
    public Task<bool> VerifyPasswordAsync(DirectoryEntry user, string password, CancellationToken cancellationToken) =>
        _session.VerifyPasswordAsync(user.Dn, password, cancellationToken);

    /// <summary>Returns the only user that the user filter finds for a login name, without its groups.</summary>
    public async Task<DirectoryEntry?> FindUserAsync(string login, CancellationToken cancellationToken) =>
        IsLogin(login)
        && await FindOneAsync(IdentityKind.User, _settings.UserFilter.ForAny([login]), cancellationToken) is { } entry
            ? await ToUserAsync(entry, cancellationToken)
            : null;

    /// <summary>Finds a user with its groups, or a group, by DN or name. It must be below a base DN, and fit the filter of its kind.</summary>
    public async Task<DirectoryEntry?> FindAsync(IdentityKind kind, string subject, CancellationToken cancellationToken)
    {
        if (subject.Contains('=', StringComparison.Ordinal))
        {
            var result = await ReadAsync(kind, subject, LdapFilter.Any, cancellationToken);
            if (
                result.Result
                is not (
                    LdapResult.Success
                    or LdapResult.NoSuchObject
                    or LdapResult.InvalidDnSyntax
                    or LdapResult.Referral
                )
            )
            {
                throw new LdapException(result.Problem!);
            }

            if (result.Entries is not [var entry])
            {
                return null;
            }

            var named = (kind == IdentityKind.User ? _schema.ToUser(entry) : null) ?? _schema.ToGroup(entry);
            var found = await CheckAsync(kind, named, cancellationToken);
            return found.Suspension is Suspensions.Missing or Suspensions.Excluded ? null : found;
        }

        if (kind == IdentityKind.User)
        {
            return await FindUserAsync(subject, cancellationToken) is { } user
                ? await WithGroupsAsync(user, cancellationToken)
                : null;
        }

        return await FindOneAsync(kind, GroupCalled(subject), cancellationToken) is { } group
            ? await ToGroupAsync(group, cancellationToken)
            : null;
    }

    /// <summary>Returns the current state of a known user or group, which may have been moved, renamed or removed.</summary>
    public Task<DirectoryEntry> CheckAsync(
        IdentityKind kind,
        DirectoryLink link,
        CancellationToken cancellationToken
    ) =>
        CheckAsync(
            kind,
            new DirectoryEntry(_schema.IdsOf(link), link.Dn, link.Name) { IsDomainScoped = link.IsDomainScoped },
            cancellationToken
        );

    /// <summary>Adds the groups of a user that is not suspended. A list that the size limit has truncated suspends the user.</summary>
    public async Task<DirectoryEntry> WithGroupsAsync(DirectoryEntry user, CancellationToken cancellationToken)
    {
        if (user.Suspension is not null || _settings.GroupFilter is not { } filter)
        {
            return user;
        }

        var groups = await _memberships.ReadAsync(user, filter, cancellationToken);
        return groups.IsTruncated
            ? user with
            {
                Suspension = Suspensions.TooManyGroups,
            }
            : Note(user with { Groups = groups }, groups.Failures);
    }

    /// <summary>Lists the base DNs that the lookup account cannot read.</summary>
    public async Task<List<UnreadableBase>> CheckBasesAsync(CancellationToken cancellationToken)
    {
        var unreadable = new List<UnreadableBase>();
        foreach (
            var (kind, key) in new[] { (IdentityKind.User, "user_base_dn"), (IdentityKind.Group, "group_base_dn") }
        )
        {
            foreach (var baseDn in BasesOf(kind))
            {
                var search = new LdapSearch(baseDn, LdapFilter.Any, LdapSearch.NoAttributes) { IsBaseOnly = true };
                if (await _session.SearchAsync(search, cancellationToken) is { Problem: { } problem })
                {
                    unreadable.Add(
                        new UnreadableBase(kind, $"The lookup account cannot read a DN in auth.ldap.{key}. {problem}")
                    );
                }
            }
        }

        return unreadable;
    }

    public async ValueTask DisposeAsync()
    {
        await _controllers.DisposeAsync();
        await _session.DisposeAsync();
    }

    private async Task<DirectoryEntry> CheckAsync(
        IdentityKind kind,
        DirectoryEntry known,
        CancellationToken cancellationToken
    )
    {
        if (known.Ids.IsEmpty)
        {
            return known with { Suspension = Suspensions.Missing };
        }

        // Most entries are unchanged. A read by DN needs no index, so no search limit can fail it.
        var byId = EntrySchema.FilterFor(known.Ids);
        var unchanged = LdapFilter.And(
            byId,
            kind == IdentityKind.User ? _settings.UserFilter.ForAny([known.Name]) : GroupCalled(known.Name)
        );
        var isInBase = BasesOf(kind).Any(baseDn => DistinguishedName.IsWithin(known.Dn, baseDn));
        if (isInBase && await ReadAsync(kind, known.Dn, unchanged, cancellationToken) is { Entries: [var same] })
        {
            return await ToAdmittedAsync(kind, same, cancellationToken);
        }

        var atDn = isInBase ? await ReadAsync(kind, known.Dn, byId, cancellationToken) : null;
        var hasLeftDn = atDn is { Entries: [], Result: LdapResult.Success or LdapResult.NoSuchObject };
        var entry = atDn?.Entries.FirstOrDefault()
            ?? await LocateAsync(kind, known, [unchanged, byId], hasLeftDn, cancellationToken);
        if (entry is null)
        {
            return known with { Suspension = Suspensions.Missing };
        }

        var current = kind == IdentityKind.User ? _schema.ToUser(entry) : _schema.ToGroup(entry);
        return current is not null && await FitsFilterAsync(kind, current, cancellationToken)
            ? await ToAdmittedAsync(kind, entry, cancellationToken)
            : (current ?? known) with
            {
                Dn = entry.Dn,
                Suspension = Suspensions.Excluded,
            };
    }

    // An entry that has left its DN counts as missing even if a search fails. It may only have moved, but a suspension can be undone.
    private async Task<LdapEntry?> LocateAsync(
        IdentityKind kind,
        DirectoryEntry known,
        LdapFilter[] filters,
        bool hasLeftDn,
        CancellationToken cancellationToken
    )
    {
        string? problem = null;
        foreach (var filter in filters)
        {
            (var entries, problem) = await SearchBasesAsync(kind, filter, cancellationToken);
            if (entries.Length > 0)
            {
                return entries is [var single]
                    ? single
                    : Array.Find(entries, entry => _schema.IdsOf(entry).Contains(known.Id));
            }
        }

        return problem is null || hasLeftDn ? null : throw new LdapException(problem);
    }

    private async Task<bool> FitsFilterAsync(
        IdentityKind kind,
        DirectoryEntry entry,
        CancellationToken cancellationToken
    )
    {
        var filter =
            kind == IdentityKind.User ? _settings.UserFilter.ForAny([.. entry.Logins, .. entry.Aliases]) : AnyGroup();
        var result = await ReadAsync(kind, entry.Dn, filter, cancellationToken);
        return result.Problem is null ? result.Entries.Count > 0 : throw new LdapException(result.Problem);
    }

    private async Task<DirectoryEntry> ToAdmittedAsync(
        IdentityKind kind,
        LdapEntry entry,
        CancellationToken cancellationToken
    ) =>
        kind == IdentityKind.User
            ? await WithGroupsAsync(await ToUserAsync(entry, cancellationToken), cancellationToken)
            : await ToGroupAsync(entry, cancellationToken);

    private async Task<DirectoryEntry> ToUserAsync(LdapEntry entry, CancellationToken cancellationToken)
    {
        var named = _schema.ToUser(entry)
            ?? throw new LdapException(
                "The lookup account cannot read the attribute that auth.ldap.user_filter compares with %s."
            );
        var user = named with
        {
            Suspension = Suspensions.Of(entry, _time.GetUtcNow()),
            IsFromCatalog = Suspensions.HidesExpiry(entry) || DomainControllers.IsCatalog(_session.Server),
        };
        if (user.Suspension is not null || !Suspensions.HidesExpiry(entry))
        {
            return user;
        }

        var domain = DistinguishedName.DomainOf(user.Dn);
        var search = new LdapSearch(user.Dn, EntrySchema.FilterFor(user.Ids), _schema.UserAttributes)
        {
            IsBaseOnly = true,
        };
        var controllers = await _controllers.ConnectAsync(cancellationToken);
        if (controllers.TryGetValue(domain, out var controller))
        {
            var result = await DomainControllers.SearchAsync(controller, search, cancellationToken);
            if (result is { Entries: [var full] } && !Suspensions.HidesExpiry(full))
            {
                return user with { Suspension = Suspensions.Of(full, _time.GetUtcNow()) };
            }
        }

        var problem =
            $"Cannot read accountExpires in {domain}, so expired accounts keep their access. The global catalog omits that attribute, "
            + $"or the lookup account lacks read access. {_controllers.Remedy}";
        return Note(user with { IsExpiryHidden = true }, [problem]);
    }

    private async Task<DirectoryEntry> ToGroupAsync(LdapEntry entry, CancellationToken cancellationToken)
    {
        var group = _schema.ToGroup(entry);
        if (!group.IsDomainScoped || !DomainControllers.IsCatalog(_session.Server))
        {
            return group;
        }

        var controllers = await _controllers.ConnectAsync(cancellationToken);
        var isHidden = !controllers.ContainsKey(DistinguishedName.DomainOf(group.Dn));
        return isHidden ? Note(group, [Memberships.DescribeHidden(group.Dn, _controllers.Remedy)]) : group;
    }

    private DirectoryEntry Note(DirectoryEntry entry, ImmutableArray<string> problems) =>
        IsStrict && !problems.IsEmpty
            ? throw new LdapException(problems[0])
            : entry with
            {
                Problems = entry.Problems.AddRange(problems),
            };

    private ImmutableArray<string> BasesOf(IdentityKind kind) =>
        kind == IdentityKind.User ? _settings.UserBases : _settings.GroupBases;

    private string[] AttributesOf(IdentityKind kind) =>
        kind == IdentityKind.User ? _schema.UserAttributes : _schema.GroupAttributes;

    private LdapFilter AnyGroup() => _settings.GroupFilter?.ForAnyMember ?? LdapFilter.Any;

    private LdapFilter GroupCalled(string name) =>
        LdapFilter.And(LdapFilter.Equal("cn", Encoding.UTF8.GetBytes(name)), AnyGroup());

    private Task<SearchResult> ReadAsync(
        IdentityKind kind,
        string dn,
        LdapFilter filter,
        CancellationToken cancellationToken
    ) => _session.SearchAsync(new LdapSearch(dn, filter, AttributesOf(kind)) { IsBaseOnly = true }, cancellationToken);

    private async Task<LdapEntry?> FindOneAsync(
        IdentityKind kind,
        LdapFilter filter,
        CancellationToken cancellationToken
    ) =>
        await SearchBasesAsync(kind, filter, cancellationToken) switch
        {
            ([var single], _) => single,
            ([], { } problem) => throw new LdapException(problem),
            _ => null,
        };

    // Returns the distinct entries, and why there may be more.
    private async Task<(LdapEntry[] Entries, string? Problem)> SearchBasesAsync(
        IdentityKind kind,
        LdapFilter filter,
        CancellationToken cancellationToken
    )
    {
        var found = new List<LdapEntry>();
        string? problem = null;
        foreach (var baseDn in BasesOf(kind))
        {
            var result = await _session.SearchAsync(
                new LdapSearch(baseDn, filter, AttributesOf(kind)),
                cancellationToken
            );
            if (result.Result == LdapResult.SizeLimitExceeded)
            {
                // Several entries match, although the server may have returned only one.
                return ([], null);
            }

            if (IsStrict && result.Problem is not null)
            {
                throw new LdapException(result.Problem);
            }

            // Deleting a whole organizational unit removes its entries.
            problem ??= result.IsBaseAbsent ? null : result.Problem;
            found.AddRange(result.Entries);
        }

        return ([.. found.DistinctBy(entry => entry.Dn, StringComparer.Ordinal)], problem);
    }
}

/// <summary>A configured base DN that a server does not have, or does not show.</summary>
internal sealed record UnreadableBase(IdentityKind Kind, string Problem);
