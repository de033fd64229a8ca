using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Tests.S3.Wire;

/// <summary>Tests the encoding that S3 uses for non-ASCII metadata.</summary>
public sealed class EncodedWordsTests
{
    [Theory]
    [InlineData("plain a=b_c?", "plain a=b_c?")]
    [InlineData("a\tb", "a\tb")]
    [InlineData("Mini\u00F6", "=?UTF-8?Q?Mini=C3=B6?=")]
    [InlineData("Mini\u00C3\u00B6", "=?UTF-8?Q?Mini=C3=83=C2=B6?=")]
    [InlineData("\u00C3\u00B6", "=?UTF-8?B?w4PCtg==?=")]
    [InlineData("a\u00F6", "=?UTF-8?B?YcO2?=")]
    [InlineData("a_b = c?\u00F6", "=?UTF-8?Q?a=5Fb_=3D_c=3F=C3=B6?=")]
    [InlineData("one\ntwo", "=?UTF-8?Q?one=0Atwo?=")]
    [InlineData("\u0001", "=?UTF-8?B?AQ==?=")]
    [InlineData("=?UTF-8?B?YQ==?=", "=?UTF-8?Q?=3D=3FUTF-8=3FB=3FYQ=3D=3D=3F=3D?=")]
    [InlineData("=?broken", "=?broken")]
    public void Mostly_ASCII_text_stays_readable_and_other_text_uses_base64(string value, string header)
    {
        EncodedWords.Encode(value).ShouldBe(header);
        EncodedWords.Decode(header).ShouldBe(value);
    }

    [Theory]
    [InlineData("\U0001F600")]
    [InlineData("a\u00F6 ")]
    [InlineData("readable \u00F6")]
    public void Long_text_round_trips_as_encoded_words_of_at_most_75_characters(string piece)
    {
        var value = string.Concat(Enumerable.Repeat(piece, 60)) + ".";
        var header = EncodedWords.Encode(value);
        header.Split(' ').ShouldAllBe(word => word.Length <= 75 && word.EndsWith("?="));
        EncodedWords.Decode(header).ShouldBe(value);
    }
}
