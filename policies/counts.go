package policies

import "sync/atomic"

// Counts holds the total work of an Admitter. Tests assert on it instead of on time.
type Counts struct {
	// Evaluated is the number of objects that policies were evaluated on, and Converted the number converted to OPA values.
	Evaluated, Converted atomic.Int64
	// Routes is the number of routes and hosts that were evaluated.
	Routes atomic.Int64
	// Loaded is the number of policy sets built, and Compiled the number of units (the platform's, or one tenant's) compiled
	// for them.
	Loaded, Compiled int
}
