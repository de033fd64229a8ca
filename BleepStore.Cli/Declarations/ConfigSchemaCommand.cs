using System.CommandLine;

namespace BleepStore.Cli.Declarations;

/// <summary>The <c>config schema</c> command. <c>ConfigurationSchemaTests</c> generates the file that it prints.</summary>
internal sealed class ConfigSchemaCommand(CommandBuilder cli)
{
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON (the default)" };

    public Command Create() =>
        cli.Create(
            "schema",
            "Print the JSON Schema with which editors complete and check a configuration file.",
            [_json],
            RunAsync
        );

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using var schema = new StreamReader(
            typeof(ConfigSchemaCommand).Assembly.GetManifestResourceStream("bleepstore.schema.json")!
        );
        return await cli.PrintAsync(await schema.ReadToEndAsync(cancellationToken));
    }
}
