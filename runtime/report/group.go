package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
)

const (
	// maxRepeats is how often identical diagnostics may occur before the text format groups them.
	maxRepeats = 3
	// maxErrorLocations is the number of locations that the text format lists for one error.
	maxErrorLocations = 10
	// maxVariants is the number of different warnings or notes that the text format prints for one code.
	maxVariants = 20
)

// text prints repeated diagnostics once. It prints every different error, and abbreviates the lists of locations, warnings and notes.
func text(w io.Writer, all []snapshot.Diagnostic, o Options) error {
	ds := reportformat.WithoutFollowUps(all, all)
	type category struct {
		severity     snapshot.Severity
		code, policy string
	}
	type content struct {
		category
		message, help string
	}
	contentOf := func(d snapshot.Diagnostic) content {
		return content{category{d.Severity, d.Code.ID, d.Policy}, d.Message, d.Help}
	}
	repeats, unprinted, printed := map[content][]int{}, map[category]int{}, map[category]int{}
	for i, d := range ds {
		c := contentOf(d)
		repeats[c] = append(repeats[c], i)
		unprinted[c.category]++
	}
	var b strings.Builder
	for i, d := range ds {
		c := contentOf(d)
		group, abbreviate := repeats[c], d.Severity != snapshot.Error
		if len(group) <= maxRepeats {
			group = []int{i}
		}
		if group[0] != i || abbreviate && printed[c.category] == maxVariants {
			continue
		}
		b.WriteString(Line(d, o.Colour))
		listed := maxErrorLocations
		if abbreviate {
			listed = maxRepeats
		}
		for n, j := range group[1:] {
			if n == listed-1 {
				fmt.Fprintf(&b, "    and %d more (%d in total); --format json lists all\n", len(group)-listed, len(group))
				break
			}
			fmt.Fprintf(&b, "    also %s\n", clean(strings.TrimSpace(ds[j].Position.String()+" "+about(ds[j]))))
		}
		printed[c.category]++
		unprinted[c.category] -= len(group)
		if rest := unprinted[c.category]; abbreviate && printed[c.category] == maxVariants && rest > 0 {
			fmt.Fprintf(&b, "    and %d more with code %s; --format json lists all\n", rest, c.code)
		}
	}
	if omitted := len(all) - len(ds); omitted > 0 {
		fmt.Fprintf(&b, "note: the rejected objects also cause %s; --format json lists all\n", Count(omitted, "warning"))
	}
	_, err := io.WriteString(w, b.String())
	return err
}
