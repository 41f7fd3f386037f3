package envoy

import (
	"slices"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestBackendsOfASharedTableDoNotReceiveTheChainsLabel(t *testing.T) {
	t.Parallel()
	for config, want := range map[*ir.RouteConfig][]string{
		{Name: "own"}: nil,
		{Name: "shared", Sources: map[string]*ir.RouteConfig{"a": {Name: "a"}}}: {ir.LabelHeader},
	} {
		var got routev3.RouteConfiguration
		if err := proto.Unmarshal(frameOf(config, hostSummary{}, &checks.Errors{}).tail, &got); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got.RequestHeadersToRemove, want) {
			t.Errorf("%s removes %q, want %q", config.Name, got.RequestHeadersToRemove, want)
		}
	}
}
