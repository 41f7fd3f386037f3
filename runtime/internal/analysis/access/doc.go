// Package access compares two compiled programs and finds the requests that the second lets through more easily than the
// first. It can also close exactly those requests.
//
// The first program is the baseline ("base", "was"), and the second is the next program ("next", "now"). Callers choose them:
//
//	Caller               Baseline                           Next program
//	diff --access        the old manifests                  the new manifests
//	the evaluator        what the rejected objects ask for  their fallbacks, which would be served
//	Removed              the new configuration              the old configuration
//
// For the evaluator, "was" is therefore the user's newest edit, and "now" is often the older version.
//
// # How the comparison works
//
// [Comparer.Compare] follows Envoy's routing on both sides at once. Suppose that the baseline has /admin behind a login and an
// open /, and that the next program has only /.
//
//  1. Pair the filter chains that accept the same port, transport and TLS server name. Each pair is a connection.
//  2. Pair the virtual hosts that the two chains choose for the same host.
//  3. Pair each route of the next program with the baseline routes whose requests it might take: / with /admin, and / with /.
//  4. Compare the guards and backends of each pair. The first pair has lost the login, so it becomes a candidate.
//  5. Ask the solver for a request that matches both routes, and no earlier route on either side. It finds GET /admin, so the
//     candidate becomes a [Widening].
//
// Not every Widening is a problem; a request may just reach another backend behind the same guards. [Widening.Opens] selects those
// that the evaluator passes to a [Closer]. [Comparer.Diff] selects those that a reviewer sees, and also compares the paths that
// backends receive.
//
// # Rules for changes
//
//   - When in doubt, report. Guards that cannot be ordered count as weaker (Weakening.Replaced). A search that reaches its limit,
//     which takes complex regular expressions, counts as successful (Widening.Uncertain).
//   - An index or a quick test may keep too many pairs, because the solver removes them. It must never drop a real pair.
//   - A closing route may match more requests of the open route than necessary, never fewer.
//   - Results are cached by the pointers of IR nodes. If a decision reads anything else, add it to tableKey.
//   - Hosts with unchanged routes are not compared (unchanged.go). If such a route can widen, keepsChainGuards must be false.
//
// The comparison covers requests with at most one value per header.
//
// # Reading order
//
//  1. The steps above: access.go, connection.go, hosts.go, rule.go and routes.go. lookup.go models Envoy's choice of a filter chain
//     and a virtual host. servernames.go handles status 421. responses.go is step 4 for a route with a fixed response or a redirect.
//  2. The meaning of "weaker": the package strength, then guards.go, tls.go, restrictedpaths.go,
//     policychanges.go, requestheaders.go and patches.go.
//  3. Closing requests: closing.go and narrow.go. selector.go and area.go find requests to close without a second program.
//  4. Reports: report.go, describe.go, newroutes.go and spellings.go. For backend paths: rewrite.go, backends.go and
//     backendpaths.go. For other ways to a backend: bypasses.go and bluegreen.go. For the Pods behind a Service: places.go,
//     workloads.go, destinations.go and sharedplaces.go. removed.go uses the comparison to find what answers
//     the requests of a deleted route.
//  5. The solver, which knows nothing about guards: condition.go, solver.go and automaton.go.
//
// The other files hold indexes, caches and the text of reports.
package access
