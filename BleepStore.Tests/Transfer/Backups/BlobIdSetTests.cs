using BleepStore.Storage;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Compares the bitmap with a reference implementation.</summary>
public sealed class BlobIdSetTests
{
    [Fact]
    public void Behaves_like_a_hash_set()
    {
        var random = new Random(20261219);
        var (set, plain) = (new BlobIdSet(), new HashSet<BlobId>());
        for (var i = 0; i < 20_000; i++)
        {
            var id = new BlobId((uint)random.Next(2), (uint)random.Next(3), (ulong)random.Next(10_000));
            if (random.Next(3) == 0)
            {
                set.Remove(id).ShouldBe(plain.Remove(id));
            }
            else
            {
                set.Add(id).ShouldBe(plain.Add(id));
            }
        }

        set.Count.ShouldBe(plain.Count);
        plain.ShouldAllBe(id => set.Contains(id));
        set.Contains(new BlobId(7, 7, 7)).ShouldBeFalse();
    }
}
