package deploy_test

import (
	"fmt"
	"path/filepath"
	"testing"
)

// docs/guides/install.md names the oldest version.
const oldestHelm, newestHelm = "3.16.4", "4.2.0"

func TestChartRendersWithOldestAndNewestHelm(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("chart/values*.yaml")
	if err != nil || len(files) < 3 {
		t.Fatal(files, err)
	}
	for _, version := range []string{oldestHelm, newestHelm} {
		render := func(file string) string {
			out, err := helmOfVersion(t, version, "template", "r", "chart", "--kube-version=1.36.0", "--values", file)
			return fmt.Sprint(out, err)
		}
		for _, file := range files {
			expectText(t, render(file), "kind: Deployment", "<nil>")
		}
		for value, want := range map[string]string{`1.2`: "minTLSVersion: 1.2", `"1.2"`: `minTLSVersion: "1.2"`, `1.4`: "!kind: Deployment"} {
			expectText(t, render(valuesFile(t, "ingressClientSettings: {minTLSVersion: "+value+"}")), want)
		}
	}
}
