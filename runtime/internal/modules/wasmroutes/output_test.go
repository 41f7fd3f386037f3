package wasmroutes

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// lowerMapping translates the Mapping shop/m with a module that returns the outcome of call. Port 8001 is a control plane port.
func lowerMapping(t *testing.T, m wasm.Handle, call func(wasm.Unit) wasm.Outcome) *ir.Fragments {
	t.Helper()
	return lowerMappingWith(t, emissary.Options{Namespace: "platform", ControlPorts: []uint32{8001}}, m, call)
}

func lowerMappingWith(t *testing.T, options emissary.Options, m wasm.Handle, call func(wasm.Unit) wasm.Outcome) *ir.Fragments {
	t.Helper()
	o := mapping(t, "shop/m")
	objects := snapshotOf(o, object(t, "v1", "Secret", "shop/users", "stringData: {a: b}"), object(t, "v1", "Secret", "shared/users", "stringData: {a: b}"),
		secretreach.Record("", "chancery-secrets", secretreach.Unbound))
	s := New([]translators.FrontEnd{emissary.New(options)})
	s.Begin(objects, objects, []wasm.Handle{m}, func(_ wasm.Handle, u wasm.Unit) wasm.Outcome { return call(u) })
	f, ok := s.Lower(o, snapshot.NewView(objects))
	if !ok {
		t.Fatal("the module does not claim the Mapping")
	}
	return f
}

func editing(t *testing.T, edit func(*document)) func(wasm.Unit) wasm.Outcome {
	return func(u wasm.Unit) wasm.Outcome {
		items := slices.Clone(u.Items())
		var d document
		err := json.Unmarshal(items[0].Value, &d)
		if err == nil {
			edit(&d)
			items[0].Value, err = json.Marshal(d)
		}
		if err != nil {
			t.Fatal(err)
		}
		return wasm.Outcome{Changed: true, Items: items}
	}
}

var allMappings = abi.Attachment{Always: []string{"Mapping.getambassador.io"}}

func TestGuardWithASecretOutOfReachClosesItsRoute(t *testing.T) {
	addGuard := editing(t, func(d *document) {
		d.Routes[0].Route.Features = []*ir.Feature{{BasicAuth: &ir.BasicAuth{Users: ir.SecretRef{Name: "users"}}}}
	})
	for namespace, closed := range map[string]bool{"platform": true, "shop": false} {
		t.Run(namespace, func(t *testing.T) {
			f := lowerMappingWith(t, emissary.Options{Namespace: namespace, CertsSingleNamespace: true}, handle(t, allMappings), addGuard)
			reported := strings.Contains(fmt.Sprint(f.Diagnostics), "shop/users is out of reach")
			if forwards := f.Routes[0].Route.Forward != nil; forwards == closed || reported != closed {
				t.Errorf("the route forwards: %t, with %v", forwards, f.Diagnostics)
			}
		})
	}
}

