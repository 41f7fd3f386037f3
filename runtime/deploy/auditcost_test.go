package deploy_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// BenchmarkAuditRecord compares the CPU time for edits in a row among 3,000 routes, with and without the audit record. Both
// processes follow the same edits at the same time, so other load affects them alike. Neither writes statuses or runs an Envoy, which
// would lower the ratio. Use -benchtime 100x.
func BenchmarkAuditRecord(b *testing.B) {
	e := newEditedCluster(b, clusterWithCRDs(b), routeAPIs[0], "edits", 3000)
	start := func(flag string) *gateway {
		return entrypoint(b, e.cluster.Config(), e.ports[0], "--namespace", e.ns, "--envoy", "none", "--update-status=false", flag)
	}
	with, without := start("--audit-record=true"), start("--audit-record=false")
	awaitLog := func(g *gateway, text string, offset int) {
		kubetest.Eventually(b, waitTimeout, "the log has "+text, func(context.Context) bool { return strings.Contains(g.log.String()[offset:], text) })
	}
	idleUsage := func(g *gateway) time.Duration {
		g.awaitIdle()
		return g.usage().chancery.cpu
	}
	awaitLog(with, `"audit":"inventory"`, 0)
	awaitLog(without, "configuration published", 0)
	startWith, startWithout := idleUsage(with), idleUsage(without)
	for b.Loop() {
		e.version++
		offsetWith, offsetWithout := len(with.log.String()), len(without.log.String())
		e.Apply(e.route(101, 0, e.version))
		awaitLog(with, "configuration published", offsetWith)
		awaitLog(without, "configuration published", offsetWithout)
	}
	awaitLog(with, fmt.Sprintf(`"path":"/p%d"`, e.version), 0)
	usedWith, usedWithout := idleUsage(with)-startWith, idleUsage(without)-startWithout
	b.ReportMetric(usedWithout.Seconds()*1000/float64(b.N), "cpu-ms/op")
	b.ReportMetric(usedWith.Seconds()/usedWithout.Seconds(), "ratio")
}
