using BleepStore.Maintenance.Integrity;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>A check is intact only if it has covered everything.</summary>
public sealed class CheckVerdictTests
{
    [Theory]
    [InlineData("nothing", "intact", "no damage found")]
    [InlineData("repairs", "intact", "no damage found, 3 repaired")]
    [InlineData("damage", "damaged", "2 damaged")]
    [InlineData("an offline disk", "incomplete", "incomplete")]
    [InlineData("a skipped counter", "incomplete", "incomplete")]
    [InlineData("a limitation", "incomplete", "incomplete")]
    public void A_finished_check_is_judged_by_what_it_met(string met, string outcome, string summary)
    {
        var run = new CheckRun("fsck", DateTimeOffset.UnixEpoch)
        {
            OfflineDisks = met == "an offline disk" ? ["/d1"] : [],
        };
        var totals = met switch
        {
            "repairs" => default(CheckTotals) with { Repaired = 3 },
            "damage" => default(CheckTotals) with { Damaged = 2 },
            "a skipped counter" => default(CheckTotals) with { Skipped = 1 },
            _ => default,
        };
        run.ApplyRemoteStatus(phase: "", progress: null, totals);
        run.AddLimitation(met == "a limitation" ? "a tier was not read" : null);
        run.End(CheckState.Done, DateTimeOffset.UnixEpoch);

        var verdict = CheckVerdict.OfCheck(run);

        (verdict.Outcome, verdict.Summary).ShouldBe((outcome, summary));
        verdict.Notes.Length.ShouldBe(outcome == CheckVerdict.Incomplete ? 1 : 0);
    }
}
