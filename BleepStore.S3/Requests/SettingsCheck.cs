namespace BleepStore.S3.Requests;

/// <summary>When a permission meets the Denies that test its action's own condition keys, such as a version's encryption.</summary>
internal enum SettingsCheck
{
    /// <summary>The request states its settings, so every Deny applies at once.</summary>
    Immediate,

    /// <summary>The handler supplies the settings with <see cref="S3Request.CompleteDeferred"/>. Until then, the request can commit nothing.</summary>
    Deferred,

    /// <summary>The request stores no settings, so such a Deny does not apply.</summary>
    None,
}
