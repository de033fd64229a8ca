using BleepStore.S3.Wire.Checksums;

namespace BleepStore.Tests.S3.Wire.Checksums;

/// <summary>The xxHash family in the byte order that AWS's SDKs send: values that the SDK for JavaScript computed.</summary>
public sealed class XxHashTests
{
    [Theory]
    [InlineData(ChecksumAlgorithm.XxHash64, 0, "70bbN1HY6Zk=")]
    [InlineData(ChecksumAlgorithm.XxHash64, 20, "fqm46uNHr/c=")]
    [InlineData(ChecksumAlgorithm.XxHash64, 1000, "jp2hMz+R92Q=")]
    [InlineData(ChecksumAlgorithm.XxHash3, 0, "LQaABTjTlMI=")]
    [InlineData(ChecksumAlgorithm.XxHash3, 20, "0o+ebiDJChA=")]
    [InlineData(ChecksumAlgorithm.XxHash3, 1000, "TAS0rtWQqoo=")]
    [InlineData(ChecksumAlgorithm.XxHash128, 0, "maoG0wFHmNhgAcMkRo1Jfw==")]
    [InlineData(ChecksumAlgorithm.XxHash128, 20, "Q36y4LlemlBNiBcSk144pA==")]
    [InlineData(ChecksumAlgorithm.XxHash128, 1000, "G1tUGH8ocuJMBLSu1ZCqig==")]
    internal void The_most_significant_byte_comes_first(ChecksumAlgorithm algorithm, int length, string expected)
    {
        var data = Enumerable.Repeat(length == 20 ? (byte)'a' : (byte)'d', length).ToArray();
        using var checksum = RunningChecksum.Create(algorithm);
        checksum.Append(data.AsSpan(0, length / 3));
        checksum.Append(data.AsSpan(length / 3));
        Convert.ToBase64String(checksum.Finish()).ShouldBe(expected);
    }
}
