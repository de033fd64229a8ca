using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The JSON format of integrity checks (scrub and fsck) and their findings, shared by the admin API and <c>--json</c>.</summary>
internal static class CheckJson
{
    // The encoder escapes line breaks in object keys, so each JSON record stays on one line.
    private static readonly JsonSerializerOptions OneLine = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.Default,
        TypeInfoResolver = CheckLineJson.Default,
    };

    public static string Line(Finding finding) => Write(FindingView.Of(finding));

    public static string ProgressLine(CheckRun run)
    {
        var tally = run.GetTotals();
        return Write(
            new ProgressView(
                "progress",
                run.Name,
                run.Activity,
                run.Progress,
                tally.Records,
                run.BytesSoFar,
                tally.Damaged,
                tally.Orphans
            )
        );
    }

    public static string SummaryLine(CheckRun run)
    {
        var tally = run.GetTotals();
        return Write(
            new SummaryView(
                "summary",
                run.Name,
                FormatState(run.State),
                run.Failure,
                run.Limitation,
                tally.Records,
                tally.Blobs,
                tally.BytesRead,
                tally.Damaged,
                tally.Repaired,
                tally.Orphans,
                tally.Skipped
            )
        );
    }

    public static string SnapshotLine(string name, string target) => Write(new SnapshotView("snapshot", name, target));

    /// <summary>
    /// Updates the CLI's local <see cref="CheckRun"/> from the JSON status that the server returned (see <see cref="View"/>), and reports
    /// any new findings.
    /// </summary>
    public static void ApplyRemoteStatus(CheckRun run, JsonElement view, ref int reported)
    {
        foreach (var finding in view.GetProperty("findings").EnumerateArray().Skip(reported))
        {
            run.Report(finding.Deserialize(CheckLineJson.Default.FindingView)!.ToFinding());
            reported++;
        }

        long Number(string name) => view.GetProperty(name).GetInt64();
        var tally = new CheckTotals(
            Number("records"),
            Number("blobs"),
            Number("bytes_read"),
            Number("damaged"),
            Number("repaired"),
            Number("orphans"),
            Number("skipped")
        );
        run.ApplyRemoteStatus(
            view.GetProperty("phase").GetString() ?? "",
            view.GetProperty("share") is { ValueKind: JsonValueKind.Number } share ? share.GetDouble() : null,
            tally
        );
        if (view.GetProperty("state").GetString() is var state and not "running")
        {
            run.AddLimitation(view.TryGetProperty("limitation", out var limitation) ? limitation.GetString() : null);
            run.LacksOnlyTiers = view.TryGetProperty("tier_unavailable", out var tier) && tier.GetBoolean();
            run.IsStorageUnavailable =
                view.TryGetProperty("storage_unavailable", out var outage) && outage.GetBoolean();
            run.Omissions = view.TryGetProperty("omissions", out var omissions) ? omissions.GetInt64() : 0;
            run.End(
                state switch
                {
                    "done" => CheckState.Done,
                    "stopped" => CheckState.Stopped,
                    _ => CheckState.Failed,
                },
                view.GetProperty("ended_at").GetDateTimeOffset(),
                view.GetProperty("failure").GetString()
            );
        }
    }

    /// <summary>Returns a check's state, totals and retained findings.</summary>
    public static CheckView View(CheckRun run)
    {
        var tally = run.GetTotals();
        return new CheckView(
            run.Name,
            FormatState(run.State),
            run.Failure,
            run.Limitation,
            run.LacksOnlyTiers,
            run.IsStorageUnavailable,
            run.StartedAt,
            run.EndedAt,
            run.Activity,
            run.Progress
        )
        {
            Records = tally.Records,
            Blobs = tally.Blobs,
            BytesRead = run.BytesSoFar,
            Damaged = tally.Damaged,
            Repaired = tally.Repaired,
            Orphans = tally.Orphans,
            Skipped = tally.Skipped,
            Findings = [.. run.Findings().Select(FindingView.Of)],
            Omissions = run.Omissions,
        };
    }

    private static string Write<T>(T line) => JsonSerializer.Serialize(line, OneLine.GetTypeInfo<T>());

    private static string FormatState(CheckState state) =>
        state switch
        {
            CheckState.Running => "running",
            CheckState.Done => "done",
            CheckState.Stopped => "stopped",
            _ => "failed",
        };

    /// <summary>The JSON form of a finding.</summary>
    internal sealed record FindingView(
        string Type,
        string Kind,
        bool Damage,
        bool Repaired,
        string? Bucket,
        string? Key,
        string? VersionId,
        string? UploadId,
        int? PartNumber,
        string? Blob,
        string Detail
    )
    {
        public static FindingView Of(Finding finding) =>
            new(
                "finding",
                finding.Kind.ToCode(),
                finding.IsCorruption,
                finding.IsRepaired,
                finding.Location.Bucket,
                finding.Location.Key,
                finding.Location.VersionId,
                finding.Location.UploadId,
                finding.Location.PartNumber == 0 ? null : finding.Location.PartNumber,
                finding.Blob?.ToString(),
                finding.Detail
            );

        public Finding ToFinding() =>
            new(
                Enum.GetValues<FindingKind>().First(kind => kind.ToCode() == Kind),
                new ObjectLocation(Bucket, Key, VersionId, UploadId, PartNumber ?? 0),
                Detail,
                Storage.BlobId.TryParse(Blob, out var blob) ? blob : null,
                Repaired
            )
            {
                IsOutage = !Damage && !Repaired && Kind == FindingKind.BlobUnreadable.ToCode(),
            };
    }

    internal sealed record SnapshotView(string Type, string Name, string Target);

    internal sealed record ProgressView(
        string Type,
        string Check,
        string Phase,
        double? Share,
        long Records,
        long BytesRead,
        long Damaged,
        long Orphans
    );

    internal sealed record SummaryView(
        string Type,
        string Check,
        string State,
        string? Failure,
        string? Limitation,
        long Records,
        long Blobs,
        long BytesRead,
        long Damaged,
        long Repaired,
        long Orphans,
        long Skipped
    );

    internal sealed record CheckView(
        string Check,
        string State,
        string? Failure,
        string? Limitation,
        bool TierUnavailable,
        bool StorageUnavailable,
        DateTimeOffset StartedAt,
        DateTimeOffset? EndedAt,
        string Phase,
        double? Share
    )
    {
        public required long Records { get; init; }

        public required long Blobs { get; init; }

        public required long BytesRead { get; init; }

        public required long Damaged { get; init; }

        public required long Repaired { get; init; }

        public required long Orphans { get; init; }

        public required long Skipped { get; init; }

        public required FindingView[] Findings { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public long Omissions { get; init; }

        public CheckVerdict? Verdict { get; init; }
    }
}

/// <summary>Source-generated JSON metadata for <see cref="CheckJson"/>.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(CheckJson.FindingView))]
[JsonSerializable(typeof(CheckJson.ProgressView))]
[JsonSerializable(typeof(CheckJson.SummaryView))]
[JsonSerializable(typeof(CheckJson.SnapshotView))]
internal sealed partial class CheckLineJson : JsonSerializerContext;
