package golden

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// One value would not show that routes or clusters wrongly share it.
func TestEveryRoutePolicyFieldHasACaseWithTwoValues(t *testing.T) {
	t.Parallel()
	for _, field := range jsonNames[v1alpha1.RoutePolicySpec]() {
		c := caseFor("routepolicy", field)
		if len(c.values(t, "RoutePolicy", field)) < 2 {
			t.Errorf("testdata/cases/%s needs two RoutePolicies with different values of %s", c, field)
		}
	}
}

func TestEveryLibraryPolicyHasACase(t *testing.T) {
	t.Parallel()
	for _, name := range library.Names() {
		c := caseFor("library", name)
		if !slices.Contains(c.values(t, "Policy", "library"), strconv.Quote(name)) {
			t.Errorf("testdata/cases/%s needs a Policy with library: %s", c, name)
		}
	}
}

func TestEveryTenantGrantHasACase(t *testing.T) {
	t.Parallel()
	for _, field := range jsonNames[policy.TenantSpec]() {
		c := caseFor("tenant", field)
		if field != "owner" && len(c.values(t, "Tenant", field)) == 0 {
			t.Errorf("testdata/cases/%s needs a Tenant with %s", c, field)
		}
	}
}

func TestEveryMergeStrategyHasACase(t *testing.T) {
	t.Parallel()
	for _, strategy := range merge.Strategies {
		c := caseFor("merge", string(strategy))
		if !strings.Contains(c.read(t, "input.yaml"), strconv.Quote(string(strategy))) {
			t.Errorf("testdata/cases/%s needs a merge policy with %q", c, strategy)
		}
	}
}

func TestEveryGatewayFilterHasACase(t *testing.T) {
	t.Parallel()
	for _, field := range jsonNames[gw.HTTPRouteFilter]() {
		c := caseFor("filter", field)
		if field != "type" && !strings.Contains(c.read(t, "input.yaml"), field+":") {
			t.Errorf("testdata/cases/%s needs an HTTPRoute with the filter %s", c, field)
		}
	}
}

func TestEveryFallbackClassHasACase(t *testing.T) {
	t.Parallel()
	for class := snapshot.Unreadable; class <= snapshot.Closed; class++ {
		c := caseFor("fallback", class.String())
		isErrorOfClass := func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error && d.Code.Class == class }
		if !slices.ContainsFunc(c.evaluate(t).Diagnostics, isErrorOfClass) {
			t.Errorf("testdata/cases/%s needs an error of the class %s", c, class)
		}
	}
}

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])|_`)

// caseFor returns routepolicy-ip-allow for ipAllow, and library-tls-floor for tls_floor.
func caseFor(group, name string) goldenCase {
	name = strings.ReplaceAll(name, "MiB", "Mib") // The unit is one word.
	return goldenCase(group + "-" + strings.ToLower(wordBoundary.ReplaceAllString(name, "$1-$2")))
}

func jsonNames[T any]() (names []string) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name != "" && name != "-" {
			names = append(names, name)
		}
	}
	return names
}

// values returns the distinct values, as JSON, of a field in the specs of one kind.
func (c goldenCase) values(t *testing.T, kind, field string) (values []string) {
	t.Helper()
	for _, document := range manifest.Documents("input.yaml", []byte(c.read(t, "input.yaml"))) {
		var object struct {
			Kind string
			Spec map[string]json.RawMessage
		}
		if err := json.Unmarshal(document.JSON, &object); err != nil {
			t.Fatalf("%s: %v", c, err)
		}
		if value := object.Spec[field]; object.Kind == kind && value != nil {
			values = append(values, string(value))
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}
