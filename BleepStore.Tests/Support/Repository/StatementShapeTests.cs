using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace BleepStore.Tests.Support.Repository;

/// <summary>Keeps the product at one step per line, by rejecting the statements that hide several steps.</summary>
public sealed class StatementShapeTests
{
    /// <summary>Lower this number when the count falls. Never raise it.</summary>
    private const int MaxStatementsWithTwoConditionals = 428;

    /// <summary>The projects whose conditions decide what is deleted, overwritten or granted.</summary>
    private static readonly string[] DataProjects =
    [
        "BleepStore.Cluster/",
        "BleepStore.Maintenance/",
        "BleepStore.Metadata/",
        "BleepStore.Provisioning/",
        "BleepStore.S3/",
        "BleepStore.Storage/",
        "BleepStore.Transfer/",
    ];

    private static readonly Lazy<Shapes[]> Product = new(() =>
        [
            .. RepositoryFiles
                .Find(".cs")
                .Select(RepositoryFiles.Relative)
                .Where(path => !path.StartsWith("BleepStore.Tests/", StringComparison.Ordinal))
                .Select(path => Shapes.Of(File.ReadAllText(RepositoryFiles.Absolute(path)), path)),
        ]
    );

    [Fact]
    public void No_statement_assigns_several_variables_at_once() =>
        Product.Value.SelectMany(file => file.TupleAssignments).ShouldBeEmpty();

    [Fact]
    public void No_statement_has_three_conditionals() =>
        Product.Value.SelectMany(file => file.ManyConditionals).ShouldBeEmpty();

    [Fact]
    public void The_number_of_statements_with_two_conditionals_only_falls() =>
        Product
            .Value.Sum(file => file.TwoConditionals.Length)
            .ShouldBeLessThanOrEqualTo(MaxStatementsWithTwoConditionals, "Use if or switch for a second conditional.");

    [Fact]
    public void No_condition_about_data_has_three_terms_and_an_await() =>
        Product
            .Value.SelectMany(file => file.LongAwaitedConditions)
            .Where(IsInDataProject)
            .ShouldBeEmpty("Use early returns and named steps, in the same order.");

    [Fact]
    public void No_compound_condition_about_data_changes_a_variable() =>
        Product
            .Value.SelectMany(file => file.ChangesInConditions)
            .Where(IsInDataProject)
            .ShouldBeEmpty("Give the change a statement of its own.");

    [Theory]
    [InlineData("var (a, b) = (1, 2);", 1, 0, 0)]
    [InlineData("(a, b) = (b, a + b);", 1, 0, 0)]
    [InlineData("for (var (a, b) = (0, 0); ; ) { }", 1, 0, 0)]
    [InlineData("(a[i], a[j]) = (a[j], a[i]);", 0, 0, 0)]
    [InlineData("var (a, b) = Read();", 0, 0, 0)]
    [InlineData("return a ? 1 : b ? 2 : 3;", 0, 1, 0)]
    [InlineData("Write(a ? 1 : 2, b ? 1 : 2, c ? 1 : 2);", 0, 0, 1)]
    [InlineData("if (a ? b : c) { d = e ? 1 : 2; }", 0, 0, 0)]
    [InlineData("if (a && b && await C()) { }", 0, 0, 0, 1)]
    [InlineData("while (a || !(b && await C())) { }", 0, 0, 0, 1)]
    [InlineData("return a && b && c && await D();", 0, 0, 0, 1)]
    [InlineData("var d = a && (b ? c || e : await F());", 0, 0, 0, 1)]
    [InlineData("var d = await A() && b && c ? 1 : 2;", 0, 0, 0, 1)]
    [InlineData("Run(async () => a && b && await C());", 0, 0, 0, 1)]
    [InlineData("if (a && await B()) { }", 0, 0, 0, 0)]
    [InlineData("if (a && b && Run(async () => await C())) { }", 0, 0, 0, 0)]
    [InlineData("if (a && await B(c => c.D && c.E)) { }", 0, 0, 0, 0)]
    [InlineData("if (a && (b = Read()) > 0) { }", 0, 0, 0, 0, 1)]
    [InlineData("if (a || ++b > 3) { }", 0, 0, 0, 0, 1)]
    [InlineData("if (Interlocked.Exchange(ref a, null) is var b && c) { }", 0, 0, 0, 0, 1)]
    [InlineData("if (Interlocked.Exchange(ref a, 1) == 0) { }", 0, 0, 0, 0, 0)]
    [InlineData("while ((a = Read()) > 0) { }", 0, 0, 0, 0, 0)]
    [InlineData("if (a && b == c with { D = 1 }) { }", 0, 0, 0, 0, 0)]
    public void Recognizes_each_shape(
        string statement,
        int tuples,
        int twoConditionals,
        int manyConditionals,
        int longAwaitedConditions = 0,
        int changesInConditions = 0
    )
    {
        var shapes = Shapes.Of(statement, "Example.cs");

        shapes.TupleAssignments.Length.ShouldBe(tuples);
        shapes.TwoConditionals.Length.ShouldBe(twoConditionals);
        shapes.ManyConditionals.Length.ShouldBe(manyConditionals);
        shapes.LongAwaitedConditions.Length.ShouldBe(longAwaitedConditions);
        shapes.ChangesInConditions.Length.ShouldBe(changesInConditions);
    }

