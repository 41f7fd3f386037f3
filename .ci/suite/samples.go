package main

import (
	"slices"
	"strings"
)

// This file selects the quick tests that a run of the whole tree leaves to the integration suite.

// samples has a few tests of each main job for the two packages that would otherwise take half of the quick suite's time.
var samples = map[string][]string{
	"runtime/command": strings.Fields(`
		TestQuickstartIsClean TestCheckFormats TestCheckListsGaps TestCheckWithRealEnvoy TestCompileWithAttributionOnEnvoy
		TestRoutesListsGuardsWithoutValues TestExplainShowsRetries TestRouteTestResults TestAccessReport TestDiffOfOneRouteIsShort
		TestReviewFormats TestReviewNeedsAnApprovalOfLooserRules TestDiscoverAndOtherGateways
		TestPolicyDecisions TestPolicyTestReports TestAuditReportsEachPolicyAndObject TestModuleCommandsAcceptARegoTranslator
		TestTenantGrants TestTenantAdmissionReview TestTenantEndpointFastPath TestServe TestReferencePages`),
	"runtime/internal/dev/endtoend": strings.Fields(`
		TestIngress TestGatewayFieldsOnEnvoy TestRoutePolicyFeaturesOnEnvoy TestAuthentication TestOtherSpellingsDoNotBypassGuards
		TestAccessDiffSeesRouteGuards TestQuarantine TestLastGoodSurvivesRestart TestBrakeInTheWebhook TestProxy
		TestRoutesOfIRModulesHaveGuards TestRegistryPolicyBundle TestDiagnosticsPage TestEveryCodeHasAClass`),
}

// costlyPackages link most of the program for few quick tests.
var costlyPackages = strings.Fields(`
	runtime/command/internal/audit runtime/command/internal/control runtime/command/internal/discover runtime/command/internal/review
	runtime/command/internal/server runtime/command/internal/session runtime/compiler
	runtime/deploy runtime/deploy/generate runtime/deploy/generate/schemas
	runtime/internal/analysis/running runtime/internal/dev/policymatrix runtime/internal/dev/scale
	runtime/internal/preview/policytest runtime/internal/server/apiext`)

// longTests take several seconds each. `go test -skip` applies to all packages, so no other test may have one of these names.
var longTests = strings.Fields(`
	TestBudgetBelongsToOnePolicy TestNoOptionIsSilent TestMergesAndTakesFromWarmEqualCold TestBrokenConstraintAffectsOnlyItself
	TestPreviewsEqualAFreshCompile TestMovedNamespaceUpdatesItsReaders TestEventsEqualAFreshCompile
	TestDirectoryErrorsNameTheirFile TestDryRunHasNoSideEffects TestThousandsOfRoutes
	TestCopiesAreReportedWithoutTheSetting TestEveryRoutePolicyFieldIsInherited TestPropertiesOfSharedHosts
	TestOwnResourcesPassTheChecksForExtensions TestRandomEditsAcrossTheHeapLimit
	TestMatcherEqualsChainMatch TestUnusualRequestsPassNoGuard TestRegexProgramSizeMatchesEnvoy`)

func isOutsideSample(dir, test string) bool {
	if sample, isSampled := samples[dir]; isSampled {
		return !slices.Contains(sample, test)
	}
	return slices.Contains(costlyPackages, dir) || slices.Contains(longTests, test)
}

// exactly returns a pattern for `go test -run`.
func exactly(tests []string) string { return "^(" + strings.Join(tests, "|") + ")$" }