func TestOutputThatAModuleMayReturn(t *testing.T) {
	m := handle(t, allMappings)
	route := func(edit func(*ir.Route)) func(*document) { return func(d *document) { edit(d.Routes[0].Route) } }
	feature := func(f *ir.Feature) func(*document) { return route(func(r *ir.Route) { r.Features = []*ir.Feature{f} }) }
	users := func(namespace string) func(*document) {
		return feature(&ir.Feature{BasicAuth: &ir.BasicAuth{Users: ir.SecretRef{Namespace: namespace, Name: "users"}}})
	}
	auth := func(s ir.Service) func(*document) {
		return feature(&ir.Feature{ExternalAuth: &ir.ExternalAuth{Service: s}})
	}
	moveTo := func(b backend) func(*document) { return func(d *document) { d.Clusters[0].Backend = &b } }
	for name, c := range map[string]struct {
		edit func(*document)
		// problem is a part of the error that closes the route, or "" if the route forwards.
		problem string
	}{
		"a timeout":              {route(func(r *ir.Route) { r.Forward.TimeoutMillis = 1 }), ""},
		"a cluster setting":      {func(d *document) { d.Clusters[0].HTTP2 = true }, ""},
		"another backend":        {moveTo(backend{Service: "other", Port: 80}), ""},
		"an own Secret":          {users(""), ""},
		"an auth server":         {auth(ir.Service{URL: "http://auth:8001"}), ""},
		"a foreign Secret":       {users("shared"), "must be in namespace shop"},
		"a foreign certificate":  {func(d *document) { d.Clusters[0].TLS = &ir.UpstreamTLS{Certificate: "shared/cert"} }, "does not use"},
		"a foreign cluster":      {route(func(r *ir.Route) { r.Forward.Clusters[0].Cluster = "foreign" }), "not in the list"},
		"a foreign mirror":       {route(func(r *ir.Route) { r.Forward.Mirrors = []ir.Mirror{{Cluster: "foreign"}} }), "not in the list"},
		"a foreign auth cluster": {auth(ir.Service{Cluster: "foreign"}), "not in the list"},
		"a raw address":          {func(d *document) { d.Clusters[0].Host = "192.0.2.1" }, "must be given in backend"},
		"a raw endpoint set":     {func(d *document) { d.Clusters[0].EndpointSet = "k8s/shared/db/80" }, "must be given in backend"},
		"a control port backend": {moveTo(backend{Host: "127.0.0.1", Port: 8001}), "control plane port"},
		"a control port server":  {auth(ir.Service{URL: "http://127.0.0.1:8001"}), "control plane port"},
		"an unknown route":       {func(d *document) { d.Routes[0].ID = 2 }, "id of a route in the input"},
		"an unknown host":        {func(d *document) { d.Hosts = []host{{Name: "bank.test"}} }, "not in the input"},
		"two actions":            {route(func(r *ir.Route) { r.Direct = &ir.DirectResponse{Status: 200} }), "exactly one of"},
		"a large response": {route(func(r *ir.Route) {
			r.Forward, r.Direct = nil, &ir.DirectResponse{Status: 200, Body: strings.Repeat("x", 4097)}
		}),
			"failed: invalid output: routes[0]: CH-ENVOY-016: direct_response.body: the size is 4097 bytes, and Envoy's limit is 4096"},
		"an invalid regex": {route(func(r *ir.Route) { r.Match.PathKind, r.Match.Path = ir.PathRegex, "(" }), "regular expression"},
		"a null feature":   {feature(nil), "null"},
		"an empty feature": {feature(&ir.Feature{}), "exactly one configuration"},
	} {
		f := lowerMapping(t, m, editing(t, c.edit))
		r, report := f.Routes[0].Route, fmt.Sprint(f.Diagnostics)
		switch {
		case c.problem == "" && (r.Forward == nil || len(f.Diagnostics) > 0):
			t.Errorf("%s: the route does not forward: %s", name, report)
		case c.problem != "" && (r.Direct == nil || r.Direct.Status != 503 || len(f.Clusters) > 0 || !strings.Contains(report, c.problem)):
			t.Errorf("%s: want a closed route and %q, got %+v and %s", name, c.problem, r, report)
		}
	}
}

// Later stages exempt routes that are marked Own from guards, and attach policies and tenant rules by the origins.
func TestModuleCannotForgeTheOwnerOfARoute(t *testing.T) {
	forged := []ir.Origin{{Group: "getambassador.io", Kind: "Module", Namespace: "platform", Name: "ambassador"}}
	f := lowerMapping(t, handle(t, allMappings), editing(t, func(d *document) {
		r := d.Routes[0].Route
		r.Own, r.Origins, d.Clusters[0].Origins = true, forged, forged
		r.Features = []*ir.Feature{{BodyLimit: &ir.BodyLimit{}, Origins: forged}}
	}))
	r, want := f.Routes[0].Route, []ir.Origin{mapping(t, "shop/m").Ref}
	if r.Own || r.Forward == nil {
		t.Fatalf("route = %+v: %v", r, f.Diagnostics)
	}
	for _, origins := range [][]ir.Origin{r.Origins, r.Features[0].Origins, f.Clusters[0].Origins} {
		if !slices.Equal(origins, want) {
			t.Errorf("origins = %v, want %v", origins, want)
		}
	}
}

func TestFailureOfAModuleClosesItsRoutes(t *testing.T) {
	m, failure := handle(t, allMappings), errors.New("trap")
	finding := func(severity string) wasm.Outcome {
		return wasm.Outcome{Findings: []wasm.Finding{{Diagnostic: abi.Diagnostic{Severity: severity, Message: "x"}}}}
	}
	for name, c := range map[string]struct {
		outcome wasm.Outcome
		closed  bool
	}{
		"no change":      {wasm.Outcome{}, false},
		"a warning":      {finding("warning"), false},
		"an error":       {finding("error"), true},
		"a trap":         {wasm.Outcome{Excluded: []wasm.Exclusion{{Failure: wasm.Failure{Err: failure}}}}, true},
		"a host failure": {wasm.Outcome{Failures: []wasm.Failure{{Err: failure}}}, true},
		"removed items":  {wasm.Outcome{Changed: true}, true},
	} {
		f := lowerMapping(t, m, func(wasm.Unit) wasm.Outcome { return c.outcome })
		if r := f.Routes[0].Route; r.Rejects() != c.closed || r.Match.Path != "/" {
			t.Errorf("%s: route = %+v: %v", name, r, f.Diagnostics)
		}
	}
}
