using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Emulators;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Gcp;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Blobs stored at a provider under their object keys, so that other programs can read them.</summary>
public abstract class KeyNamingTests : ObjectStorageContract
{
    private protected const int MultipartLength = BlobUpload.DefaultPartSize + 200_000;

    private readonly BlobIdSource _ids = new(node: 0, boot: 3);
    private readonly string _prefix = ProviderContract.NewPrefix();
    private IBlobProvider _provider = null!;

    [Theory]
    [InlineData("photos/2026/sun & sea.jpg", 100_000)]
    [InlineData("\u00e9t\u00e9 \u65e5\u672c \U0001f600 +%20?#.txt", 5)]
    [InlineData("large", 20_000_000)]
    public async Task Other_programs_read_a_whole_object_by_its_key(string key, int length)
    {
        var blob = await WriteAsync(key, length);
        (await ReadInPlaceAsync($"docs/{key}")).AsSpan().SequenceEqual(TestBytes.Make(length)).ShouldBeTrue();
        await ShouldReadAsync(blob, length / 2, length - (length / 2), 70_000);
    }

    [Fact]
    public async Task An_overwritten_blob_stays_readable_until_it_is_deleted()
    {
        var first = await WriteAsync("a", 1000);
        var second = await WriteAsync("a", 2000);
        await ShouldReadAsync(first, 0, 1000, 1000);
        (await ReadInPlaceAsync("docs/a")).Length.ShouldBe(2000);

        await Storage.DeleteAsync(second, Token);
        if (ShowsEarlierVersions)
        {
            (await ReadInPlaceAsync("docs/a")).Length.ShouldBe(1000);
        }

        await ShouldReadAsync(first, 0, 1000, 1000);
        await Storage.DeleteAsync(first, Token);
        await Storage.DeleteAsync(first, Token);
        (await _provider.ListVersionsAsync(next: null, Token)).Objects.ShouldNotContain(item =>
            item.Name.Name == "docs/a"
        );
    }

    [Theory]
    [InlineData("a//b")]
    [InlineData("a/../b")]
    [InlineData("folder/")]
    [InlineData("line\nbreak")]
    [InlineData("too-long")]
    public async Task Keys_that_some_providers_reject_are_named_by_id(string key)
    {
        var blob = await WriteAsync(key == "too-long" ? new string('k', 1000) : key, 3000);
        await ShouldReadAsync(blob, 0, 3000, 3000);
        (await ReadInPlaceAsync(blob.Id.ToString())).Length.ShouldBeGreaterThan(3000);
    }

    [Fact]
    public async Task Parts_and_encrypted_bytes_are_named_by_id_and_the_listing_finds_all()
    {
        var part = await WriteAsync("b", 1000, address => address with { IsPart = true });
        var encrypted = await WriteAsync("c", 1000, address => address with { IsEncrypted = true });
        var plain = await WriteAsync("d", 1000);
        var copy = await Storage.CopyAsync(plain, 0, 1000, new BlobAddress("docs", "e", _ids.Next()), Token);
        var partOfPlain = await Storage.CopyAsync(
            plain,
            0,
            1000,
            new BlobAddress("docs", "f", _ids.Next(), IsPart: true),
            Token
        );
        (await ReadInPlaceAsync("docs/e")).AsSpan().SequenceEqual(TestBytes.Make(1000)).ShouldBeTrue();

        var listed = new List<StoredBlob>();
        await foreach (var blob in Storage.ListAsync(Token))
        {
            listed.Add(blob);
        }

        StoredBlob[] written = [part, encrypted, plain, copy, partOfPlain];
        listed.Select(blob => blob.Id).Order().ShouldBe(written.Select(blob => blob.Id).Order());
        foreach (var blob in written)
        {
            await ShouldReadAsync(blob, 0, 1000, 1000);
        }

        // Delete as the sweep does for unreferenced blobs.
        foreach (var blob in listed)
        {
            await Storage.DeleteAsync(blob, Token);
        }

        (await _provider.ListVersionsAsync(next: null, Token)).Objects.ShouldAllBe(item =>
            item.Name.Name == "store.json"
        );
    }

    [Fact]
    public async Task Data_written_by_another_program_is_not_treated_as_store_data()
    {
        var blob = await WriteAsync("changed", 3_000_000);
        await _provider.PutAsync(new NewObject("docs/changed", MustBeNew: false), Part.Of(TestBytes.Make(10)), Token);
        await ShouldReadAsync(blob, 0, 3_000_000, 100_000);

        var other = (await _provider.FindAsync("docs/changed", Token)).Version;
        var swapped = blob with
        {
            Locator = blob.Locator.Replace((await VersionOfAsync(blob.Id)).Version, other, StringComparison.Ordinal),
        };
        await Should.ThrowAsync<BlobCorruptException>(async () =>
            await ShouldReadAsync(swapped, 0, 3_000_000, 100_000)
        );
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(MultipartLength, false)]
    [InlineData(MultipartLength, true)]
    public async Task A_multipart_write_is_unaffected_by_another_write_to_its_key(int otherLength, bool otherFails)
    {
        // The source is read this far only after the first part has been uploaded.
        const int Overlap = (2 * BlobUpload.DefaultPartSize) + 200_000;
        const int Length = Overlap + 200_000;
        Task<StoredBlob>? other = null;
        var source = new TestSource(Length, 100_000)
        {
            BeforeRead = async (position, token) =>
            {
                if (position >= Overlap && other is null)
                {
                    var address = new BlobAddress("docs", "contended", _ids.Next());
                    other = Storage
                        .WriteAsync(
                            address,
                            new MemoryStream(new byte[otherLength]),
                            otherLength + (otherFails ? 1 : 0),
                            token
                        )
                        .AsTask();
                    await Task.WhenAny(other);
                }
            },
        };

        var blob = await Storage.WriteAsync(new BlobAddress("docs", "contended", _ids.Next()), source, Length, Token);

        other!.IsFaulted.ShouldBe(otherFails);
        await ShouldReadAsync(blob, 0, Length, 1 << 20);
        (await _provider.FindAsync("docs/contended", Token)).Blob.ShouldBe(blob.Id);
        (await ListAsync()).Count.ShouldBe(otherFails ? 1 : 2, "no staging object is left behind");
    }

