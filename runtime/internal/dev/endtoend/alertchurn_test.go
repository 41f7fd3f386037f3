package endtoend

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestAlertsUnderChurn scrapes pairs of replicas whose configuration changes all the time, and reads the history of the alerts.
func TestAlertsUnderChurn(t *testing.T) {
	t.Parallel()
	binary := kubetest.Program(t, "prometheus", "prometheus")
	var edits atomic.Int64
	var outage atomic.Bool
	// Each function returns the hash for a replica's nth scrape, or "" if the replica is down.
	current := func(int64) string { return fmt.Sprint(edits.Add(1)) }
	stuck := func(int64) string { return "old" }
	variant := func(name string) func(int64) string { return func(n int64) string { return fmt.Sprint(name, n/4) } }
	failing := func(int64) string {
		if outage.Load() {
			return ""
		}
		return "old"
	}
	jobs := map[string][2]func(int64) string{
		"churn": {current, current}, "stuck": {current, stuck}, "different": {variant("a"), variant("b")},
		"one-down": {stuck, failing}, "all-down": {failing, failing},
		// A removed pool has no targets either, which ends ChanceryPodDown.
		"x-pool-a-admin": {failing, failing},
	}
	rules, _ := filepath.Abs("../../../deploy/chart/monitoring/alerts.yaml")
	config := fmt.Sprintf("global: {scrape_interval: 250ms, evaluation_interval: 250ms}\nrule_files: [%q]\nscrape_configs:\n", rules)
	for job, replicas := range jobs {
		config += "- job_name: " + job + "\n  static_configs:\n"
		for _, hashAt := range replicas {
			var scrapes atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				hash := hashAt(scrapes.Add(1))
				if hash == "" {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				fmt.Fprintf(w, "chancery_ready 1\nchancery_config_info{hash=%q} 1\n", hash)
			}))
			t.Cleanup(server.Close)
			config += fmt.Sprintf("  - targets: [%q]\n", server.Listener.Addr())
		}
	}
	dir, p := t.TempDir(), prometheus(porttest.Free(t, 1)[0])
	kubetest.Background(t, binary, "--config.file", writeTo(t, dir, "config.yaml", config),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", fmt.Sprint("127.0.0.1:", p))
	testenv.Eventually(t, "ten scrapes of each replica", func() bool {
		n, _ := p.query("count_over_time(chancery_ready[1h]) >= 10")
		return n == 2*len(jobs)
	})
	outage.Store(true)
	want := []string{"all-down ChanceryPodDown", "all-down ChanceryPodsMissing", "different ChanceryConfigDiverged", "one-down ChanceryPodDown", "stuck ChanceryConfigDiverged",
		"x-pool-a-admin ChanceryPodDown"}
	testenv.Eventually(t, fmt.Sprint("exactly the alerts ", want), func() bool {
		var data struct {
			Result []struct{ Metric map[string]string }
		}
		p.get("query?query="+url.QueryEscape("count by (job, alertname) (ALERTS)"), &data)
		var got []string
		for _, r := range data.Result {
			got = append(got, r.Metric["job"]+" "+r.Metric["alertname"])
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
	if n, problem := p.query(`count_over_time(ALERTS{job="churn", alertname="ChanceryConfigDiverged"}[1h])`); n > 0 || problem != "" {
		t.Errorf("ordinary edits made ChanceryConfigDiverged pending %s", problem)
	}
}
