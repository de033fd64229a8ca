using System.Globalization;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>
/// Tests the history checker. A history is written as <c>START-END REQUEST; ...</c>, without an end if the outcome is unknown. A write's number
/// is also its version ID, and <c>m</c> marks a delete marker.
/// </summary>
public sealed class LinearizabilityTests
{
    [Theory]
    [InlineData("0-1 put 1; 2-3 get 1; 4-5 put 2; 6-7 get 2")]
    [InlineData("0-5 put 1; 0-5 put 2; 6-7 get 1; 8-9 get 1")]
    [InlineData("0-1 put 1; 2-9 get 1; 3-4 put 2; 5-6 get 2")]
    [InlineData("0-1 put 1; 1-2 get")]
    [InlineData("0- put 1; 1-2 get; 3-4 get 1; 5-6 get 1")]
    [InlineData("0- put 1; 1-2 put 2; 3-4 get 2; 5-6 get 1; 7-8 get 1")]
    [InlineData("0-1 put 1; 2-3 list 1; 4-9 delete 2; 5-6 list 1; 7-8 list")]
    [InlineData("0-1 put 1; 2- delete 2; 3-4 list 1; 5-6 list")]
    [InlineData("0-3 put 1 if 0; 0-3 rejected 0; 4-7 put 2 if 1; 4-7 rejected 1; 8-9 get 2")]
    [InlineData("0-1 put 1 if 0; 2-3 delete 2 if 1; 4-5 put 3 if 0")]
    [InlineData("0-1 put 1; 2- put 2 if 1; 3-4 rejected 1")]
    [InlineData("0-1 put 1; 2- put 2 if 1; 3-4 put 3 if 1; 5-6 get 3")]
    public void Accepts_a_possible_history_in_both_kinds_of_bucket(string history)
    {
        Check(history, isVersioned: false).ShouldBeNull();
        Check(history, isVersioned: true).ShouldBeNull();
    }

    [Theory]
    [InlineData("a stale read", "0-1 put 1; 2-3 put 2; 4-5 get 1")]
    [InlineData("a read that goes back", "0-9 put 1; 1-2 get 1; 3-4 get")]
    [InlineData("two last writes", "0-5 put 1; 0-5 put 2; 6-7 get 1; 6-7 get 2")]
    [InlineData("a read before its write", "0-1 get 1; 2-3 put 1")]
    [InlineData("foreign content", "0-1 put 1; 2-3 get -1")]
    [InlineData("a write applied twice", "0- put 1; 3-4 get 1; 5-6 put 2; 7-8 get 1")]
    [InlineData("an unknown write that is undone", "0- put 1; 1-2 list 1; 3-4 get")]
    [InlineData("a listing without an acknowledged key", "0-1 put 1; 2-3 list")]
    [InlineData("a listing with a deleted key", "0-1 put 1; 2-3 delete 2; 4-5 list 1")]
    [InlineData("a listing with an old ETag", "0-1 put 1; 2-3 put 2; 4-5 list 1")]
    [InlineData("a listing behind a read", "0-9 put 1; 1-2 get 1; 3-4 list")]
    [InlineData("two winners of If-None-Match", "0-3 put 1 if 0; 0-3 put 2 if 0")]
    [InlineData("two winners of If-Match", "0-1 put 1; 2-5 put 2 if 1; 2-5 put 3 if 1")]
    [InlineData("a put and a delete that both win", "0-1 put 1; 2-5 put 2 if 1; 2-5 delete 3 if 1")]
    [InlineData("an unknown second winner", "0-1 put 1; 2- put 2 if 1; 3-4 put 3 if 1; 5-6 get 2")]
    [InlineData("a match with a replaced object", "0-1 put 1; 2-3 put 2; 4-5 put 3 if 1")]
    [InlineData("a rejection of a true condition", "0-1 put 1; 2-3 rejected 1")]
    [InlineData("a race without a winner", "0-3 rejected 0; 0-3 rejected 0")]
    public void Rejects_an_impossible_history_in_both_kinds_of_bucket(string fault, string history)
    {
        Check(history, isVersioned: false).ShouldNotBeNull(fault);
        Check(history, isVersioned: true).ShouldNotBeNull(fault);
    }

