package deploy_test

import (
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const teamGuide = "application-teams"

const wikiTeam = `
{apiVersion: v1, kind: Namespace, metadata: {name: wiki}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: wiki},
 spec: {owner: carla@example.com, namespaces: [wiki], hosts: [wiki.example.com], gateways: [chancery/public], backends: [%s/32], maxBufferedBytes: 1048576}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: carla, namespace: wiki}, subjects: [{kind: User, name: carla}],
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: chancery-tenant-edit}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: wiki}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: defaults, namespace: chancery},
 spec: {targetSelectors: [{tenants: [wiki]}], timeouts: {request: 15s}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: chancery},
 spec: {targetSelectors: [{tenants: [wiki]}], restrictedPaths: {prefixes: [/docs/admin], ipAllow: [192.0.2.0/24]}}}
`

// followTeamGuide runs the guide as a member of one namespace, and checks the responses that its text claims.
func (c *guideCluster) followTeamGuide(guides []*guidetest.Guide) {
	t := c.t
	c.client.Apply(fmt.Sprintf(wikiTeam, podIP))
	c.client.Apply(strings.Replace(fmt.Sprintf(shopEndpoints, c.shopPort, podIP), "namespace: shop", "namespace: wiki", 1))
	c.client.Allows("carla", "wiki", "create", "gateway.networking.k8s.io", "httproutes")
	member := c.cluster.Config()
	member.Impersonate.UserName = "carla"
	defer func(admin guidetest.Shell) { *c.shell = admin }(*c.shell)
	c.shell.Env = append(c.shell.Env, "KUBECONFIG="+kubetest.Kubeconfig(t, member))
	c.shell.After = nil
	c.shell.AfterStep = func(command, _ string) {
		switch {
		case command == "kubectl apply -f wiki.yaml":
			c.awaitWiki("/docs/start", 200)
			c.awaitWiki("/docs/admin", 403)
		case strings.Contains(command, "/docs/*"):
			c.awaitWiki("/docs/start", 404)
		case strings.HasSuffix(command, "route-policies=login"):
			c.awaitWiki("/docs/start", 503)
		case strings.HasSuffix(command, "route-policies-"):
			c.awaitWiki("/docs/start", 200)
		}
	}
	guide := guidetest.Find(t, guides, teamGuide)
	c.shell.Follow(guide)

	carla := kubetest.NewClient(t, member)
	exception := guide.File(t, "wiki-exception.yaml")
	if _, err := carla.TryApply(kubetest.Objects(t, []byte(exception))[0]); !apierrors.IsForbidden(err) {
		t.Errorf("a member's PolicyException got %v, want Forbidden", err)
	}
	c.client.Apply(exception)
	retries := kubetest.Objects(t, []byte(guide.File(t, "wiki-retries.yaml")))[0]
	testenv.Eventually(t, "the exception admits the change", func() bool {
		_, err := carla.TryApply(retries)
		return err == nil
	})
}

func (c *guideCluster) awaitWiki(path string, status int) {
	c.t.Helper()
	services, err := c.services.List(c.t.Context(), metav1.ListOptions{LabelSelector: "gateway.networking.k8s.io/gateway-name=public"})
	c.check(err)
	url := fmt.Sprintf("http://%s:%d%s", c.address, services.Items[0].Spec.Ports[0].TargetPort.IntValue(), path)
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, url, nil)
	c.check(err)
	request.Host = "wiki.example.com"
	testenv.Eventually(c.t, fmt.Sprint(path, " gets ", status), func() bool {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == status
	})
}
