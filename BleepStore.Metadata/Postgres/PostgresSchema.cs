using BleepStore.Metadata.Shared;
using Npgsql;

namespace BleepStore.Metadata.Postgres;

/// <summary>
/// Creates the schema and tables if they are missing. PostgreSQL requires the CREATE privilege even for IF NOT EXISTS, so this class first
/// checks what exists.
/// </summary>
internal static class PostgresSchema
{
    // Concurrent CREATE statements fail despite IF NOT EXISTS, which PostgreSQL logs as an error. The lock ends with the batch's transaction.
    private const string TakeTurn = "SELECT pg_advisory_xact_lock(hashtext('bleepstore schema'))";

    private static readonly (string Name, string Columns, string[] Privileges)[] Tables =
    [
        (
            "rows",
            "key bytea PRIMARY KEY, value bytea NOT NULL, companion bytea",
            ["SELECT", "INSERT", "UPDATE", "DELETE"]
        ),
        (
            "head",
            "id int PRIMARY KEY, version bigint NOT NULL, value bytea NOT NULL, token bytea NOT NULL",
            ["SELECT", "INSERT", "UPDATE"]
        ),
    ];

    /// <summary>Prepares the tables, and checks them and the role's privileges. Safe to run from several servers concurrently.</summary>
    /// <exception cref="MetadataFormatException">The tables are missing and <paramref name="isReadOnly"/> is true.</exception>
    public static async ValueTask EnsureAsync(
        NpgsqlConnection connection,
        string schema,
        bool isReadOnly,
        CancellationToken cancellationToken
    )
    {
        if (!isReadOnly && !await IsTrueAsync("SELECT true FROM pg_namespace WHERE nspname = $1::name", schema))
        {
            await CreateAsync(
                $"CREATE SCHEMA IF NOT EXISTS {Quote(schema)}",
                $"Create the schema {Quote(schema)} for the BleepStore role, or grant the role CREATE on the database."
            );
        }

        foreach (var (name, columns, privileges) in Tables)
        {
            var table = $"{Quote(schema)}.{name}";
            if (!await IsTrueAsync("SELECT to_regclass($1) IS NOT NULL", table))
            {
                if (isReadOnly)
                {
                    throw MetadataFormatException.EmptyDatabase("postgres");
                }

                await CreateAsync(
                    $"CREATE TABLE IF NOT EXISTS {table} ({columns})",
                    "Grant the BleepStore role CREATE on the schema."
                );
            }
            else if (
                !await IsTrueAsync("SELECT true FROM pg_index WHERE indrelid = to_regclass($1) AND indisunique", table)
            )
            {
                // A dump creates the primary keys after it has loaded all rows.
                throw new RowStoreException(
                    RowStoreFault.Rejected,
                    $"PostgreSQL: {table} has no primary key, so a restore of the database is still running or has failed. Complete or repeat the restore."
                );
            }
            else if (
                !isReadOnly
                && !await IsTrueAsync(
                    "SELECT "
                        + string.Join(
                            " AND ",
                            privileges.Select(privilege => $"has_table_privilege($1, '{privilege}')")
                        ),
                    table
                )
            )
            {
                throw new RowStoreException(
                    RowStoreFault.Rejected,
                    $"PostgreSQL: permission denied. Grant the BleepStore role {string.Join(", ", privileges)} on {table}."
                );
            }
        }

        async Task<bool> IsTrueAsync(string sql, string parameter)
        {
            await using var command = new NpgsqlCommand(sql, connection)
            {
                Parameters = { new NpgsqlParameter<string> { TypedValue = parameter } },
            };
            return await command.ExecuteScalarAsync(cancellationToken) is true;
        }

        async Task CreateAsync(string sql, string remedy)
        {
            try
            {
                await using var batch = new NpgsqlBatch(connection) { BatchCommands = { new(TakeTurn), new(sql) } };
                await batch.ExecuteNonQueryAsync(cancellationToken);
            }
            catch (PostgresException e)
                when (e.SqlState
                        is PostgresErrorCodes.DuplicateTable
                            or PostgresErrorCodes.DuplicateSchema
                            or PostgresErrorCodes.DuplicateObject
                            or PostgresErrorCodes.UniqueViolation
                )
            {
                // A session that does not take the lock has created it concurrently.
            }
            catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InsufficientPrivilege)
            {
                throw new RowStoreException(RowStoreFault.Rejected, $"PostgreSQL: {e.MessageText}. {remedy}", e);
            }
        }
    }

    public static string Quote(string name) => '"' + name.Replace("\"", "\"\"", StringComparison.Ordinal) + '"';
}
