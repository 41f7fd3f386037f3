package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators"
)

// Warnings spends at most maxWarningWork on the comparison, and describes at most maxWarnings changes.
const (
	maxWarningWork = 1000
	maxWarnings    = 10
)

// Warnings describes how access widens, in lines that follow the word "access". Without exposure, it leaves out the requests that
// reached no backend before.
func (c *Comparer) Warnings(before, after *translators.Result, exposure bool) (lines []string) {
	compiler := after.Intermediate.Compiler
	if compiler == nil {
		return nil
	}
	tenant := func(namespace string) string { name, _ := compiler.Owner(namespace); return name }
	changes, incomplete := c.DiffWithin(before, after, tenant, maxWarningWork)
	changes = slices.DeleteFunc(changes, func(c Change) bool { return !exposure && c.Kind != Weakened })
	for _, change := range changes[:min(len(changes), maxWarnings)] {
		lines = append(lines, change.String())
	}
	if incomplete || len(changes) > maxWarnings {
		lines = append(lines, "may widen for more requests than are listed here; see `chancery diff --access`")
	}
	return lines
}

// Opening describes a request that a guard rejects before and that is certainly admitted after, like a line of Warnings. It returns
// "" if there is none. Its work has no bound, so that many new routes cannot hide one lost guard.
func (c *Comparer) Opening(before, after *translators.Result) string {
	oneTenant := func(string) string { return "" } // A move to another tenant's backend skips no guard.
	changes, _ := c.DiffWithin(before, after, oneTenant, 0)
	for _, change := range changes {
		skipsGuard := change.Kind == Weakened || change.wasDenied
		if skipsGuard && change.Certain {
			return change.String()
		}
	}
	return ""
}
