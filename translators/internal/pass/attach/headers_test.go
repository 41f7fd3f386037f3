package attach

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHeaderChangesDoNotAlterAnIdentity(t *testing.T) {
	t.Parallel()
	const conflict = " is an identity header of a guard of HTTPRoute/app/r, "
	set := func(name string) ir.HeaderChanges {
		return ir.HeaderChanges{Add: []ir.HeaderValue{{Name: name, Value: "1"}}}
	}
	remove := func(name string) ir.HeaderChanges { return ir.HeaderChanges{Remove: []string{name}} }
	platform := func(l layer) layer { return changed(l, func(p *ir.RoutePolicy) { p.Platform = true }) }
	changing := func(c ir.HeaderChanges) layer {
		return settingsLayer(levelHost, "headers", ir.TrafficSettings{RequestHeaders: &c})
	}
	login := layerWith(levelRoute, "p", passwordGuard)
	setsToken := layerWith(levelRoute, "p", guardOf("p", "externalAuth", ir.Feature{ExternalAuth: &ir.ExternalAuth{ResponseHeaders: []string{"authorization"}}}))
	replaceToken := set("authorization")
	replaceToken.Remove = []string{"authorization"}
	appended := changing(ir.HeaderChanges{Add: []ir.HeaderValue{{Name: "x-via", Append: true}}})
	// In want, "+" sets or adds a header, and "-" removes it.
	for name, c := range map[string]struct {
		layers        []layer
		want, warning string
	}{
		"another header":                      {[]layer{changing(set("x-team")), login}, "+x-team", ""},
		"set":                                 {[]layer{changing(set("x-user")), login}, "", "x-user" + conflict + "so the change is ignored there"},
		"remove":                              {[]layer{changing(remove("x-user")), login}, "", "x-user" + conflict + "so the change is ignored there"},
		"remove Authorization":                {[]layer{changing(remove("authorization")), setsToken}, "-authorization", ""},
		"replace Authorization":               {[]layer{changing(replaceToken), setsToken}, "-authorization", "authorization" + conflict + "so the change is ignored there"},
		"the platform sets":                   {[]layer{platform(changing(set("x-user"))), login}, "503", "x-user" + conflict + "so that route responds with 503"},
		"the platform removes":                {[]layer{platform(changing(remove("x-user"))), login}, "-x-user", "x-user" + conflict + "but is removed after that guard has set it"},
		"the platform's own guard":            {[]layer{platform(changing(set("x-user"))), platform(login)}, "", "x-user" + conflict + "so the change is ignored there"},
		"an addition keeps the route's value": {[]layer{appended, settingsLayer(levelRoute, "own", ir.TrafficSettings{RequestHeaders: new(set("x-via"))})}, "+x-via +x-via", ""},
		"one policy on two targets":           {[]layer{appended, {RoutePolicy: appended.RoutePolicy, level: levelRoute}}, "+x-via", ""},
	} {
		t.Run(name, func(t *testing.T) {
			a := newPass().attach(forwarding(ir.PathPrefix, "/", httpRef), c.layers, c.layers)
			var got []string
			if a.route.Direct != nil {
				got = append(got, fmt.Sprint(a.route.Direct.Status))
			}
			for _, h := range a.route.RequestHeaders.Add {
				got = append(got, "+"+h.Name)
			}
			for _, name := range a.route.RequestHeaders.Remove {
				got = append(got, "-"+name)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			wantMessages(t, a.diagnostics, c.warning)
		})
	}
}

var secretToken = ir.HeaderValue{Name: "x-token", SecretRef: ir.SecretRef{Namespace: "app", Name: "token"}}

func TestChallengeGetsNoHeaderFromASecret(t *testing.T) {
	t.Parallel()
	for _, namespace := range []string{"app", "other"} {
		t.Run(namespace, func(t *testing.T) {
			origin := httpRef
			origin.Namespace = namespace
			a := &attachedRoute{route: forwarding(ir.PathExact, challengePath, origin)}
			l := settingsLayer(levelRoute, "p", ir.TrafficSettings{RequestHeaders: &ir.HeaderChanges{Add: []ir.HeaderValue{secretToken}}})
			if got := newPass().requestChanges(a, l).Add; len(got) > 0 {
				t.Errorf("the route gets %v", got)
			}
			wantMessages(t, a.diagnostics)
		})
	}
}

func TestRouteOfAWasmModuleCannotReadASecretOfAnotherNamespace(t *testing.T) {
	t.Parallel()
	foreign := secretToken
	foreign.SecretRef.Namespace = "other"
	r := forwarding(ir.PathPrefix, "/", httpRef)
	r.RequestHeaders.Add = []ir.HeaderValue{foreign, secretToken}
	if got := secretHeaders(r); !slices.Equal(got, []ir.HeaderValue{secretToken}) {
		t.Errorf("got %v", got)
	}
}

func TestMirrorGetsASecretOnlyInItsNamespace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mirror ir.Mirror
		want   string
	}{
		"a Service of the namespace": {ir.Mirror{Cluster: "own"}, "with the Secret"},
		"an external server":         {ir.Mirror{Cluster: "external"}, "with the Secret"},
		"another namespace":          {ir.Mirror{Cluster: "foreign"}, "omitted"},
		"a missing cluster":          {ir.Mirror{Cluster: "missing"}, "unchanged"},
		"a deleted source":           {ir.Mirror{Cluster: "own", Origins: []ir.Origin{canaryRef}}, "unchanged"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPass()
			p.backends = map[string]*backend{}
			p.linked.Clusters = []*ir.Cluster{{Name: "external", Host: "copy.test"}, {Name: "foreign", Namespace: "other", Service: "web"}, {Name: "own", Namespace: "app", Service: "web"}}
			a := &attachedRoute{route: forwarding(ir.PathPrefix, "/", httpRef)}
			a.route.Forward.Mirrors = []ir.Mirror{c.mirror}
			p.separateMirrors(a, []ir.HeaderValue{secretToken})
			got := "unchanged"
			if mirrors := a.route.Forward.Mirrors; len(mirrors) == 0 {
				got = "omitted"
			} else if b := p.backends[mirrors[0].Cluster]; b != nil && len(b.cluster.SecretHeaders) == 1 {
				got = "with the Secret"
			}
			if got != c.want {
				t.Errorf("the mirror is %s, want %s", got, c.want)
			}
		})
	}
}
