package audit

import (
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

var resultColors = map[string]reportformat.Color{
	fail: reportformat.Red, skipped: reportformat.Yellow, waived: reportformat.Cyan, pass: reportformat.Green,
}

// color returns the color of the most urgent result that occurs.
func (t totals) color() reportformat.Color {
	for _, outcome := range byUrgency {
		if t[outcome] > 0 {
			return resultColors[outcome]
		}
	}
	return ""
}

// paintResults colors the first column of the table of results. A color in a cell would break the alignment of the table.
func paintResults(table string, colored bool) string {
	var out strings.Builder
	for line := range strings.Lines(table) {
		outcome, _, _ := strings.Cut(line, " ")
		out.WriteString(resultColors[outcome].Paint(outcome, colored) + line[len(outcome):])
	}
	return out.String()
}
