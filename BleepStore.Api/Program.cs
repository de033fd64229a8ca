using BleepStore.Api.Maintenance.Background;
using BleepStore.Api.Server.CommandLine;
using BleepStore.Api.Server.Configuration;

NativeHeap.ApplyLimits();
return await CommandLineApp.RunAsync(args, EnvironmentSettings.GetProcessVariables(), Console.Out, Console.Error);
