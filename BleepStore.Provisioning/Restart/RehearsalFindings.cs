using System.Collections.Concurrent;

namespace BleepStore.Provisioning.Restart;

/// <summary>Collects what the steps of a <see cref="RestartRehearsal"/> find, other than the exception that ends it.</summary>
/// <param name="diskRisks">The latest result of each check that reads a disk. It outlives the rehearsal.</param>
internal sealed class RehearsalFindings(ConcurrentDictionary<string, string?> diskRisks)
{
    public List<RestartFailure> Failures { get; } = [];

    /// <summary>Describes what cannot be checked.</summary>
    public List<string> Unverified { get; } = [];

    /// <summary>Describes what may not work after a restart that succeeds.</summary>
    public List<string> Risks { get; } = [];

    /// <summary>Adds the risk that a check has found, if any, and keeps the result for <see cref="RepeatDiskRisk"/>.</summary>
    /// <param name="check">Identifies the check and its disk.</param>
    public void RecordDiskRisk(string check, string? risk)
    {
        diskRisks[check] = risk;
        RepeatDiskRisk(check);
    }

    /// <summary>Adds the risk that a check found when it last ran. Leaving out an idle disk must not clear its warning.</summary>
    public void RepeatDiskRisk(string check)
    {
        if (diskRisks.TryGetValue(check, out var risk) && risk is not null)
        {
            Risks.Add(risk);
        }
    }
}
