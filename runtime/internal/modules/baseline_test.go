package modules

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var brokenRego = regoTranslator("broken", "", bufferGrant, "mutate contains")

func (p regoProcess) expectClosed(input string, want ...string) {
	p.t.Helper()
	r := p.settled(input)
	if r == nil {
		p.t.Fatal("the snapshot is withheld")
	}
	if got := slices.Sorted(slices.Values(closedRoutes(r))); !slices.Equal(got, want) {
		p.t.Errorf("%v are closed, want %v", got, want)
	}
}

func TestRestartClosesTheSameRoutesWithoutAModuleThatNeverLoaded(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	live := regoTranslator("live", "", bufferGrant, bufferFor("web", 1001))
	early, late := regoRoute("early", "web", ""), regoRoute("late", "web", "")
	p := startRego(t, state, nil)
	p.expectClosed(live)
	p.expectClosed(live+brokenRego+early, "/early")
	for range 2 {
		p.host.Close() // as in a crash
		p = startRego(t, state, nil)
		p.expectClosed(live+brokenRego+early, "/early")
		p.expectClosed(live+brokenRego+late, "/late")
	}
	p.expectClosed(live + late)
	if _, err := os.Stat(p.baselineFile()); err == nil {
		t.Error("the outdated file remains")
	}

	t.Log("The Translator is added while no process runs.")
	p.Close()
	p = startRego(t, state, nil)
	p.expectClosed(live+brokenRego+early+late, "/early")
	t.Log("The deleted Translator may have been the guard that the broken one replaces.")
	p.expectClosed(brokenRego, "/api", "/web")
}

func TestRestartWaitsForAModuleThatWasLive(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lost           []string
		isFileOutdated bool
	}{
		"its bytes are lost":       {lost: []string{"modules"}},
		"its record is lost":       {lost: []string{"accepted.json"}},
		"the baseline is lost too": {lost: []string{"accepted.json", "baseline.json"}},
		"the baseline predates it": {lost: []string{"modules"}, isFileOutdated: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state := t.TempDir()
			p := startRego(t, state, nil)
			p.expectClosed("")
			p.expectClosed(brokenRego)
			outdated, err := os.ReadFile(p.baselineFile())
			must(t, err)
			p.expectBuffer(brokenRego+regoTranslator("t", "", bufferGrant, bufferFor("web", 1001)), 1001)
			p.Close()
			if c.isFileOutdated {
				must(t, os.WriteFile(p.baselineFile(), outdated, 0o600))
			}
			for _, file := range c.lost {
				must(t, os.RemoveAll(filepath.Join(state, "modules", file)))
			}
			if startRego(t, state, nil).settled(brokenRego+regoTranslator("t", "", bufferGrant, "mutate contains")) != nil {
				t.Error("the process serves without the Translator")
			}
		})
	}
}

func TestRestartWaitsForAModuleThatMayReplaceALiveOne(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	p := startRego(t, state, nil)
	p.expectClosed(regoTranslator("live", "", bufferGrant, bufferFor("web", 1001)))
	p.Close()
	if r := startRego(t, state, nil).settled(brokenRego); r != nil {
		t.Errorf("the stored configuration is replaced by one that closes %v", closedRoutes(r))
	}
}

func TestOnlyEndpointsPassWhileANewRegoTranslatorLoads(t *testing.T) {
	t.Parallel()
	slice := func(service, address string) string {
		return fmt.Sprintf("\n---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 9000}], "+
			"metadata: {name: %s, namespace: shop, labels: {kubernetes.io/service-name: %[1]s}}, endpoints: [{addresses: [%s]}]}\n", service, address)
	}
	p := startRego(t, t.TempDir(), nil)
	p.expectBuffer(regoTranslator("old", "", bufferGrant, bufferFor("web", 1001))+slice("web", "10.0.0.1")+slice("api", "10.0.1.1"), 1001)
	mayLoad := make(chan struct{})
	p.options.Review = func(ctx context.Context, _ Change) error {
		select {
		case <-mayLoad:
		case <-ctx.Done():
		}
		return nil
	}
	edit := regoTranslator("new", "", bufferGrant, bufferFor("web", 1002)) + regoRoute("added", "web", "")
	withoutAPI := strings.Replace(regoSite, "kind: Service, metadata: {name: api", "kind: Service, metadata: {name: renamed", 1)
	for _, address := range []string{"10.0.0.2", "10.0.0.3"} {
		var r *translators.Result
		s := snapshotOf(t, withoutAPI+edit+slice("web", address))
		p.source.forward(t.Context(), s, func(s *snapshot.Snapshot) { r = p.compiler.Compile(s) })
		if r == nil {
			t.Fatal("the endpoints wait")
		}
		contains(t, "the endpoints", resourceText(t, r, ir.TypeEndpoint, ""), address, "10.0.1.1")
		contains(t, "the cluster", resourceText(t, r, ir.TypeCluster, "web"), ":1001")
		if routes := resourceText(t, r, ir.TypeRouteConfig, ""); strings.Contains(routes, "/added") || len(closedRoutes(r)) > 0 {
			t.Errorf("the routes have changed: %s", routes)
		}
	}
	close(mayLoad)
	r := p.awaitRego()
	contains(t, "the cluster", resourceText(t, r, ir.TypeCluster, "web"), ":1002")
	contains(t, "the routes", resourceText(t, r, ir.TypeRouteConfig, ""), "/added")
}
