using System.CommandLine;
using BleepStore.Benchmarks.CommandLine;
using BleepStore.Benchmarks.Load;

// Workload setup blocks threads on sockets, and the thread pool would otherwise grow too slowly.
ThreadPool.SetMinThreads(32, 4);
var root = new RootCommand("Benchmark S3 servers and compare BleepStore with minimal baseline servers.");
root.Subcommands.Add(new LoadCommand());
root.Subcommands.Add(new BarsCommand());
root.Subcommands.Add(new ScaleCommand());
root.Subcommands.Add(new PeersCommand());
root.Subcommands.Add(new PhotosCommand());
root.Subcommands.Add(new JobsCommand());
root.Subcommands.Add(new IdleCommand());
root.Subcommands.Add(new RebuildCommand());
root.Subcommands.Add(new KeysCommand());
root.Subcommands.Add(new ReplicationCommand());
root.Subcommands.Add(new TieringCommand());
root.Subcommands.Add(new CompressionCommand());
root.Subcommands.Add(new ThrottlingCommand());
root.Subcommands.Add(new TestServerCommand());
root.Subcommands.Add(new MicroCommand());
root.Subcommands.Add(new SpikeCommand());
root.Subcommands.Add(new PostgresCommand());
try
{
    // After Ctrl-C, allow time to stop the child servers and delete their data.
    return await root.Parse(args)
        .InvokeAsync(
            new InvocationConfiguration
            {
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = TimeSpan.FromSeconds(30),
            }
        );
}
catch (LoadException e)
{
    await Console.Error.WriteLineAsync(e.Message);
    return 1;
}
catch (OperationCanceledException)
{
    return 130;
}
