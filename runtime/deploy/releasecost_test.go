package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// forbiddenPath is a Policy that denies routes for /p666.
const forbiddenPath = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: paths, namespace: release}, spec: {
 rego: "package chancery.route.paths\ndeny contains \"the path is forbidden\" if contains(json.marshal(input.route.match), \"/p666\")"}}`

// BenchmarkRelease stores 200 edits among 2,000 Ingresses, 20 at a time as Argo CD does. One in ten violates a policy. The webhook
// has the installed timeout and failure policy. Use -benchtime 1x.
func BenchmarkRelease(b *testing.B) {
	const routes, edits, clients = 2000, 200, 20
	api := routeAPIs[slices.IndexFunc(routeAPIs, func(api routeAPI) bool { return api.kind == "Ingress" })]
	e := newEditedCluster(b, clusterWithCRDs(b), api, "release", routes)
	e.Apply(forbiddenPath)
	g := e.start(b)
	a := guard(b, e.cluster, e.Client, e.ns, e.ports[2])
	a.editHook(func(hook map[string]any) { hook["timeoutSeconds"], hook["failurePolicy"] = int64(5), "Ignore" })
	g.awaitIdle() // The API server loads the change meanwhile.

	var wrong atomic.Int64
	apply := func(i int) {
		path, violates := e.version, i/clients == i%10
		if violates {
			path = 666
		}
		_, err := a.TryApply(kubetest.Objects(b, []byte(e.route(i, 0, path)))[0])
		if err != nil && !strings.Contains(err.Error(), "the path is forbidden") {
			b.Error(err)
		}
		if violates == (err == nil) {
			wrong.Add(1)
		}
	}
	const skipped = "chancery_admission_skipped_reviews_total"
	skippedBefore, cpuBefore := g.metric(skipped), g.usage().chancery.cpu
	for b.Loop() {
		e.version++
		var applying sync.WaitGroup
		for client := range clients {
			applying.Go(func() {
				for i := client; i < edits; i += clients {
					apply(i)
				}
			})
		}
		applying.Wait()
	}
	report := func(unit string, total float64) { b.ReportMetric(total/float64(b.N), fmt.Sprint(unit, "/op")) }
	report("skipped", g.metric(skipped)-skippedBefore)
	report("wrong", float64(wrong.Load()))
	report("abridged", float64(strings.Count(a.warned.take(), "short of time")))
	report("cpu-s", (g.usage().chancery.cpu - cpuBefore).Seconds())
}
