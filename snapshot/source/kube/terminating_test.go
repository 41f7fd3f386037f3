package kube

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestTerminatingNamespaceLeavesInOneStep(t *testing.T) {
	t.Parallel()
	cs, stored := newClusterState(), map[string]*decodedObject{}
	cs.ownNamespace = "own"
	apply := func(format string, args ...any) {
		o := kubetest.Objects(t, fmt.Appendf(nil, format, args...))[0]
		decoded := decode(o, false)
		cs.replace(stored[o.GetName()], decoded)
		stored[o.GetName()] = decoded
	}
	remove := func(names ...string) {
		for _, name := range names {
			cs.replace(stored[name], nil)
			delete(stored, name)
		}
	}
	expect := func(step, want string) *snapshot.Snapshot {
		t.Helper()
		s, _ := cs.snapshot()
		var names []string
		for _, kind := range s.Kinds() {
			for o := range s.List(kind) {
				names = append(names, o.Name)
			}
		}
		slices.Sort(names)
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: got %q, want %q", step, got, want)
		}
		return s
	}
	const (
		terminating = `{apiVersion: v1, kind: Namespace, metadata: {name: %s, deletionTimestamp: "2026-01-01T00:00:00Z"}}`
		mapping     = `{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s}, spec: {prefix: %s, service: web}}`
		embedded    = `{apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: embedded, prefix: /e, service: web}`
	)
	apply(`{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: auth, namespace: own}, spec: {auth_service: auth}}`)
	apply(`{apiVersion: v1, kind: Service, metadata: {name: web, namespace: team, annotations: {getambassador.io/config: %q}}, spec: {}}`, embedded)
	apply(mapping, "route", "team", "/")
	apply(mapping, "unreadable", "team", "[]")
	apply(mapping, "other", "elsewhere", "/")
	expect("at first", "auth embedded other route web")

	apply(terminating, "team")
	found := expect("the namespace terminates", "auth other team web").Findings()
	if len(found) != 1 || found[0].Code != codeTerminating {
		t.Errorf("diagnostics: %v", found)
	}
	remove("team")
	apply(mapping, "route", "team", "/late")
	expect("the watch of routes lags", "auth other web")
	remove("route", "unreadable", "web")
	if found := expect("all is deleted", "auth other").Findings(); len(found) > 0 {
		t.Errorf("diagnostics remain: %v", found)
	}
	apply(mapping, "route", "team", "/")
	expect("the name is used again", "auth other route")

	apply(terminating, "own")
	remove("auth")
	expect("Chancery's namespace terminates", "auth other own route")
	remove("own")
	expect("Chancery's namespace is gone", "other route")
}
