namespace BleepStore.S3.Authentication.Ldap;

/// <summary>The outcome of a search. A search that has failed may still have returned some entries.</summary>
/// <param name="Problem">Null if the entries are complete.</param>
internal sealed record SearchResult(List<LdapEntry> Entries, LdapResult Result, string? Problem)
{
    public bool HasTimedOut { get; init; }

    /// <summary>True if the server says that it does not have the base entry. Some servers also say so if the entry is hidden.</summary>
    public bool IsBaseAbsent => Result == LdapResult.NoSuchObject;
}

/// <summary>Searches one server as the lookup account. It reconnects after a search has broken the connection, so the next one can succeed.</summary>
internal sealed class LdapSession(Uri server, LdapSettings settings) : IAsyncDisposable
{
    private LdapConnection? _connection;

    public Uri Server => server;

    /// <summary>Connects and binds, unless that has been done.</summary>
    /// <exception cref="LdapException">The server is unavailable, or has rejected the lookup account.</exception>
    public async Task<LdapConnection> ConnectAsync(CancellationToken cancellationToken)
    {
        if (_connection is not null)
        {
            return _connection;
        }

        _connection = new LdapConnection(server, settings);
        try
        {
            await _connection.OpenAsync(cancellationToken);
            await BindLookupAccountAsync(_connection, cancellationToken);
            return _connection;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns whether the directory accepts a user's password.</summary>
    public async Task<bool> VerifyPasswordAsync(string dn, string password, CancellationToken cancellationToken)
    {
        var connection = await ConnectAsync(cancellationToken);
        var response = await connection.BindAsync(dn, password, cancellationToken);
        if (response.Result is LdapResult.Busy or LdapResult.Unavailable or LdapResult.Other)
        {
            throw new LdapException($"The server could not verify a password: {response.Description}.");
        }

        await BindLookupAccountAsync(connection, cancellationToken);
        return response.Result == LdapResult.Success;
    }

    /// <summary>Runs a search, and returns its failure instead of throwing it.</summary>
    /// <exception cref="LdapException">The server cannot be reached.</exception>
    public async Task<SearchResult> SearchAsync(LdapSearch search, CancellationToken cancellationToken)
    {
        var connection = await ConnectAsync(cancellationToken);
        try
        {
            var (entries, done) = await connection.SearchAsync(search, cancellationToken);
            var problem =
                done.Result == LdapResult.Success
                    ? null
                    : $"The search of {search.Description} failed with {done.Description}.";
            return new SearchResult(entries, done.Result, problem);
        }
        catch (LdapException e)
        {
            await DisposeAsync();
            return new SearchResult([], LdapResult.Other, $"The search of {search.Description} failed. {e.Message}")
            {
                HasTimedOut = e.IsTimeout,
            };
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_connection is not null)
        {
            await _connection.DisposeAsync();
            _connection = null;
        }
    }

    private async Task BindLookupAccountAsync(LdapConnection connection, CancellationToken cancellationToken)
    {
        string? rejection = null;
        foreach (var password in settings.BindPassword.ListAttempts())
        {
            var response = await connection.BindAsync(settings.BindDn, password, cancellationToken);
            if (response.Result == LdapResult.Success)
            {
                settings.BindPassword.Accept(password);
                return;
            }

            rejection = response.Description;
        }

        throw new LdapException($"The server rejected auth.ldap.bind_dn and bind_password with {rejection}.");
    }
}
