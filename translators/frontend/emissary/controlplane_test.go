package emissary

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

func TestControlPortBackends(t *testing.T) {
	front := New(Options{ControlPorts: []uint32{8001}, PlatformNamespaces: []string{"platform"}})
	for backend, control := range map[string]bool{
		"127.0.0.1:8001": true, "http://127.9.9.9:08001/": true, "0.0.0.0:8001": true, "[::1]:8001": true, "[::ffff:7f00:1]:8001": true,
		"LocalHost:8001": true, "a.localhost.:8001": true, "%6cocalhost:8001": true,
		"127.0.0.1:9000": false, "shop:8001": false, "10.0.0.1:8001": false,
	} {
		for _, spec := range []any{
			&api.MappingSpec{Prefix: "/", Service: backend}, &api.MappingSpec{Prefix: "/", Service: backend, Shadow: true},
			&api.TCPMappingSpec{Port: 9999, Service: backend},
		} {
			for _, namespace := range []string{"team", "platform", "default"} {
				out := front.Lower(&snapshot.Object{Ref: snapshot.Ref{Namespace: namespace, Name: "x"}, Spec: spec}, snapshot.NewView(snapshot.Empty()))
				reported := slices.ContainsFunc(out.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == codeControlPort })
				if want := control && namespace == "team"; reported != want || (len(out.Clusters) == 0) != want {
					t.Errorf("%T to %s in %s: reported %t, %d clusters", spec, backend, namespace, reported, len(out.Clusters))
				}
			}
		}
	}
}

func TestControlPortOfOwnServices(t *testing.T) {
	front := New(Options{ControlPorts: []uint32{8877}, Namespace: "dev"})
	for host, want := range map[string]bool{
		"admin.dev": true, "admin.dev.svc": true, "admin.dev.svc.corp.local.": true, "pod.admin.dev.svc.cluster.local": true,
		"admin": false, "admin.shop.svc": false, "example.dev.": false, "api.example.dev": false,
	} {
		o := &snapshot.Object{Ref: snapshot.Ref{Namespace: "team", Name: "x"}, Spec: &api.MappingSpec{Prefix: "/", Service: host + ":8877"}}
		found := front.Lower(o, snapshot.NewView(snapshot.Empty())).Diagnostics
		if slices.ContainsFunc(found, func(d snapshot.Diagnostic) bool { return d.Code == codeControlPort }) != want {
			t.Errorf("%s: want rejected=%t, got %v", host, want, found)
		}
	}
}

func TestOnlyPlatformModuleRetargetsProbes(t *testing.T) {
	front := New(Options{ControlPorts: []uint32{8001}})
	spec := &api.ModuleSpec{Config: map[string]any{"liveness_probe": map[string]any{"enabled": true, "service": "alias.test:8001", "rewrite": "/"}}}
	for namespace, want := range map[string]string{"default": "alias.test:8001/", "team": "127.0.0.1:8877/ambassador/v0/check_alive"} {
		p := front.newSettings(&snapshot.Object{Ref: snapshot.Ref{Namespace: namespace, Name: moduleName}, Spec: spec}, nil).probes[0]
		if got := p.service + p.rewrite; got != want {
			t.Errorf("%s: the probe routes to %s, want %s", namespace, got, want)
		}
	}
}

func TestAnnotationCannotClaimControlPlaneAccess(t *testing.T) {
	carrier := &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "team", Name: "s"}}
	for backend, want := range map[string]int{"127.0.0.1:8001": 0, "alias.test:8001": 1} {
		o := &snapshot.Object{Ref: snapshot.Ref{Namespace: "default", Name: "x"}, Parent: carrier, Spec: &api.MappingSpec{Prefix: "/", Service: backend}}
		clusters := New(Options{ControlPorts: []uint32{8001}}).Lower(o, snapshot.NewView(snapshot.Empty())).Clusters
		if len(clusters) != want || want == 1 && !slices.Contains(clusters[0].Origins, carrier.Ref) {
			t.Errorf("%s: got %d clusters, want %d with the Service as an origin", backend, len(clusters), want)
		}
	}
}
