using System.Collections.Concurrent;
using System.Collections.Immutable;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// The condition keys and the work budget of one authorization decision. After the budget is exhausted, the result of a match is meaningless, and
/// the decision must be to deny.
/// </summary>
internal sealed class PolicyEvaluation(IConditionKeys keys)
{
    private const int StepsPerLookup = 64;

    private Dictionary<string, ImmutableArray<string>>? _values;

    public WorkBudget Budget { get; } = new(PolicyLimits.StepsPerDecision);

    /// <inheritdoc cref="IConditionKeys.Comparisons"/>
    public ConcurrentDictionary<object, (string Value, bool Matches)>? Comparisons => keys.Comparisons;

    /// <inheritdoc cref="IConditionKeys.IsDeferred"/>
    public bool IsDeferred(string key) => keys.IsDeferred(key);

    /// <inheritdoc cref="IConditionKeys.IsUnreliable"/>
    public bool IsUnreliable(string key) => keys.IsUnreliable(key);

    /// <summary>Returns the values of a condition key. Each key is resolved once, because that can involve parsing the request body.</summary>
    public ImmutableArray<string> Find(string key)
    {
        if (!Budget.TrySpend(key.Length))
        {
            return [];
        }

        _values ??= new(StringComparer.Ordinal);
        if (!_values.TryGetValue(key, out var values))
        {
            _values[key] = values = keys.Find(key);
            _ = Budget.TrySpend(StepsPerLookup + values.Sum(value => value.Length));
        }

        return values;
    }
}
