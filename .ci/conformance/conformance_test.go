// Package conformance runs the official Gateway API suite against the current kubeconfig: see `make conformance`.
// It is a module of its own, so that the suite's dependencies stay out of Chancery's.
package conformance

import (
	"testing"

	"sigs.k8s.io/gateway-api/conformance"
	"sigs.k8s.io/gateway-api/conformance/tests"
)

func TestConformance(t *testing.T) {
	options := conformance.DefaultOptions(t)
	if len(options.UsableNetworkAddresses) == 0 {
		t.Logf("skipping %s: set USABLE_ADDRESS to a free address of the load balancer", tests.GatewayStaticAddresses.ShortName)
		options.SkipTests = append(options.SkipTests, tests.GatewayStaticAddresses.ShortName)
	}
	conformance.RunConformanceWithOptions(t, options)
}
