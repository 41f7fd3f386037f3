package ingress_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestIngressDefaultsLikeAnHTTPRoute(t *testing.T) {
	t.Parallel()
	const defaults = "{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: gw}, data: {defaults.yaml: 'ingressDefaults: HTTPRoute'}}"
	type result struct {
		discovery   ir.Discovery
		timeout     int64
		byClusterIP bool
	}
	for _, c := range []struct {
		name, class, annotations, other string
		want                            result
	}{
		{"Chancery's class", "chancery", "", "", result{ir.DiscoveryEDS, 0, false}},
		{"class of ingress-nginx", "nginx", "", "", result{ir.DiscoveryStrictDNS, 30000, true}},
		{"annotation of the Wasm module", "chancery", nginx + "proxy-body-size: 1m", "", result{ir.DiscoveryStrictDNS, 30000, true}},
		{"global timeout", "chancery", "", objecttest.Manifest("Module", "gw/ambassador", "config: {cluster_request_timeout_ms: 7}"), result{ir.DiscoveryEDS, 7, false}},
		{"ExternalName", "chancery", "", objecttest.Manifest("Service", "web", "type: ExternalName, externalName: b.test, ports: [{port: 80}]"),
			result{ir.DiscoveryStrictDNS, 0, false}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, emissary.Options{}, defaults, c.other, inClass(c.class, ingressDoc("shop", c.annotations, rules("a.test/")))).translateClaimed()
			r := f.Routes[0].Route
			wantValue(t, "discovery, timeout and cluster IP", result{f.Clusters[0].Discovery, r.Forward.TimeoutMillis, r.Defaults.ByClusterIP}, c.want)
		})
	}
}

func TestIngressInAClusterReachesEndpoints(t *testing.T) {
	t.Parallel()
	manifest := snapshot.Source{Position: snapshot.Position{File: "web.yaml"}, Text: []byte("name: web")}
	dump := snapshot.Source{Position: manifest.Position, Text: []byte("uid: u1")}
	byLabels := emissary.Options{HasLabelSelector: true}
	for _, c := range []struct {
		name, class, spec, uid string
		source                 snapshot.Source
		options                emissary.Options
		want                   bool
	}{
		{name: "cluster", class: "chancery", uid: "u1", want: true},
		{name: "manifest that replaces a Service of the cluster", class: "chancery", uid: "u1", source: manifest, want: true},
		{name: "file", class: "chancery", source: manifest},
		{name: "file that stands for a cluster", class: "chancery", source: manifest, options: emissary.Options{AssumesCluster: true}, want: true},
		{name: "dump", class: "chancery", uid: "u1", source: dump},
		{name: "sessionAffinity", class: "chancery", uid: "u1", spec: "sessionAffinity: ClientIP, "},
		{name: "no sessionAffinity", class: "chancery", uid: "u1", spec: "sessionAffinity: None, ", want: true},
		{name: "external name", class: "chancery", uid: "u1", spec: "type: ExternalName, externalName: b.test, "},
		{name: "class of ingress-nginx", class: "nginx", uid: "u1"},
		{name: "label selector that can hide a written EndpointSlice", class: "chancery", uid: "u1", options: byLabels},
		{name: "label selector, and a Service that selects pods", class: "chancery", uid: "u1", options: byLabels, spec: "selector: {app: web}, ", want: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, c.options, objecttest.Manifest("Service", "web", c.spec+"ports: [{port: 80}]"),
				inClass(c.class, ingressDoc("shop", "", rules("a.test/"))))
			service := w.snapshot.Get(snapshot.KindService, "app", "web")
			service.UID = c.uid
			service.Source = c.source
			wantValue(t, "endpoints", w.Lower(w.shop(), w.view()).Clusters[0].Discovery == ir.DiscoveryEDS, c.want)
		})
	}
}

func TestIngressKeepsTheClusterIPWithoutReadableEndpoints(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		forbidden []snapshot.GroupKind
		want      bool
	}{
		"Endpoints replace the slices": {[]snapshot.GroupKind{snapshot.KindEndpointSlice}, true},
		"neither kind":                 {[]snapshot.GroupKind{snapshot.KindEndpointSlice, snapshot.KindEndpoints}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, inClass("chancery", ingressDoc("shop", "", rules("a.test/"))))
			w.snapshot.Get(snapshot.KindService, "app", "web").UID = "u1"
			var errors []snapshot.Diagnostic
			for _, kind := range c.forbidden {
				errors = append(errors, snapshot.Diagnostic{Severity: snapshot.Error, Code: api.CodeNoValue, Object: snapshot.Ref{Group: kind.Group, Kind: kind.Kind}})
			}
			w.snapshot = w.snapshot.Derive(nil, nil, errors)
			wantValue(t, "endpoints", w.Lower(w.shop(), w.view()).Clusters[0].Discovery == ir.DiscoveryEDS, c.want)
		})
	}
}
