using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Transfer.Remote;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>The last import equals the source, although lifecycle rules run on both sides between the imports.</summary>
public sealed class ExpiryBetweenImportsTests(ImportPair pair) : IClassFixture<ImportPair>
{
    private const int DraftDays = 3;
    private const string Draft = "<Tagging><TagSet><Tag><Key>state</Key><Value>draft</Value></Tag></TagSet></Tagging>";
    private const string Rules = """
        <LifecycleConfiguration>
        <Rule><ID>drafts</ID><Status>Enabled</Status><Filter><Tag><Key>state</Key><Value>draft</Value></Tag></Filter><Expiration><Days>3</Days></Expiration></Rule>
        <Rule><ID>history</ID><Status>Enabled</Status><Filter/><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>
        <NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays></NoncurrentVersionExpiration></Rule>
        </LifecycleConfiguration>
        """;

    private static readonly (string, string) DraftHeader = ("x-amz-tagging", "state=draft");

    private string _bucket = "";

    public static TheoryData<string> Modes => ["", "Enabled", "Suspended"];

    public static MatrixTheoryData<string, int> Histories => new(["", "Enabled", "Suspended"], [1, 2, 3]);

    private ImportPair.Side Source => pair.Source;

    private ImportPair.Side Target => pair.Target;

    private string Key => $"{_bucket}/key";

    [Theory]
    [MemberData(nameof(Modes))]
    public async Task A_version_that_the_source_wrote_before_the_copy_expired_becomes_current(string versioning)
    {
        await ImportDraftAsync(versioning);
        pair.Advance(TimeSpan.FromDays(1));
        await Source.SendAsync("PUT", Key, "new");
        await ExpireTargetAsync(passes: 1);

        await ImportAsync();

        (await Target.SendAsync("GET", Key)).ShouldBe("new");
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("Enabled", 1)]
    [InlineData("Enabled", 3)]
    [InlineData("Suspended", 1)]
    [InlineData("Suspended", 2)]
    public async Task An_expired_copy_returns_only_once_it_is_no_longer_due(string versioning, int passes)
    {
        await ImportDraftAsync(versioning);
        await ExpireTargetAsync(passes);
        (await ImportAsync()).ShouldNotContain("deleted locally");
        (await Target.SendAsync("GET", Key)).ShouldBeNull();
        await Source.SendAsync("DELETE", $"{Key}?tagging");
        await pair.ImportAsync(_bucket, isDryRun: true);
        (await Target.SendAsync("GET", Key)).ShouldBeNull();

        await ImportAsync();

        (await Target.SendAsync("GET", Key)).ShouldBe("old");
        (await pair.ImportAsync(_bucket, verifies: true)).Failed.ShouldBe(0);
    }

    [Fact]
    public async Task An_expired_copy_returns_and_stays_if_the_source_has_dropped_the_rule()
    {
        await ImportDraftAsync("");
        await ExpireTargetAsync(passes: 1);
        await Source.SendAsync("DELETE", $"{_bucket}?lifecycle");

        await ImportAsync();

        await Target.ExpireAsync();
        (await Target.SendAsync("GET", Key)).ShouldBe("old");
    }

    [Theory]
    [MemberData(nameof(Modes))]
    public async Task A_deletion_by_a_client_stays_after_the_rules_have_removed_its_traces(string versioning)
    {
        await ImportDraftAsync(versioning);
        await Source.SendAsync("DELETE", $"{Key}?tagging");
        await Target.SendAsync("DELETE", Key);
        await ExpireTargetAsync(passes: 3);

        (await ImportAsync()).ShouldContain("deleted locally");

        (await Target.SendAsync("GET", Key)).ShouldBeNull();
    }

    [Fact]
    public async Task A_copy_that_has_returned_can_be_deleted_for_good()
    {
        await ImportDraftAsync("");
        await ExpireTargetAsync(passes: 1);
        await Source.SendAsync("DELETE", $"{Key}?tagging");
        await ImportAsync();
        await Target.SendAsync("DELETE", Key);

        (await ImportAsync()).ShouldContain("deleted locally");
    }

    [Fact]
    public async Task A_marker_of_a_client_above_an_expiration_is_not_removed()
    {
        await ImportDraftAsync("Enabled");
        await ExpireTargetAsync(passes: 1);
        await Target.SendAsync("DELETE", Key);
        await Source.SendAsync("DELETE", $"{Key}?tagging");

        await ImportAsync();

        (await Target.SendAsync("GET", Key)).ShouldBeNull();
    }

