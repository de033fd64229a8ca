namespace BleepStore.Benchmarks.Load;

/// <summary>Signals all connections to start recording or to stop.</summary>
internal sealed class LoadPhase
{
    private volatile bool _isRecording;
    private volatile bool _isOver;

    public bool IsRecording => _isRecording;

    public bool IsOver => _isOver;

    public void StartRecording() => _isRecording = true;

    public void End()
    {
        _isRecording = false;
        _isOver = true;
    }
}
