package main

import (
	"slices"
	"strings"
)

// samples has a few tests of each main job for the two packages that would otherwise take half of the quick suite's time.
// A run of the whole tree leaves their other tests to the integration suite.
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

func isOutsideSample(dir, test string) bool {
	sample, isSampled := samples[dir]
	return isSampled && !slices.Contains(sample, test)
}

// exactly returns a pattern for `go test -run`.
func exactly(tests []string) string { return "^(" + strings.Join(tests, "|") + ")$" }