    [Theory]
    [MemberData(nameof(Modes))]
    public async Task An_expiration_at_the_source_does_not_hide_a_write_here(string versioning)
    {
        await ImportDraftAsync(versioning);
        pair.Advance(TimeSpan.FromDays(1));
        await Target.SendAsync("PUT", Key, "local");
        await Source.SendAsync(
            "PUT",
            $"{_bucket}?versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        );
        pair.Advance(TimeSpan.FromDays(DraftDays + 1));
        await Source.ExpireAsync();
        (await Source.SendAsync("GET", Key)).ShouldBeNull();

        await ImportAsync();

        (await Target.SendAsync("GET", Key)).ShouldBe("local");
    }

    [Fact]
    public async Task A_copy_that_cannot_be_removed_stays_behind_its_delete_marker()
    {
        await CreateAsync("Enabled");
        await Source.SendAsync("PUT", Key, "old");
        await Source.SendAsync("DELETE", Key);
        await ImportAsync();
        var listing = S3Documents.Parse((await Target.SendAsync("GET", $"{_bucket}?versions"))!);
        var tagging = $"{Key}?tagging?versionId={listing.Element("Version")!.Text("VersionId")}";
        await Target.SendAsync("PUT", tagging, Draft);
        await DeleteNewestAsync(Key);
        await DeleteNewestAsync(Key);

        (await pair.ImportAsync(_bucket)).Output.ShouldContain("would become current");

        (await Target.SendAsync("GET", Key)).ShouldBeNull();
        await Target.SendAsync("DELETE", tagging);
        await ImportAsync();
        (await Target.SendAsync("GET", $"{_bucket}?versions")).ShouldNotBeNull().ShouldNotContain("<Key>");
    }

    [Fact]
    public async Task A_removal_that_succeeds_in_a_later_run_undoes_no_deletion_by_a_client()
    {
        await CreateAsync("");
        await Source.SendAsync("PUT", Key, "old");
        await Source.SendAsync("PUT", $"{_bucket}/deleted", "text");
        await ImportAsync();
        await Target.SendAsync("PUT", $"{Key}?tagging", Draft);
        await Source.SendAsync("DELETE", Key);
        (await pair.ImportAsync(_bucket)).Output.ShouldContain("not removed");
        await Target.SendAsync("DELETE", $"{Key}?tagging");
        await Target.SendAsync("DELETE", $"{_bucket}/deleted");

        await ImportAsync();

        (await Target.SendAsync("GET", $"{_bucket}/deleted")).ShouldBeNull();
    }

    [Fact]
    public async Task Deletions_by_clients_stay_after_an_object_has_expired_on_both_sides()
    {
        await CreateAsync("");
        await Source.SendAsync("PUT", Key, "old", DraftHeader);
        await Source.SendAsync("PUT", $"{_bucket}/first", "text");
        await ImportAsync();
        await ExpireTargetAsync(passes: 1);
        await Source.ExpireAsync();
        await Target.SendAsync("DELETE", $"{_bucket}/first");
        await Source.SendAsync("PUT", $"{_bucket}/second", "text");
        await Source.SendAsync("PUT", $"{_bucket}?lifecycle", Rules.Replace("drafts", "new", StringComparison.Ordinal));
        (await pair.ImportAsync(_bucket)).Output.ShouldNotContain("the rules were not applied");
        (await Target.SendAsync("GET", $"{_bucket}/second")).ShouldBe("text");
        await Target.SendAsync("DELETE", $"{_bucket}/second");

        await pair.ImportAsync(_bucket);

        (await Target.SendAsync("GET", $"{_bucket}/first")).ShouldBeNull();
        (await Target.SendAsync("GET", $"{_bucket}/second")).ShouldBeNull();
        (await Target.SendAsync("GET", $"{_bucket}?lifecycle")).ShouldNotBeNull().ShouldContain("<ID>new</ID>");
    }

    [Fact]
    public async Task Old_records_of_expirations_are_discarded()
    {
        await ImportDraftAsync("");
        await ExpireTargetAsync(passes: 1);
        var metadata = Target.Server.Services.GetRequiredService<IMetadataStore>();

        foreach (var (days, isKept) in new[] { (89, true), (2, false) })
        {
            pair.Advance(TimeSpan.FromDays(days));
            await Target.Server.RunJobAsync("removal_log_trimming");
            var records = await metadata.ListPropertiesAsync(
                ImportedExpiries.Root,
                after: null,
                limit: 1,
                TestContext.Current.CancellationToken
            );
            records.Length.ShouldBe(isKept ? 1 : 0);
        }
    }

    [Theory]
    [MemberData(nameof(Histories))]
    public async Task The_last_import_equals_the_source_after_a_random_history(string versioning, int seed)
    {
        await CreateAsync(versioning);
        var random = new Random(seed);
        var tagging = new Random(seed + 100);
        var keys = Enumerable
            .Range(0, 6)
            .Select(number => new KeyModel(FormattableString.Invariant($"{_bucket}/{number}"), isShared: number < 2))
            .ToArray();
        await ImportAsync();
        for (var round = 0; round < 8; round++)
        {
            for (var step = 0; step < 14; step++)
            {
                await ActAsync(random, keys[random.Next(keys.Length)]);
                await RetagHereAsync(tagging, keys[^1]);
            }

            var (output, _) = await pair.ImportAsync(_bucket);
            foreach (var key in keys)
            {
                await CheckAsync(
                    key,
                    output,
                    FormattableString.Invariant($"Seed {seed}, round {round}: {string.Join(", ", key.Steps)}\n{output}")
                );
                key.Steps.Add("import");
            }
        }
    }

    private async Task ActAsync(Random random, KeyModel key)
    {
        pair.Advance(TimeSpan.FromSeconds(2));
        var body = pair.Now.ToString("O", CultureInfo.InvariantCulture);
        string[] actions =
        [
            "put",
            "put draft",
            "put draft",
            "tag",
            "untag",
            "delete",
            "undo",
            "expire",
            "expire here",
            "expire here",
            "put here",
            "delete here",
        ];
        var action = actions[random.Next(actions.Length - (key.IsShared ? 0 : 2))];
        key.Record(action, body);
        if (action.StartsWith("expire", StringComparison.Ordinal))
        {
            pair.Advance(TimeSpan.FromDays(random.Next(1, 4)));
        }

        await (
            action switch
            {
                "put" => Source.SendAsync("PUT", key.Path, body),
                "put draft" => Source.SendAsync("PUT", key.Path, body, DraftHeader),
                "tag" => Source.SendAsync("PUT", $"{key.Path}?tagging", Draft),
                "untag" => Source.SendAsync("DELETE", $"{key.Path}?tagging"),
                "delete" => Source.SendAsync("DELETE", key.Path),
                "undo" => DeleteNewestAsync(key.Path),
                "expire" => Source.ExpireAsync(),
                "expire here" => Target.ExpireAsync(),
                "put here" => Target.SendAsync("PUT", key.Path, body),
                _ => Target.SendAsync("DELETE", key.Path),
            }
        );
    }

    private async Task RetagHereAsync(Random random, KeyModel key)
    {
        switch (random.Next(16))
        {
            case 0:
                key.Steps.Add("tag here");
                await Target.SendAsync("PUT", $"{key.Path}?tagging", Draft);
                break;
            case 1:
                key.Steps.Add("untag here");
                await Target.SendAsync("DELETE", $"{key.Path}?tagging");
                break;
            default:
                break;
        }
    }

    private async Task DeleteNewestAsync(string path)
    {
        var listing = S3Documents.Parse(
            (await Source.SendAsync("GET", $"{_bucket}?versions?prefix={path.Split('/')[1]}"))!
        );
        if (listing.Elements().FirstOrDefault(entry => entry.Text("IsLatest") == "true") is { } newest)
        {
            await Source.SendAsync("DELETE", $"{path}?versionId={newest.Text("VersionId")}");
        }
    }

    private async Task CheckAsync(KeyModel key, string output, string history)
    {
        var here = await Target.SendAsync("GET", key.Path);
        if (key.IsChangedHere)
        {
            (key.LastWriteHere ?? here).ShouldBe(here, history);
            return;
        }

        // A local tag can make the copy due, or keep --delete from removing it. The run must report the latter.
        var isRetagged = key.Steps.Exists(step => step is "tag here" or "untag here");
        if (isRetagged && (here is null || output.Contains(key.Path, StringComparison.Ordinal)))
        {
            return;
        }

        var original = await Source.SendAsync("GET", key.Path);
        if (original is null || here is not null)
        {
            here.ShouldBe(original, history);
            return;
        }

        var written = DateTimeOffset.Parse(original, CultureInfo.InvariantCulture);
        (await Source.SendAsync("GET", $"{key.Path}?tagging"))
            .ShouldNotBeNull()
            .ShouldContain("draft", customMessage: history);
        LifecycleCalendar.Real.DueAt(written, DraftDays).ShouldBeLessThanOrEqualTo(pair.Now, history);
    }

    private async Task CreateAsync(string versioning)
    {
        _bucket = await pair.CreateBucketAsync(versioning);
        await Source.SendAsync("PUT", $"{_bucket}?lifecycle", Rules);
    }

    private async Task ImportDraftAsync(string versioning)
    {
        await CreateAsync(versioning);
        await Source.SendAsync("PUT", Key, "old", DraftHeader);
        await ImportAsync();
    }

    /// <summary>In a bucket with versioning, the first pass adds a marker, the second removes the version, and the third the marker.</summary>
    private async Task ExpireTargetAsync(int passes)
    {
        for (var pass = 0; pass < passes; pass++)
        {
            pair.Advance(TimeSpan.FromDays(DraftDays + 1));
            await Target.ExpireAsync();
        }

        (await Target.SendAsync("GET", Key)).ShouldBeNull();
    }

    private async Task<string> ImportAsync()
    {
        var (output, failed) = await pair.ImportAsync(_bucket);
        failed.ShouldBe(0, output);
        return output;
    }

    /// <summary>What the steps so far imply for one key.</summary>
    /// <param name="isShared">Whether clients also change the key in the target.</param>
    private sealed class KeyModel(string path, bool isShared)
    {
        public string Path => path;

        public bool IsShared => isShared;

        public List<string> Steps { get; } = [path];

        public bool IsChangedHere { get; private set; }

        /// <summary>The content that a client wrote in the target, if nobody has written the key since.</summary>
        public string? LastWriteHere { get; private set; }

        public void Record(string action, string body)
        {
            Steps.Add(action);
            IsChangedHere |= action is "put here" or "delete here";
            LastWriteHere = action switch
            {
                "put here" => body,
                "put" or "put draft" or "delete here" => null,
                _ => LastWriteHere,
            };
        }
    }
}
