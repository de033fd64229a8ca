using System.Collections.Concurrent;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Tests.S3.Mutation;

/// <summary>
/// Inverts each invertible instruction in the core of the policy engine and the signer, one at a time, and requires a test to fail. Equivalent mutants are
/// listed in <see cref="ExplainedMutants"/>. <c>-explicit only</c> covers all authentication and authorization code: signature and token parsing, signed
/// bodies, policies, ACLs, Block Public Access and the final access decision. Each area runs in separate processes to limit memory use.
/// </summary>
[Part(Parts.Processes)]
public sealed class CodeMutationTests(ITestOutputHelper output)
{
    private const string Policy = "PolicyDocumentTests ConditionTests PublicPolicyTests PolicyParserTests";
    private const string Signer =
        "AwsExampleTests SignatureV4HeaderTests SignatureV4QueryTests SignatureV2Tests PayloadDeclarationTests BotocoreSignatureTests AuthMechanismTests";
    private const string Forms = "FormSignatureTests VerifiedRequestTests";
    private const string Bodies =
        "AwsStreamingVectorTests BodyRejectionTests RequestBodyTests ChunkedBodyPropertyTests KestrelBodyTests";
    private const string Lists =
        "AclTests AnonymousUploadTests OwnershipControlsTests PublicAccessBlockTests UploadPathTests";
    private const string Access =
        "AccessRulesTests AuthorizationAttackTests PolicyAttackTests BucketPolicyTests TagCopyAuthorizerTests CreateBucketRightsTests "
        + Lists;
    private const string Versions =
        "MemoryVersioningTests MemoryVersionSubresourceTests MemoryCopyTests MemoryObjectWriteTests";

    [Fact]
    public Task Every_mutant_of_the_policy_engine_core_is_detected() =>
        NoticeAsync(
            [
                "Rules.Policies.PolicyDocument.Evaluate",
                "Rules.Policies.PolicyStatement.Match",
                "Rules.Policies.PolicyPatterns.Matches",
            ],
            "PolicyDocumentTests PolicyParserTests",
            workers: 1
        );

    [Fact]
    [Part(Parts.Lengthy)]
    public Task Every_mutant_of_the_signer_core_is_detected() =>
        NoticeAsync(
            ["Authentication.Signatures.SignatureV4.Matches"],
            "AwsExampleTests FormSignatureTests SignedFormsTests",
            workers: 1
        );

    [Theory(Explicit = true)]
    [InlineData("Authentication.Signatures.SignatureV4.", Signer)]
    [InlineData("Authentication.Signatures.SignatureV4Header.", Signer)]
    [InlineData("Authentication.Signatures.SignedHeaderList.", Signer)]
    [InlineData("Authentication.Signatures.CanonicalRequest.", Signer)]
    [InlineData("Authentication.Signatures.SignatureV4Query.", Signer)]
    [InlineData("Authentication.Signatures.PayloadDeclaration.", Signer)]
    [InlineData("Authentication.Signatures.SignatureV2.", Signer)]
    [InlineData("Authentication.Signatures.CredentialScope.", Signer)]
    [InlineData("Authentication.Signatures.AuthMechanisms.", Signer)]
    [InlineData("Authentication.Signatures.RequestTime.", Signer)]
    [InlineData("Authentication.Signatures.SigningKeyCache.", Forms)]
    [InlineData("Authentication.Signatures.FormSignature.", Forms)]
    [InlineData(
        "Authentication.Signatures.VerifiedRequest.",
        Signer + " " + Forms + " StsTests MemoryPostObjectTests PostObjectAttackTests"
    )]
    [InlineData("Authentication.Identities.SessionTokens.", "SessionTokensTests")]
    public Task Every_mutant_of_the_signer_is_detected(string area, string tests) => NoticeAsync([area], tests);

    [Theory(Explicit = true)]
    [InlineData("Authentication.Signatures.ChunkSignatures.", Bodies)]
    [InlineData("Wire.Bodies.VerifiedStream.", Bodies)]
    [InlineData("Wire.Bodies.AwsChunkedFraming.", Bodies)]
    [InlineData("Wire.Bodies.ChunkHeader.", Bodies)]
    [InlineData("Wire.Bodies.ChunkTrailers.", Bodies)]
    [InlineData("Wire.Bodies.RequestBody.", Bodies)]
    [InlineData("Wire.Bodies.BodyDigests.", Bodies + " UnnamedAlgorithmTests")]
    [InlineData("Wire.Bodies.ExpectedDigests.", Bodies)]
    public Task Every_mutant_of_body_verification_is_detected(string area, string tests) => NoticeAsync([area], tests);

