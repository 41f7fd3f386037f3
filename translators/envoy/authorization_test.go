package envoy

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// A Wasm module can add rules to a route that the attach stage never sees.
func TestRulesWithoutAnIdentityFailClosed(t *testing.T) {
	t.Parallel()
	r := featureRoute(t, "admin", `{"authorization": {"deny": [{"headers": [{"name": "x-user", "values": ["bob"]}]}]}}`)
	found := NewEmitter(Options{}).Emit(featureProgram(r)).Diagnostics
	if len(found) != 1 || found[0].Severity != snapshot.Error {
		t.Fatalf("want one error, got %v", found)
	}
	if message := found[0].Message; !strings.Contains(message, "fail closed") || !strings.Contains(message, "no guard of the route sets it") {
		t.Errorf("the message is %q", message)
	}
}
