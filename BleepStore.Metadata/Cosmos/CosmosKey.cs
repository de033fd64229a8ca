using System.Data.Common;
using System.Net;
using Azure;
using BleepStore.Metadata.Shared;
using Microsoft.Azure.Cosmos;

namespace BleepStore.Metadata.Cosmos;

/// <summary>The account key in a connection string that follows its file. The client reads <see cref="Credential"/> for each request.</summary>
internal sealed class CosmosKey
{
    private const string KeyName = "AccountKey";

    private readonly RotatingSecret _connectionString;
    private readonly Func<string> _useCurrentKey;

    private CosmosKey(RotatingSecret connectionString)
    {
        _connectionString = connectionString;
        Endpoint = Find(connectionString.Value, "AccountEndpoint");
        Credential = new AzureKeyCredential(Find(connectionString.Value, KeyName));
        _useCurrentKey = connectionString.Derive(text =>
        {
            Credential.Update(Find(text, KeyName));
            return text;
        });
    }

    public string Endpoint { get; }

    public AzureKeyCredential Credential { get; }

    /// <summary>Returns null if the key cannot change.</summary>
    public static CosmosKey? Of(RotatingSecret? connectionString) =>
        connectionString is { IsFixed: false } && !CosmosConnection.SkipsCertificateCheck(connectionString.Value)
            ? new CosmosKey(connectionString)
            : null;

    /// <summary>Returns the part of a connection string that cannot change while the client exists.</summary>
    /// <exception cref="ArgumentException">The string is incomplete.</exception>
    /// <exception cref="FormatException">The key is not in Base64.</exception>
    public static string DestinationOf(string connectionString)
    {
        _ = Convert.FromBase64String(Find(connectionString, KeyName));

        // The SDK applies that setting only if it gets the whole string, once.
        return CosmosConnection.SkipsCertificateCheck(connectionString)
            ? connectionString
            : Find(connectionString, "AccountEndpoint");
    }

    public static bool IsRejection(Exception e) =>
        e is RowStoreException { IsLoginFailure: true } or CosmosException { StatusCode: HttpStatusCode.Unauthorized };

    /// <summary>Sends a request that is safe to repeat with another key.</summary>
    public ValueTask<T> SendAsync<T>(Func<ValueTask<T>> send) =>
        _connectionString.LogInAsync(
            _ =>
            {
                _useCurrentKey();
                return send();
            },
            IsRejection
        );

    private static string Find(string connectionString, string name) =>
        new DbConnectionStringBuilder { ConnectionString = connectionString }.TryGetValue(name, out var value)
            ? (string)value
            : throw new ArgumentException($"{name} is missing.", nameof(connectionString));
}
