using BleepStore.Api.Maintenance.Background;
using BleepStore.Api.Maintenance.Integrity;
using BleepStore.Api.Rules.Content;
using BleepStore.Metadata;
using BleepStore.Storage.Memory;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Integrity;

/// <summary>Creates the server's integrity checks over stores that a test supplies.</summary>
internal static class IntegrityParts
{
    public static IntegrityChecks Checks(IMetadataStore metadata, TimeProvider time)
    {
        var storage = new MemoryObjectStorage();
        return new IntegrityChecks(
            metadata,
            storage,
            new ObjectReader(metadata, storage),
            new ReaderRegistry(),
            new NodeBoot(Node: 0, Boot: 1),
            new CorruptionCounters(),
            time,
            NullLogger<IntegrityChecks>.Instance);
    }
}
