package preview

import "github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"

// ChangedSettings compares the effective settings of the two sides, including those of the partial routes.
func (c *Comparison) ChangedSettings() []plan.Change {
	changes := plan.Without(plan.Compare(c.old.compared, c.now.compared), c.now.Input.Unrendered)
	plan.NameTeams(changes, c.now.Admitter.Tenant)
	return changes
}