    [Theory]
    [InlineData("0-1 put 1; 2-3 delete 2; 4-5 put 3; 6-7 versions 3 m2 1; 8-9 version 1 1; 8-9 version 2 0")]
    [InlineData("0-3 put 1; 0-3 put 2; 4-5 versions 1 2; 6-7 get 1")]
    [InlineData("0-1 put 1; 2-3 delete 2; 4-5 remove 2; 6-7 get 1; 8-9 version 2")]
    [InlineData("0- put 1; 1-2 put 2; 3-4 versions 2; 5-6 versions 1 2")]
    [InlineData("0-1 put 1; 2- delete 2; 3-4 versions 1; 5-6 versions m2 1")]
    [InlineData("0-1 put 1; 2- remove 1; 3-4 versions 1; 5-6 versions")]
    public void Accepts_a_possible_history_of_versions(string history) =>
        Check(history, isVersioned: true).ShouldBeNull();

    [Theory]
    [InlineData("a lost version", "0-1 put 1; 2-3 put 2; 4-5 versions 2")]
    [InlineData("a lost concurrent version", "0-3 put 1; 0-3 put 2; 4-5 versions 2")]
    [InlineData("a lost marker", "0-1 put 1; 2-3 delete 2; 4-5 put 3; 6-7 versions 3 1")]
    [InlineData("a marker with another ID", "0-1 delete 1; 2-3 versions m7")]
    [InlineData("reordered versions", "0-1 put 1; 2-3 put 2; 4-5 versions 1 2")]
    [InlineData("an order that changes", "0-3 put 1; 0-3 put 2; 4-5 versions 1 2; 6-7 versions 2 1")]
    [InlineData("an order that a read contradicts", "0-3 put 1; 0-3 put 2; 4-5 versions 1 2; 6-7 get 2")]
    [InlineData("a duplicated version", "0- put 1; 2-3 versions 1 1")]
    [InlineData("an unknown write inserted in the past", "0- put 1; 1-2 put 2; 3-4 versions 2; 5-6 versions 2 1")]
    [InlineData("a removed version in a listing", "0-1 put 1; 2-3 remove 1; 4-5 versions 1")]
    [InlineData("a removed version in a read", "0-1 put 1; 2-3 remove 1; 4-5 version 1 1")]
    [InlineData("a version that returns", "0-1 put 1; 2- remove 1; 3-4 versions; 5-6 versions 1")]
    [InlineData("an unreadable version", "0-1 put 1; 2-3 put 2; 4-5 version 1")]
    [InlineData("a version with other content", "0-1 put 1; 2-3 put 2; 4-5 version 1 2")]
    [InlineData("an undelete without effect", "0-1 put 1; 2-3 delete 2; 4-5 remove 2; 6-7 list")]
    [InlineData("a version from a rejected write", "0-1 put 1; 2-3 rejected 0; 4-5 versions 2 1")]
    public void Rejects_an_impossible_history_of_versions(string fault, string history) =>
        Check(history, isVersioned: true).ShouldNotBeNull(fault);

    [Theory]
    [InlineData("a b", true)]
    [InlineData("b a", false)]
    [InlineData("a a b", false)]
    [InlineData("a b z", false)]
    [InlineData("a B", false)]
    public void A_listing_must_be_sorted_and_mark_the_latest_versions(string keys, bool isValid)
    {
        foreach (var hasVersions in new[] { false, true })
        {
            var group = new KeyGroup("bucket", prefix: "", isVersioned: true);
            var version = new KeyVersion(1, IsMarker: false, "1");
            group.Add(0, new KeyRequest.Write(version, Expected: null) { End = 1 });
            group.Add(1, new KeyRequest.Write(version, Expected: null) { End = 1 });
            var entries = keys.Split(' ')
                .Select(key => new ListedEntry(key.ToLowerInvariant(), version, IsLatest: char.IsLower(key[0])));

            group.AddListing([.. entries], hasVersions, node: 0, start: 2, end: 3);

            (group.FindViolation() is null).ShouldBe(isValid);
        }
    }

