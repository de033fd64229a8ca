using System.Text.Json.Nodes;
using Amazon.Runtime;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Firestore;
using BleepStore.Metadata.Firestore.Api;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using Grpc.Net.Client;
using FirestoreClient = BleepStore.Metadata.Firestore.Api.Firestore.FirestoreClient;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>A new DynamoDB table or Firestore collection in a shared emulator, with direct access to its items.</summary>
internal abstract class CloudTable
{
    /// <summary>The environment variables that make a server use this table.</summary>
    public abstract Dictionary<string, string?> Settings { get; }

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected string Name { get; } = SharedEngines.NewName("format");

    public static async Task<CloudTable> CreateAsync(string engine) =>
        engine == "dynamodb"
            ? new Dynamo((await SharedServers.GetDynamoAsync()).Endpoint)
            : new Collection($"127.0.0.1:{(await SharedServers.GetFirestoreAsync()).Port}");

    public abstract Task<IRowStore> OpenRowsAsync();

    /// <summary>Stores the items that <c>make.py</c> saved.</summary>
    public abstract Task LoadAsync(string items);

    /// <summary>Returns the layout id that is stored next to the head.</summary>
    public abstract Task<int> ReadLayoutAsync();

    private sealed class Dynamo(Uri endpoint) : CloudTable
    {
        public override Dictionary<string, string?> Settings =>
            new()
            {
                ["BLEEPSTORE__METADATA__ENGINE"] = "dynamodb",
                ["BLEEPSTORE__METADATA__DYNAMODB__TABLE"] = Name,
                ["BLEEPSTORE__METADATA__DYNAMODB__REGION"] = "us-east-1",
                ["BLEEPSTORE__METADATA__DYNAMODB__ENDPOINT_URL"] = endpoint.ToString(),
                ["AWS_ACCESS_KEY_ID"] = "test",
                ["AWS_SECRET_ACCESS_KEY"] = "test",
                ["AWS_EC2_METADATA_DISABLED"] = "true",
            };

        public override async Task<IRowStore> OpenRowsAsync() =>
            await DynamoRowStore.OpenAsync(
                new DynamoOptions(Name, "us-east-1", endpoint.ToString(), new BasicAWSCredentials("test", "test")),
                Token
            );

        public override async Task LoadAsync(string items)
        {
            await (await OpenRowsAsync()).DisposeAsync();
            foreach (var item in JsonNode.Parse(items)!.AsArray())
                await SendAsync("PutItem", "Item", item!.DeepClone());
        }

        public override async Task<int> ReadLayoutAsync()
        {
            var head = await SendAsync(
                "GetItem",
                "Key",
                JsonNode.Parse("""{"pk": {"B": "AA=="}, "sk": {"B": "AA=="}}""")!
            );
            return int.Parse(
                head["Item"]!["l"]!["N"]!.GetValue<string>(),
                System.Globalization.CultureInfo.InvariantCulture
            );
        }

        private async Task<JsonNode> SendAsync(string operation, string parameter, JsonNode value)
        {
            using var http = new HttpClient();
            http.DefaultRequestHeaders.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
            http.DefaultRequestHeaders.TryAddWithoutValidation(
                "Authorization",
                "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request"
            );
            using var response = await http.PostAsJsonAsync(
                endpoint,
                new JsonObject { ["TableName"] = Name, [parameter] = value },
                Token
            );
            return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Token))!;
        }
    }

    private sealed class Collection(string address) : CloudTable
    {
        private const string Database = "projects/test/databases/(default)";

        public override Dictionary<string, string?> Settings =>
            new()
            {
                ["BLEEPSTORE__METADATA__ENGINE"] = "firestore",
                ["BLEEPSTORE__METADATA__FIRESTORE__PROJECT"] = "test",
                ["BLEEPSTORE__METADATA__FIRESTORE__COLLECTION"] = Name,
                ["FIRESTORE_EMULATOR_HOST"] = address,
            };

        public override Task<IRowStore> OpenRowsAsync() =>
            Task.FromResult<IRowStore>(new FirestoreRowStore(new FirestoreOptions("test", "(default)", Name, address)));

        public override async Task LoadAsync(string items)
        {
            var documents = JsonNode
                .Parse(items.Replace("/format_fixture/", $"/{Name}/", StringComparison.Ordinal))!
                .AsArray();
            var writes = documents.Select(document => new Write
            {
                Update = Document.Parser.ParseJson(document!.ToJsonString()),
            });
            using var channel = GrpcChannel.ForAddress($"http://{address}");
            await new FirestoreClient(channel).CommitAsync(
                new CommitRequest { Database = Database, Writes = { writes } },
                cancellationToken: Token
            );
        }

        public override async Task<int> ReadLayoutAsync()
        {
            using var channel = GrpcChannel.ForAddress($"http://{address}");
            using var call = new FirestoreClient(channel).BatchGetDocuments(
                new BatchGetDocumentsRequest
                {
                    Database = Database,
                    Documents = { $"{Database}/documents/{Name}/head" },
                },
                cancellationToken: Token
            );
            (await call.ResponseStream.MoveNext(Token)).ShouldBeTrue();
            return (int)call.ResponseStream.Current.Found.Fields["l"].IntegerValue;
        }
    }
}
