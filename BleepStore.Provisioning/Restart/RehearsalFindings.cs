namespace BleepStore.Provisioning.Restart;

/// <summary>Collects what the steps of a <see cref="RestartRehearsal"/> find, other than the exception that ends it.</summary>
internal sealed class RehearsalFindings
{
    public List<RestartFailure> Failures { get; } = [];

    /// <summary>Describes what cannot be checked.</summary>
    public List<string> Unverified { get; } = [];

    /// <summary>Describes what may not work after a restart that succeeds.</summary>
    public List<string> Risks { get; } = [];
}