    [Fact]
    public void A_violation_names_the_request_that_no_order_explains() =>
        Check("0-1 put 1; 2-3 put 2; 4-5 get 1; 6-7 get 2", isVersioned: false)
            .ShouldNotBeNull()
            .ShouldStartWith("bucket/a: No order of the requests explains 4-5 node 0: read value 1");

    [Fact]
    public void A_key_accepts_only_a_few_writes_with_unknown_outcomes()
    {
        var group = new KeyGroup("bucket", prefix: "", isVersioned: true);
        Enumerable.Range(0, 10).Count(_ => group.TryBeginWrite(0)).ShouldBe(KeyGroup.MaxUnsettledWrites);

        group.SettleWrite(0);

        group.TryBeginWrite(0).ShouldBeTrue();
    }

    [Fact]
    public void Simulated_histories_pass_until_they_lose_a_version()
    {
        for (var seed = 1; seed <= 30; seed++)
        {
            Linearizability
                .FindViolation(Simulate(new Random(seed), losesVersion: false), keepsVersions: true)
                .ShouldBeNull($"Seed {seed}");
            Linearizability
                .FindViolation(Simulate(new Random(seed), losesVersion: true), keepsVersions: true)
                .ShouldNotBeNull($"Seed {seed}");
        }
    }

    /// <summary>Simulates overlapping atomic requests. Three writes get no response, and only some of those take effect.</summary>
    private static List<KeyRequest> Simulate(Random random, bool losesVersion)
    {
        var history = new List<KeyRequest>();
        var versions = new List<KeyVersion>();
        for (var number = 1; number <= 60; number++)
        {
            var start = (10 * number) - random.Next(30);
            var end = (10 * number) + random.Next(30);
            var version = new KeyVersion(number, IsMarker: random.Next(4) == 0, $"{number}");
            if (number % 20 == 10)
            {
                history.Add(new KeyRequest.Write(version with { Id = null }, Expected: null) { Start = start });
                versions.InsertRange(0, Enumerable.Repeat(version, random.Next(2)));
            }
            else if (number % 3 == 1)
            {
                history.Add(new KeyRequest.Write(version, Expected: null) { Start = start, End = end });
                versions.Insert(0, version);
            }
            else
            {
                history.Add(new KeyRequest.VersionListing([.. versions]) { Start = start, End = end });
            }

            versions.RemoveAll(kept => losesVersion && number == 55 && kept.Number == 4);
        }

        return history;
    }

    private static string? Check(string history, bool isVersioned)
    {
        var group = new KeyGroup("bucket", prefix: "", isVersioned);
        foreach (var words in history.Split("; ").Select(request => request.Split(' ')))
        {
            var times = words[0].Split('-');
            var start = Number(times[0]);
            var end = times[1].Length == 0 ? KeyRequest.Never : Number(times[1]);
            if (words[1] is "list" or "versions")
            {
                var entries = words[2..]
                    .Select((word, index) => new ListedEntry("a", Version(word), IsLatest: index == 0));
                group.AddListing([.. entries], hasVersions: words[1] == "versions", node: 0, start, end);
            }
            else
            {
                group.Add(0, Parse(words[1..], isAnswered: end != KeyRequest.Never) with { Start = start, End = end });
            }
        }

        return group.FindViolation();
    }

    private static KeyRequest Parse(string[] words, bool isAnswered) =>
        words switch
        {
            ["put" or "delete", var number, .. var condition] => new KeyRequest.Write(
                new KeyVersion(Number(number), IsMarker: words[0] == "delete", isAnswered ? number : null),
                condition is ["if", var expected] ? Number(expected) : null
            ),
            ["rejected", var expected] => new KeyRequest.Rejection(Number(expected)),
            ["remove", var id] => new KeyRequest.Removal(id),
            ["get"] => new KeyRequest.Read(Seen: null),
            ["get", var value] => new KeyRequest.Read(Version(value)),
            ["version", var id] => new KeyRequest.VersionRead(id, Value: null),
            ["version", var id, var value] => new KeyRequest.VersionRead(id, Number(value)),
            _ => throw new FormatException(string.Join(' ', words)),
        };

    private static KeyVersion Version(string word) =>
        new(Number(word.TrimStart('m')), IsMarker: word[0] == 'm', word.TrimStart('m'));

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
