namespace BleepStore.Configuration.Reading;

/// <summary>Declares when a key, or every key below it, takes effect.</summary>
/// <param name="Key">The key. One <c>*</c> may stand for the index of a list.</param>
/// <param name="FindObstacle">
/// Takes the key with its index. Completes the sentence "has no effect, because …", or returns null if the key takes effect.
/// </param>
internal sealed record SettingScope(string Key, Func<string, string?> FindObstacle)
{
    /// <summary>What to write instead. Only a protective key has a remedy, and its obstacle stops the server.</summary>
    public string? Remedy { get; init; }

    /// <summary>True for a section with an <c>enabled</c> key, which always takes effect.</summary>
    public bool HasSwitch { get; init; }

    /// <summary>Warns about or refuses each key in this scope that is set and has no effect.</summary>
    public void Check(SettingReader settings)
    {
        foreach (var key in ListKeys(settings))
        {
            if (FindObstacle(key) is not { } obstacle)
            {
                continue;
            }

            if (Remedy is null)
            {
                settings.WarnUnused(key, obstacle);
            }
            else
            {
                settings.Refuse(key, $"has no effect, because {obstacle}. {Remedy}, or remove this setting.");
            }
        }
    }

    private IEnumerable<string> ListKeys(SettingReader settings)
    {
        if (Key.Split(".*") is [var list, var field])
        {
            return settings.Entries(list).Select(entry => entry + field);
        }

        return HasSwitch ? settings.OptionsOf(Key) : [Key];
    }
}
