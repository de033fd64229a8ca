using BleepStore.Api.Wire.Protocol;

namespace BleepStore.Api.Operations.Configurations;

/// <summary>Builds the empty list response for unsupported bucket configuration types.</summary>
internal static class NoConfigurations
{
    public static S3Response Answer(string root) => S3Response.OfXml(writer =>
    {
        writer.StartS3(root);
        writer.Element("IsTruncated", value: false);
        writer.End();
    });
}
