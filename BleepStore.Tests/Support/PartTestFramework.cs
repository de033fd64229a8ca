using System.Reflection;
using BleepStore.Tests.Support.Progress;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(PartTestFramework))]

namespace BleepStore.Tests.Support;

/// <summary>
/// Gives each test exactly one <c>Part</c> trait, and <c>Area</c> traits with the names of its folder and class. It discovers only the tests of
/// <see cref="TestSelection.RunningPart"/>, so that any runner filter narrows that part.
/// </summary>
public sealed class PartTestFramework : XunitTestFramework
{
    /// <inheritdoc/>
    protected override ITestFrameworkDiscoverer CreateDiscoverer(Assembly assembly) =>
        new Discoverer(new XunitTestAssembly(assembly, configFilePath: null, assemblyName: null));

    private sealed class Discoverer(IXunitTestAssembly assembly) : XunitTestFrameworkDiscoverer(assembly)
    {
        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod,
            ITestFrameworkDiscoveryOptions discoveryOptions,
            Func<ITestCase, ValueTask<bool>> discoveryCallback
        )
        {
            var type = testMethod.TestClass.Class;
            if (TestSelection.RunningPart is { } running && !TestSelection.IsIn(running, type, testMethod.Method))
            {
                return ValueTask.FromResult(true);
            }

            return base.FindTestsForMethod(testMethod, discoveryOptions, AddTraitsAsync);

            ValueTask<bool> AddTraitsAsync(ITestCase test)
            {
                var traits = ((XunitTestCase)test).Traits;
                traits["Part"] = [TestSelection.NameOf(TestSelection.PartOf(type, testMethod.Method))];
                traits["Area"] = [AreaProgress.AreaOf(type.Namespace), type.Name];
                return discoveryCallback(test);
            }
        }
    }
}
