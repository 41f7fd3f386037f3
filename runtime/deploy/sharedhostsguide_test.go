package deploy_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const (
	sharedHostsGuide = "shared-hosts"
	teamsOfHost      = 10
)

const teamOnSharedHost = `
{apiVersion: v1, kind: Namespace, metadata: {name: %[1]s}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %[1]s}, spec: {ports: [{port: 80}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: %[3]d}], endpoints: [{addresses: [%[2]s]}],
 metadata: {name: web, namespace: %[1]s, labels: {kubernetes.io/service-name: web}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: %[1]s},
 spec: {parentRefs: [{name: public, namespace: chancery}], hostnames: [www.example.com],
        rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: web, port: 80}]}]}}
`

// TestSharedHostsGuideFailsNoRequest is like TestClusterGuides. It has its own cluster, because the guide needs one without Tenants.
func TestSharedHostsGuideFailsNoRequest(t *testing.T) {
	t.Parallel()
	guides := guidetest.ReadAll(t, "../..")
	c := startGuideCluster(t, guides)
	c.shell.Follow(guidetest.Find(t, guides, guidetest.Install))
	for i := range teamsOfHost {
		team := fmt.Sprint("team", i)
		address, port := backend(t, team)
		c.client.Apply(fmt.Sprintf(teamOnSharedHost, team, address, port))
	}
	services, err := c.services.List(t.Context(), metav1.ListOptions{LabelSelector: "gateway.networking.k8s.io/gateway-name=public"})
	c.check(err)
	traffic := &teamTraffic{port: services.Items[0].Spec.Ports[0].TargetPort.IntValue()}
	traffic.address.Store(new(c.address))
	testenv.Eventually(t, "all teams are served", func() bool { return traffic.round(t.Context()) == nil })

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { traffic.run(ctx, t) })
	defer running.Wait()
	defer cancel()
	c.shell.AfterStep = func(command, _ string) {
		switch {
		case strings.HasPrefix(command, "helm upgrade"):
			c.rollOut(traffic)
		case command == "cat tenants.yaml", command == "kubectl apply -f tenants.yaml": // "helm upgrade" follows.
			c.removeWebhooks()
		}
		testenv.AwaitMore(t, 2, "rounds of requests", traffic.rounds.Load)
	}
	c.shell.Follow(guidetest.Find(t, guides, sharedHostsGuide))

	printed, err := os.ReadFile(filepath.Join(c.shell.Dir, "tenants.yaml"))
	c.check(err)
	testenv.Same(t, "Tenants with a team's path", strings.Count(string(printed), "prefix: /team"), teamsOfHost)
	testenv.Same(t, "Tenants, with those of shop, site and wiki", strings.Count(string(printed), "kind: Tenant"), teamsOfHost+3)
}

// rollOut replaces the pod as a Deployment does: the old one stops after the new one has taken over the traffic.
func (c *guideCluster) rollOut(traffic *teamTraffic) {
	old := c.pod
	c.address = strings.NewReplacer("127.89.", "127.90.", "127.90.", "127.89.").Replace(c.address)
	c.pod = startRelease(c.t, c.cluster, c.client, "chancery", "chancery", "--bind-address", c.address)
	c.pod.ready()
	traffic.address.Store(new(c.address))
	c.updateLoadBalancer()
	testenv.AwaitMore(c.t, 2, "rounds of requests", traffic.rounds.Load)
	old.stop()
}

// teamTraffic requests the path of each team from the current pod.
type teamTraffic struct {
	address atomic.Pointer[string]
	port    int
	rounds  atomic.Int64
}

func (x *teamTraffic) run(ctx context.Context, t *testing.T) {
	for ctx.Err() == nil {
		if err := x.round(ctx); err != nil && ctx.Err() == nil {
			t.Errorf("round %d: %v", x.rounds.Load(), err)
		}
		x.rounds.Add(1)
	}
}

func (x *teamTraffic) round(ctx context.Context) error {
	for i := range teamsOfHost {
		testenv.PaceTraffic()
		if err := x.request(ctx, fmt.Sprint("team", i)); err != nil {
			return err
		}
	}
	return nil
}

func (x *teamTraffic) request(ctx context.Context, team string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d/%s/page", *x.address.Load(), x.port, team), nil)
	if err != nil {
		return err
	}
	request.Host = "www.example.com"
	request.Close = true // A later pod has the address of the first again.
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if string(body) != team+" /"+team+"/page" {
		return fmt.Errorf("%s got status %d and %q", team, response.StatusCode, body)
	}
	return nil
}
