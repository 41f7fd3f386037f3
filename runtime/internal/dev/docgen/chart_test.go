package docgen

import (
	"os"
	"strings"
	"testing"
)

func TestEveryChartValueHasADescription(t *testing.T) {
	t.Parallel()
	values, err := os.ReadFile("../../../deploy/chart/values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	page, err := ChartValues(string(values))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(page, "\n| `replicaCount` | `3` | The ") {
		t.Fatalf("the rows have another form:\n%s", page)
	}
	for row := range strings.SplitSeq(page, "\n") {
		if strings.HasSuffix(row, "|  |") {
			t.Errorf("add a comment above this key in values.yaml: %s", row)
		}
	}
}