    /// <summary>Whether deleting the latest version makes the previous one current.</summary>
    private protected abstract bool ShowsEarlierVersions { get; }

    private protected abstract ValueTask<IBlobProvider> ConnectAsync(string prefix);

    private protected override async ValueTask<IObjectStorage> CreateAsync()
    {
        _provider = await ConnectAsync(_prefix);
        var storage = await GatewayObjectStorage.OpenAsync(
            await ConnectAsync(_prefix),
            Token,
            new ProviderTimeouts { InFlightGrace = TimeSpan.Zero },
            naming: ObjectNaming.Key
        );
        await storage.ClaimAsync(new string('b', 32), 1, Token);
        return storage;
    }

    private async Task<ObjectName> VersionOfAsync(BlobId id) =>
        (await _provider.ListVersionsAsync(next: null, Token)).Objects.Single(item => item.Object.Blob == id).Name;

    private protected async Task<StoredBlob> WriteAsync(
        string key,
        int length,
        Func<BlobAddress, BlobAddress>? change = null
    )
    {
        var address = new BlobAddress("docs", key, _ids.Next());
        return await Storage.WriteAsync(
            change?.Invoke(address) ?? address,
            new MemoryStream(TestBytes.Make(length)),
            length,
            Token
        );
    }

    private async Task<byte[]> ReadInPlaceAsync(string name)
    {
        using var content = await _provider.GetAsync(name, 0, int.MaxValue, Token);
        using var bytes = new MemoryStream();
        await content.Stream.CopyToAsync(bytes, Token);
        return bytes.ToArray();
    }
}

/// <summary>Key-based naming on an S3 server, which is a separate BleepStore instance.</summary>
[Part(Parts.Slow)]
public sealed class AwsKeyNamingTests(TestServerFixture upstream) : KeyNamingTests, IClassFixture<TestServerFixture>
{
    private protected override bool ShowsEarlierVersions => true;

    [Fact]
    public async Task An_unversioned_bucket_is_rejected()
    {
        var client = upstream.Server.Client;
        await client.PutBucketAsync("plain", Token);
        var refusal = await Should.ThrowAsync<InvalidDataException>(async () =>
            await GatewayObjectStorage.OpenAsync(
                new S3BlobProvider(client, "plain", ""),
                Token,
                naming: ObjectNaming.Key
            )
        );
        refusal.Message.ShouldContain("requires versioning");
    }

    private protected override async ValueTask<IBlobProvider> ConnectAsync(string prefix)
    {
        var client = upstream.Server.CreateClient(upstream.Server.AccessKey, upstream.Server.SecretKey);
        await client.PutBucketAsync("blobs", Token);
        await client.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = "blobs",
                VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled },
            },
            Token
        );
        return new S3BlobProvider(client, "blobs", prefix);
    }
}

/// <summary>In a bucket of Google Cloud Storage.</summary>
[Part(Parts.Slow)]
public sealed class GcpKeyNamingTests(GcsFixture server) : KeyNamingTests, IClassFixture<GcsFixture>
{
    private protected override bool ShowsEarlierVersions => false;

    private protected override ValueTask<IBlobProvider> ConnectAsync(string prefix) =>
        ValueTask.FromResult<IBlobProvider>(
            GcsObjectStorage.Connect(credentialsFile: null, server.Endpoint.ToString(), GcsServer.Bucket, prefix)
        );
}

/// <summary>In a container of Azure Blob Storage, whose account keeps versions.</summary>
[Part(Parts.Slow)]
public sealed class AzureKeyNamingTests : KeyNamingTests
{
    private AzureServer? _server;
    private string _prefix = "";

    private protected override bool ShowsEarlierVersions => false;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_keeps_its_own_version_when_the_key_is_overwritten_immediately(bool isAsynchronous)
    {
        var source = await WriteAsync("source", 1000);
        _server!.CopiesAsynchronously = isAsynchronous;
        _server.AfterCopy = () =>
        {
            _server.AfterCopy = null;
            return WriteAsync("target", 2000);
        };

        var copy = await Storage.CopyAsync(
            source,
            0,
            1000,
            new BlobAddress("docs", "target", new BlobId(0, 4, 1)),
            Token
        );

        await ShouldReadAsync(copy, 0, 1000, 1000);
    }

    [Fact]
    public async Task A_staged_upload_stays_named_by_id_if_the_copy_is_rejected()
    {
        _server!.Leased.Add(_prefix + "docs/leased");
        var blob = await WriteAsync("leased", MultipartLength);

        ObjectLocator.Of(blob).Object.Name.ShouldBe(blob.Id.ToString());
        await ShouldReadAsync(blob, 0, MultipartLength, 1 << 20);
        await Storage.DeleteAsync(blob, Token);
        (await ListAsync()).ShouldBeEmpty();
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _server!.DisposeAsync();
    }

    private protected override async ValueTask<IBlobProvider> ConnectAsync(string prefix)
    {
        _prefix = prefix;
        _server ??= await AzureServer.StartAsync();
        return AzureObjectStorage.Connect(Azurite.ConnectionStringAt(_server.Port), AzureServer.Container, prefix);
    }
}
