using BleepStore.Storage;

namespace BleepStore.Tests.Storage.Local;

/// <summary>Simulates a kill at a crash point and records every crash point reached.</summary>
internal sealed class StopAt(string point) : ICrashPoints
{
    private readonly List<string> _hits = [];

    public List<string> Hits
    {
        get
        {
            lock (_hits)
            {
                return [.. _hits];
            }
        }
    }

    public void Hit(string name)
    {
        lock (_hits)
        {
            _hits.Add(name);
        }

        if (name == point)
        {
            throw new StoppedException(name);
        }
    }
}

/// <summary>A crash point was reached.</summary>
internal sealed class StoppedException(string message) : Exception(message);
