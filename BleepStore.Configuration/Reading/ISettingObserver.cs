namespace BleepStore.Configuration.Reading;

/// <summary>Learns which settings exist from the code that reads them. The configuration's JSON Schema is generated this way (ADR 87).</summary>
internal interface ISettingObserver
{
    void OnValue<T>(string key, SettingType<T> type);

    /// <summary>Reports a section whose keys may be read only if it is present.</summary>
    void OnSection(string key);
}
