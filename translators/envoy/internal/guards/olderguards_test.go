package guards

import (
	"strings"
	"testing"

	oauthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/oauth2/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestLuaStringEscapesAllButPlainASCII(t *testing.T) {
	t.Parallel()
	if got, want := luaValue("a\n\"\\é~"), `"a\010\034\092\195\169~"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A listener for an older local Envoy is converted again for an older remote proxy.
func TestFittingAListenerTwiceChangesNothing(t *testing.T) {
	t.Parallel()
	for _, name := range []string{SlotJWT.FilterName(), bodyFilter, LoginFilter, ReconnectFilter} {
		fit := FitGuardFilter(FixedFilters()[name], "scope")
		if fit == nil {
			t.Errorf("%s is not converted", name)
		} else if FitGuardFilter(fit, "scope") != nil {
			t.Errorf("%s is converted again", name)
		}
	}
	m := &hcmv3.HttpConnectionManager{HttpFilters: []*hcmv3.HttpFilter{FixedFilters()[bodyFilter]}}
	if !AddOlderFilters(m) || AddOlderFilters(m) || len(m.HttpFilters) != 3 {
		t.Errorf("got the filters %v", m.HttpFilters)
	}
}

func TestListenerWithoutGuardsNeedsNothingOnAnOlderEnvoy(t *testing.T) {
	t.Parallel()
	if AddOlderFilters(&hcmv3.HttpConnectionManager{}) {
		t.Error("filters were added")
	}
	if HasSlotLoader(&ir.Resource{}) {
		t.Error("the listener reads slots from ECDS")
	}
}

func TestFitRoutesClosesOnlyRoutesWithTheirOwnLogin(t *testing.T) {
	t.Parallel()
	const cause = ": their OIDC guards, context extensions, custom filters or many authentication filters require Envoy 1.40, but the version in use is 1.36"
	closed := func(names ...string) string {
		return `route "` + strings.Join(names, `" fails closed (503), route "`) + `" fails closed (503)`
	}
	login := build.Pack(&oauthv3.OAuth2PerRoute{})
	for name, tc := range map[string]struct {
		setting      *anypb.Any
		routes, want string
	}{
		"enabled slot":  {enabled(), "a", ""},
		"disabled slot": {switchedOff(LoginFilter), "a", ""},
		"own login":     {login, "a", closed("a") + cause},
		"many routes":   {login, "a b c d e f g", closed("a", "b", "c", "d", "e") + ", 2 more routes are affected" + cause},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := configWithSettings(map[string]*anypb.Any{LoginFilter: tc.setting}, strings.Fields(tc.routes)...)
			if _, got := FitRoutes(config, 36); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
