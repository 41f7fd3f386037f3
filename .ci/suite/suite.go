package main

import (
	"path/filepath"
	"regexp"
	"slices"
)

// The suites. Every test is either quick or an integration test. The race suite has tests of both.
const (
	quick       = "quick"
	integration = "integration"
	race        = "race"
)

// servingCommands are the tests of runtime/command that keep a gateway running, or that run or interrupt commands concurrently.
// TestReadme is not among them: on a slow machine, the race detector makes its Wasm module exceed the time limit for compiling.
const servingCommands = "TestServe|TestPolicySwap|TestPolicyRollout|UnreadyUntilPoliciesLoad|EnforcedRulesRead|" +
	"RoutePolicyKeepsPreviousVersion|TestDiagnosticsPageInBrowser|TestPageOpens|TenantNonInterferenceOnEnvoy|TenantEndpointFastPath|" +
	"TenantBackendsInACluster|TestAdmissionReview|ConcurrentEmbeddedCompiles|InterruptedCompile|FirstSIGTERM"

// oneShotSamples run each one-shot command once. The other tests of these commands vary only the input, and take ten times as long
// under the race detector.
const oneShotSamples = "CheckWithRealEnvoy|CompileWritesAllParts|TestAccessReport|DiffOfOneRoute|DiscoverReadsEachEnvironment|" +
	"FollowFindsRoutesThatOpen|RouteTestResults|ReplayReports|RoutesListsGuards|ExplainShowsRetries|AuditReportsEachPolicy|" +
	"PolicyTestReports$|PolicyDiffFailsWhen|TestPolicyExport|TestValidateExport"

// comparesManyCompiles repeat one sequence of steps for minutes under the race detector. Quicker tests run the same steps there.
const comparesManyCompiles = "DependsOnlyOnTheInput|TestNarrowedWork|EqualAFreshCompile|MovedNamespaceUpdates"

// raced selects the race suite: the tests of concurrent code. Its patterns match within test names.
var raced = map[string]struct{ only, except string }{
	"policies/supply":                   {},
	"runtime/internal/server/apiext":    {},
	"runtime/command":                   {only: servingCommands + "|" + oneShotSamples},
	"runtime/command/internal/cli":      {},
	"runtime/command/internal/heap":     {},
	"runtime/command/internal/server":   {},
	"runtime/command/internal/session":  {},
	"runtime/deploy":                    {only: "TestAdmission|TestDryRun|TestPoliciesChange|TestCertificates|TestEnvoyRejection"},
	"runtime/internal/server/health":    {},
	"runtime/internal/proxy/counter":    {},
	"runtime/internal/evaluate":         {except: comparesManyCompiles},
	"runtime/internal/proxy/jwks":       {},
	"runtime/internal/server/pipeline":  {},
	"runtime/internal/server/status":    {except: "OutcomesEqualThoseOfANewLeader"},
	"runtime/internal/proxy/supervisor": {},
	"runtime/internal/server/webhook":   {except: "ScopedReview"},
	"runtime/internal/system/logqueue":  {},
	"snapshot":                          {},
	"snapshot/source/consul":            {},
	"snapshot/source/files":             {except: "TestBig|LargeListIsStreamed"},
	"snapshot/source/istio":             {},
	"snapshot/source/join":              {},
	"snapshot/source/kube":              {},
	"snapshot/testenv/porttest":         {},
	"translators":                       {only: "TestOutputDoesNotDependOnCores"},
	"wasm":                              {only: "HotSwaps|HostileSoak|Breaker|FailurePolicies|NeverCallTheModule|Rollback|CanceledCall"},
	"xds":                               {},
	"xds/validator":                     {except: "TestInvalidWasmOutput"},
}

func isRaced(dir, test string) bool {
	rule, listed := raced[dir]
	excepted := rule.except != "" && regexp.MustCompile(rule.except).MatchString(test)
	return listed && !excepted && regexp.MustCompile(rule.only).MatchString(test)
}

type suite struct {
	name      string
	skipRaced bool
	// wholeTree is false if the user has named packages, as `make test-changed` does. The samples do not apply to those.
	wholeTree bool
	// earlier, if set, has the tests to leave out because they have passed.
	earlier *results
}

// tests returns the names of the suite's tests in dir, which is relative to the module's root.
func (s suite) tests(root, dir string) ([]string, error) {
	files, err := readTestFiles(filepath.Join(root, dir))
	if err != nil {
		return nil, err
	}
	integrationTests := files.reaching(fixtures)
	var names []string
	for _, name := range files.tests {
		isMoved := s.wholeTree && isOutsideSample(dir, name)
		isIntegration := isMoved || slices.Contains(integrationTests, name)
		if s.includes(isRaced(dir, name), isIntegration) {
			names = append(names, name)
		}
	}
	if s.earlier != nil {
		names = s.earlier.unpassed(dir, names)
	}
	return names, nil
}

func (s suite) includes(isRaced, isIntegration bool) bool {
	switch {
	case s.name == race:
		return isRaced
	case s.skipRaced && isRaced:
		return false
	case s.name == integration:
		return isIntegration
	default:
		return !isIntegration
	}
}
