using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.S3.Requests;

namespace BleepStore.Tests.Metadata;

/// <summary>The behavior of an engine at its row size limit.</summary>
public abstract class OversizedRowContract<TEngine> : StoreTest<TEngine>
    where TEngine : IRowEngine, new()
{
    [Fact]
    public async Task A_row_above_the_limit_fails_only_its_own_request()
    {
        using var engine = new TEngine();
        await using var rows = await engine.OpenRowsAsync();
        var limit = rows.Limits.BytesPerRow;

        var before = Enumerable.Range(0, 5).Select(i => ExecuteAsync(Put($"before-{i}")).AsTask()).ToList();
        var oversized = ConfigureAsync(limit + 30_000);
        var after = ExecuteAsync(Put("after")).AsTask();

        (await Task.WhenAll([.. before, after])).ShouldAllBe(outcome => outcome.IsDone);
        var error = ExceptionErrors.Map(await Should.ThrowAsync<MetadataUnavailableException>(oversized));
        error.Code.ShouldBe("MetadataTooLarge");
        error.Message.ShouldContain($"at most {limit} bytes");
        (await Store.FindBucketAsync(Bucket, Cancellation))!.Configurations.ShouldBeEmpty();
        (await ConfigureAsync(limit - 500)).IsDone.ShouldBeTrue();
    }

    private async Task<WriteOutcome> ConfigureAsync(int length) =>
        await ExecuteAsync(
            new SetBucketConfiguration
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Name = "lifecycle",
                Document = new string('x', length),
            }
        );
}

/// <summary>The row size limit of DynamoDB.</summary>
[Part(Parts.Services)]
public sealed class DynamoOversizedRowTests : OversizedRowContract<DynamoEngine>
{
    [Fact]
    public async Task A_stored_row_above_the_limit_can_be_updated_but_cannot_grow()
    {
        using var engine = new DynamoEngine();
        await using var rows = await ((IRowEngine)engine).OpenRowsAsync();
        var (buffer, key, size) = (
            new RowBuffer(rows, new LaneView(owner: 1, TimeProvider.System)),
            RowKeys.Bucket("large"),
            rows.Limits.BytesPerRow + 5000
        );
        buffer.Stored.Cache(key, new byte[size]);

        buffer.Put(key, new byte[size - 1]);

        Should.Throw<MetadataUnavailableException>(() => buffer.Put(key, new byte[size + 1])).IsTooLarge.ShouldBeTrue();
        buffer.Changes[key].Value!.Value.Length.ShouldBe(size - 1);
    }
}

/// <summary>The row size limit of Cosmos DB.</summary>
[Part(Parts.Services)]
public sealed class CosmosOversizedRowTests : OversizedRowContract<CosmosEngine>;

/// <summary>The row size limit of Firestore.</summary>
[Part(Parts.Services)]
public sealed class FirestoreOversizedRowTests : OversizedRowContract<FirestoreEngine>;

/// <summary>The row size limit of etcd.</summary>
[Part(Parts.Services)]
public sealed class EtcdOversizedRowTests : OversizedRowContract<EtcdEngine>;
