package problem

import "github.com/chancery-gateway/chancery/snapshot"

// IsFieldSetByPolicy selects the report of a field that a mutation or a ceiling has set.
func IsFieldSetByPolicy(c *snapshot.Code) bool {
	return c.ID == "CH-POLICY-064" || c.ID == "CH-POLICY-073"
}
