package reportformat

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"
)

// SingleLine replaces the control characters that a tenant can put into a message.
func SingleLine(text string) string {
	return strings.TrimSpace(strings.Join(strings.FieldsFunc(text, unicode.IsControl), " "))
}

// Linef writes one line of a report. Control characters become spaces, so that the text of an object cannot add a line.
func Linef(w io.Writer, format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	fmt.Fprintln(w, strings.Repeat(" ", indentOf(line))+SingleLine(line))
}

// converted matches the cells that a spreadsheet would read as a formula, number, date or boolean.
var converted = regexp.MustCompile(`(?i)^([-=+@\d]|(true|false)$)`)

// CSV writes rows whose cells stay text in a spreadsheet. It modifies the rows.
func CSV(w io.Writer, rows [][]string) error {
	for _, row := range rows {
		for i := range row {
			row[i] = SingleLine(row[i])
			if converted.MatchString(row[i]) {
				row[i] = "'" + row[i]
			}
			// Some spreadsheets also start a cell after a semicolon, which is valid in a path.
			row[i] = innerFormula.ReplaceAllString(row[i], ";'$1")
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

var innerFormula = regexp.MustCompile(`;("*[-=+@])`)

// Table aligns rows below their titles, which spaces separate. It omits the empty columns, and is "" without rows.
func Table(titles string, rows [][]string) string {
	if len(rows) == 0 {
		return ""
	}
	header := strings.Fields(titles)
	var columns []int
	for i := range header {
		if slices.ContainsFunc(rows, func(row []string) bool { return row[i] != "" }) {
			columns = append(columns, i)
		}
	}
	var text strings.Builder
	table, cells := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0), make([]string, len(columns))
	for _, row := range append([][]string{header}, rows...) {
		for n, i := range columns {
			cells[n] = cmp.Or(SingleLine(row[i]), "-")
		}
		_, _ = io.WriteString(table, strings.Join(cells, "\t")+"\n") // A Builder does not fail.
	}
	_ = table.Flush()
	return WithoutCommands(text.String())
}