    private static bool IsInDataProject(string position) =>
        DataProjects.Any(project => position.StartsWith(project, StringComparison.Ordinal));

    /// <summary>The positions of each shape in one file.</summary>
    private sealed record Shapes(
        string[] TupleAssignments,
        string[] TwoConditionals,
        string[] ManyConditionals,
        string[] LongAwaitedConditions,
        string[] ChangesInConditions
    )
    {
        public static Shapes Of(string source, string path)
        {
            var cancellationToken = TestContext.Current.CancellationToken;
            var options = new CSharpParseOptions(LanguageVersion.Preview, DocumentationMode.None);
            var nodes = CSharpSyntaxTree
                .ParseText(source, options, cancellationToken: cancellationToken)
                .GetRoot(cancellationToken)
                .DescendantNodes()
                .ToArray();
            var conditionals = nodes.OfType<ConditionalExpressionSyntax>().CountBy(StatementOf).ToArray();
            var conditions = nodes.Where(IsCompoundCondition).ToArray();
            return new(
                [.. nodes.OfType<AssignmentExpressionSyntax>().Where(AssignsSeveral).Select(PositionOf)],
                [.. conditionals.Where(count => count.Value == 2).Select(count => PositionOf(count.Key))],
                [.. conditionals.Where(count => count.Value > 2).Select(count => PositionOf(count.Key))],
                [.. conditions.Where(IsLongAndAwaited).Select(PositionOf)],
                [.. conditions.SelectMany(PartsOf).Where(ChangesVariable).Select(PositionOf)]
            );

            string PositionOf(SyntaxNode node) =>
                $"{path}:{node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}";
        }

        /// <summary>An expression body or an initializer counts as one statement.</summary>
        private static SyntaxNode StatementOf(SyntaxNode node) =>
            node.Ancestors()
                .First(outer => outer is StatementSyntax or MemberDeclarationSyntax or AccessorDeclarationSyntax);

        private static bool IsAndOr(SyntaxNode node) =>
            node.Kind() is SyntaxKind.LogicalAndExpression or SyntaxKind.LogicalOrExpression;

        /// <summary>Only the outermost operator counts. A lambda starts a condition of its own.</summary>
        private static bool IsCompoundCondition(SyntaxNode node) =>
            IsAndOr(node)
            && !node.Ancestors().TakeWhile(outer => outer is not AnonymousFunctionExpressionSyntax).Any(IsAndOr);

        private static IEnumerable<SyntaxNode> PartsOf(SyntaxNode condition) =>
            condition.DescendantNodesAndSelf(inner => inner is not AnonymousFunctionExpressionSyntax);

        private static bool IsLongAndAwaited(SyntaxNode condition) =>
            PartsOf(condition).Count(IsAndOr) >= 2 && PartsOf(condition).OfType<AwaitExpressionSyntax>().Any();

        private static bool ChangesVariable(SyntaxNode node) =>
            node switch
            {
                AssignmentExpressionSyntax => node.Parent is not InitializerExpressionSyntax,
                MemberAccessExpressionSyntax { Expression: IdentifierNameSyntax type } member => type.Identifier.Text
                    == nameof(Interlocked)
                    && member.Name.Identifier.Text != nameof(Interlocked.Read),
                _ => node.Kind()
                    is SyntaxKind.PreIncrementExpression
                        or SyntaxKind.PostIncrementExpression
                        or SyntaxKind.PreDecrementExpression
                        or SyntaxKind.PostDecrementExpression,
            };

        private static bool AssignsSeveral(AssignmentExpressionSyntax assignment) =>
            (assignment.Left, assignment.Right) switch
            {
                (DeclarationExpressionSyntax, TupleExpressionSyntax) => true,
                (TupleExpressionSyntax targets, TupleExpressionSyntax values) => !IsSwap(targets, values),
                _ => false,
            };

        private static bool IsSwap(TupleExpressionSyntax targets, TupleExpressionSyntax values) =>
            targets.Arguments is [var first, var second]
            && first.IsEquivalentTo(values.Arguments[1], topLevel: false)
            && second.IsEquivalentTo(values.Arguments[0], topLevel: false);
    }
}
