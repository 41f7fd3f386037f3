package envoy

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// envoyOmits matches as Envoy does.
var envoyOmits = regexp.MustCompile("^(?:" + omittedStats() + ")$").MatchString

// listedStats finds the lists of omitted statistics in the monitoring reference.
var listedStats = regexp.MustCompile(`(?s)\n### Omitted statistics\n.*?\n#`)

func omittedEnds() []string {
	return strings.Fields(strings.Join([]string{omittedOfSubscription, omittedOfConfig, omittedOfBackend, omittedByOrigin}, " "))
}

func readFromRepository(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestStatisticsAreOmittedByScopeAndWholeEnd(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"cluster.web_shop_80.update_success":                   true,
		"cluster.shop.lb_front.http1.response_flood":           true,
		"cluster.web_shop_80.external.upstream_rq_time":        true,
		"sds.shop/tls.version":                                 true,
		"http.ingress_http.rds.8080/clear.config_reload":       true,
		"cluster.web_shop_80.update_failure":                   false,
		"cluster.web_shop_80.external.upstream_rq_200":         false,
		"cluster.web_shop_80.upstream_rq_time":                 false,
		"cluster.web_shop_80.membership_healthy":               false,
		"cluster.web_shop_80.ClusterTrafficStats.initialized":  false,
		"cluster.web_shop_80.version_of_a_newer_envoy":         false,
		"cluster.web_shop_80.newer_version":                    false,
		"cluster.web_shop_80.http1_response_flood":             false,
		"cluster.update_success.upstream_rq_total":             false,
		"cluster.version.upstream_rq_total":                    false,
		"cluster.external.upstream_rq_time":                    false,
		"cluster.api.eu.internal.upstream_rq_time":             false,
		"sds.shop/tls.update_rejected":                         false,
		"http.ingress_http.rds.8080/clear.update_success":      false,
		"listener.0.0.0.0_8443.ssl.session_reused":             false,
		"listener_manager.lds.update_success":                  false,
		"cluster_manager.cds.init_fetch_timeout":               false,
		"http.ingress_http.tracing.cluster.web.update_success": false,
		"server.version": false,
	} {
		testenv.Same(t, name+" is omitted", envoyOmits(name), want)
	}
}

func TestReferenceListsTheOmittedStatistics(t *testing.T) {
	t.Parallel()
	var listed []string
	for line := range strings.Lines(listedStats.FindString(readFromRepository(t, "docs/reference/monitoring.md"))) {
		if cells := strings.Split(line, "|"); len(cells) > 2 {
			for _, quoted := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(cells[2], -1) {
				listed = append(listed, quoted[1])
			}
		}
	}
	testenv.Equal(t, "omitted statistics", slices.Sorted(slices.Values(listed)), slices.Sorted(slices.Values(omittedEnds())))
}

// namesOmitted reports whether a word is an omitted statistic: by its name in Prometheus or in Envoy, or by only its end, as in the
// filters with which Chancery reads a backend's statistics.
func namesOmitted(word string) bool {
	scopes := map[string]string{"envoy_cluster_": "cluster.web.", "envoy_sds_": "sds.tls.", "envoy_http_rds_": "http.web.rds.routes."}
	for prefix, scope := range scopes {
		if series, found := strings.CutPrefix(word, prefix); found {
			return slices.ContainsFunc(omittedEnds(), func(end string) bool { return isSeriesOf(series, end) && envoyOmits(scope+end) })
		}
	}
	end := strings.Trim(word, ".")
	return envoyOmits(end) || slices.Contains(omittedEnds(), end) && envoyOmits("cluster.web."+end)
}

// isSeriesOf reports whether the end of a name in Prometheus belongs to a statistic with that end.
func isSeriesOf(series, end string) bool {
	suffix, found := strings.CutPrefix(series, strings.ReplaceAll(strings.TrimPrefix(end, "default."), ".", "_"))
	return found && slices.Contains([]string{"", "_bucket", "_sum", "_count"}, suffix)
}

func TestNothingReadsAnOmittedStatistic(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"envoy_cluster_external_upstream_rq_time_bucket", "cluster.web.warming_state", ".upstream_cx_length_ms"} {
		testenv.Same(t, "the search finds "+word, namesOmitted(word), true)
	}
	words, searched := regexp.MustCompile(`[\w.]*_[\w.]*`), 0
	search := func(name string, entry fs.DirEntry, err error) error {
		isReader := slices.Contains([]string{".go", ".md", ".yaml", ".json"}, path.Ext(name)) && !strings.HasSuffix(name, "_test.go")
		if err != nil || entry.IsDir() || !isReader {
			return err
		}
		searched++
		for _, word := range words.FindAllString(listedStats.ReplaceAllString(readFromRepository(t, name), ""), -1) {
			if namesOmitted(word) {
				t.Errorf("%s reads %s, which Envoy omits by default; remove it from omittedstats.go and the reference", name, word)
			}
		}
		return nil
	}
	const readers = "docs/guides docs/reference runtime/deploy/chart/monitoring runtime/internal/proxy runtime/internal/server"
	for dir := range strings.FieldsSeq(readers) {
		if err := fs.WalkDir(os.DirFS("../.."), dir, search); err != nil {
			t.Fatal(err)
		}
	}
	if searched < 100 {
		t.Errorf("only %d files were searched", searched)
	}
}