    [Theory(Explicit = true)]
    [InlineData("Rules.Policies.PolicyParser.", Policy)]
    [InlineData("Rules.Policies.PolicyValidator.", Policy)]
    [InlineData("Rules.Policies.PrincipalReader.", Policy)]
    [InlineData("Rules.Policies.BucketPolicyRules.", Policy)]
    [InlineData("Rules.Policies.PolicyDocument.", Policy)]
    [InlineData("Rules.Policies.PolicyStatement.", Policy)]
    [InlineData("Rules.Policies.PolicyPrincipals.", Policy + " PrincipalBindingTests")]
    [InlineData("Rules.Policies.PolicyCaller.", Policy)]
    [InlineData("Rules.Policies.PolicyCondition.", Policy)]
    [InlineData("Rules.Policies.Glob.", Policy)]
    [InlineData("Rules.Policies.PolicyPattern", Policy)]
    [InlineData("Rules.Policies.PublicPolicy.", Policy)]
    [InlineData("Rules.Policies.ConditionOperator.", Policy)]
    [InlineData("Rules.Policies.ConditionValue.", Policy)]
    [InlineData("Rules.Policies.ConditionKey.Normalize", Policy)]
    public Task Every_mutant_of_the_policy_engine_is_detected(string area, string tests) => NoticeAsync([area], tests);

    [Theory(Explicit = true)]
    [InlineData("Authorization.AccessRules.", "AccessRulesTests")]
    [InlineData("Requests.AuthorizationRequest.", Access)]
    [InlineData("Authorization.PrincipalPolicies.", "AccessRulesTests")]
    [InlineData("Authorization.PolicyCallers.", "AccessRulesTests ConditionKeyTests")]
    [InlineData("Authorization.Authorizer.", Access + " ConditionKeyTests AccessTableTests " + Versions)]
    [InlineData("Authorization.RequesterPays.", "DocumentRuleTests")]
    [InlineData("Authorization.RequestConditionKeys.", "RequestConditionKeysTests ActionKeyTests")]
    [InlineData("Rules.Policies.GlobalKeys.", "CallerConditionKeysTests RequestConditionKeysTests ActionKeyTests")]
    [InlineData("Authorization.BodyConditionValues.", "RequestConditionKeysTests ActionKeyTests")]
    [InlineData("Rules.Policies.BucketAccess.", Access)]
    [InlineData("Rules.Acl.AclRules.", Lists + " AccessRulesTests AuthorizationAttackTests AccessTableTests")]
    [InlineData("Rules.Acl.CannedAcl.", Lists)]
    [InlineData("Rules.Acl.AclReader.", Lists)]
    [InlineData("Rules.Acl.AclRequest.", Lists)]
    [InlineData("Rules.Acl.AclRestrictions.", Lists)]
    [InlineData("Rules.Configurations.PublicAccessBlock.", Lists)]
    [InlineData("Rules.Configurations.OwnershipControls.", Lists)]
    public Task Every_mutant_of_the_authorizer_is_detected(string area, string tests) => NoticeAsync([area], tests);

    private async Task NoticeAsync(string[] methods, string tests, int workers = 2)
    {
        var classes = tests
            .Split(' ')
            .Select(name => GetType().Assembly.GetExportedTypes().Single(type => type.Name == name).FullName!)
            .ToArray();
        using var lines = new SourceLines(typeof(PolicyDocument).Assembly.Location);
        var mutants = IlMutant.Find(MutantRun.Server, lines, name =>
            methods.Any(part => name.StartsWith("BleepStore.S3." + part, StringComparison.Ordinal))
        );
        mutants.ShouldNotBeEmpty();
        var left = new ConcurrentQueue<IlMutant>(mutants);
        var survivors = (await Task.WhenAll(Enumerable.Range(0, workers).Select(_ => TryAsync(left, classes))))
            .SelectMany(list => list)
            .ToList();
        var unexplained = survivors
            .Where(mutant => !ExplainedMutants.All.ContainsKey(mutant.Name))
            .Select(mutant => $"{mutant.Name} ({mutant.Source})")
            .Order(StringComparer.Ordinal)
            .ToList();
        output.WriteLine(
            $"{string.Join(' ', methods)} {mutants.Count} changes, {mutants.Count - survivors.Count} noticed, {survivors.Count - unexplained.Count} explained"
        );
        string.Join('\n', unexplained).ShouldBeEmpty();
    }

    /// <summary>Runs the remaining mutants and returns the survivors.</summary>
    private async Task<List<IlMutant>> TryAsync(ConcurrentQueue<IlMutant> left, string[] classes)
    {
        await using var process = new MutantProcess(classes);
        await process.StartAsync(TestContext.Current.CancellationToken);
        process.Cases.Passed.Count.ShouldBeGreaterThan(0);
        process.Cases.LeftOut.Count.ShouldBeLessThanOrEqualTo(
            process.Cases.Passed.Count / 10,
            string.Join(' ', process.Cases.LeftOut)
        );
        var survivors = new List<IlMutant>();
        while (left.TryDequeue(out var mutant))
        {
            if (await process.TryAsync(mutant, TestContext.Current.CancellationToken) is not { } noticed)
            {
                survivors.Add(mutant);
            }
            else if (noticed == MutantProcess.End)
            {
                output.WriteLine($"{mutant.Name}: {noticed}");
            }
        }

        output.WriteLine(
            $"{process.Cases.Passed.Count} cases, left out: {string.Join(' ', process.Cases.LeftOut)}; a process of {process.Largest >> 20} MiB"
        );
        return survivors;
    }
}
