using Aspire.Hosting.Publishing;

namespace BleepStore.AppHost.Publishing;

/// <summary>A Bicep file in this directory, written to the manifest in the form that azd deploys.</summary>
internal sealed class BicepModule : Resource
{
    private readonly string _path;

    public BicepModule(IDistributedApplicationBuilder builder, string name)
        : base(name)
    {
        _path = Path.Join(builder.AppHostDirectory, "Publishing", name + ".bicep");
        Annotations.Add(new ManifestPublishingCallbackAnnotation(Write));
    }

    /// <summary>The manifest expression for each Bicep parameter.</summary>
    public OrderedDictionary<string, string> Parameters { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns the manifest expression for an output.</summary>
    public string GetOutput(string name) => $"{{{Name}.outputs.{name}}}";

    /// <summary>Passes another module's outputs to the parameters of the same names.</summary>
    public BicepModule WithOutputsOf(BicepModule source, params string[] names)
    {
        foreach (var name in names)
            Parameters.Add(name, source.GetOutput(name));

        return this;
    }

    // azd writes the manifest to TEMP and needs a relative path, but on Windows none leads to another drive.
    private string PlaceNear(string manifest)
    {
        var directory = Path.GetDirectoryName(Path.GetFullPath(manifest))!;
        if (_path.StartsWith(directory + Path.DirectorySeparatorChar, StringComparison.OrdinalIgnoreCase))
            return _path;

        var copy = Path.Join(directory, Name + ".module.bicep");
        File.Copy(_path, copy, overwrite: true);
        return copy;
    }

    private void Write(ManifestPublishingContext context)
    {
        context.Writer.WriteString("type", "azure.bicep.v0");
        context.Writer.WriteString("path", context.GetManifestRelativePath(PlaceNear(context.ManifestPath)));
        context.Writer.WriteStartObject("params");
        foreach (var (name, value) in Parameters)
            context.Writer.WriteString(name, value);

        context.Writer.WriteEndObject();
    }
}
