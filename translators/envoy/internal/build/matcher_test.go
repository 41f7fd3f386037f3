package build

import (
	"slices"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
)

func TestEditFiltersVisitsOnlyTheFiltersWithThePrefix(t *testing.T) {
	t.Parallel()
	m := FirstMatch(Execute("own/default", IdleFilter()),
		When(HeaderPresent("a"), Execute("own/a", IdleFilter())),
		When(HeaderPresent("b"), Execute("other", IdleFilter())),
		When(HeaderPresent("c"), Skip()),
		When(HeaderPresent("d"), MatchAction(&compositev3.ExecuteFilterAction{DynamicConfig: &compositev3.DynamicConfig{Name: "own/ecds"}})),
	).GetMatcher()
	var got []string
	EditFilters(m, "own/", func(x *corev3.TypedExtensionConfig) { got = append(got, x.Name) })
	if want := []string{"own/a", "own/default"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
