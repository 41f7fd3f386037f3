package ingress_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func createdOn(day int) string {
	return fmt.Sprintf("creationTimestamp: '2000-01-%02dT00:00:00Z'", day)
}

func formatListeners(f *ir.Fragments) string {
	var names []string
	for _, l := range f.Listeners {
		names = append(names, l.Name)
	}
	return strings.Join(names, " ")
}

func TestListenerReplacesDefaultListeners(t *testing.T) {
	t.Parallel()
	const adopts = ", annotations: {chancery.dev/adopt-classless: 'true'}"
	listener := func(fields string) string {
		spec := fields + "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"
		return withMetadata(objecttest.Manifest("Listener", "gw/http", spec), createdOn(5))
	}
	created := func(name string, day int) string {
		return withMetadata(ingressDoc(name, "", rules("a.test/")), createdOn(day))
	}
	own := classDoc("installed", createdOn(1)+adopts, "chancery.dev/ingress-controller")
	for _, c := range []struct {
		name string
		docs []string
		want string
	}{
		{"Listener of another installation", []string{listener("ambassador_id: [other], "), created("a", 2)}, "gw/default:http gw/default:https"},
		{"Listener after an Ingress", []string{own, listener(""), created("a", 2)}, "gw/default:https"},
		{"Listener before every Ingress", []string{own, listener(""), created("a", 6)}, ""},
		{"Listener between two Ingresses", []string{own, listener(""), created("a", 6), created("b", 2)}, "gw/default:https"},
		{"Listener on the HTTPS port", []string{own, strings.Replace(listener(""), "8080", "8443", 1), created("a", 2)}, "gw/default:http"},
		{"Listener before the installation", []string{strings.Replace(own, createdOn(1), createdOn(6), 1), listener(""), created("a", 2)}, ""},
		{"Ingress after its class and the Listener", []string{own, listener(""), inClass("installed", created("a", 6))}, ""},
		{"only an Ingress of another controller", []string{inClass("other", created("a", 2))}, ""},
		{"older class of another controller", []string{classDoc("other", createdOn(1)+adopts, "example.com/other"), listener(""), created("a", 2)}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, c.docs...)
			wantValue(t, "listeners", formatListeners(w.Ambient(w.view())), c.want)
		})
	}
}

func TestHTTP3AddsAUDPListener(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", "", rules("a.test/")),
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: gw}, data: {client.yaml: 'http3: true'}}")
	wantValue(t, "listeners", formatListeners(w.Ambient(w.view())), "gw/default:http gw/default:https gw/default:https-udp")
}

func TestOnlyUnreadableDefaultsMakeTheClientAddressUnknown(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]bool{"gw/chancery-defaults": true, "gw/other": false, "app/chancery-defaults": false} {
		t.Run(id, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, ingressDoc("shop", "", rules("a.test/")))
			ref := objecttest.WithSpec(snapshot.KindConfigMap, id, nil).Ref
			w.snapshot = w.snapshot.Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Error, Object: ref}})
			wantValue(t, "unknown", w.Ambient(w.view()).Listeners[0].UnknownClientAddress, want)
		})
	}
}
