// Package evaluate takes a snapshot to a validated result, even if some of its objects are broken. Every command, the admission
// webhook and the server use it. It keeps the two promises of docs/reference/failures.md: a failure does not widen access, and it stops only
// requests that the failed object could have routed or guarded.
//
// # Terms
//
//   - A rejection is a version of an object that is unreadable, invalid, denied by a policy, or unresolved.
//   - Its action is the input that the compiler gets for it: the object as written, its previous version, or nothing.
//   - The served configuration is the result of those actions.
//   - The intended configuration has a draft of each rejected object, with the mistakes repaired by guessing. It is never served.
//   - A widening is a set of requests that the served configuration lets through more easily than the intended one.
//   - To close requests is to respond with status 503, or to close their connection.
//
// # The loop
//
// The evaluator changes the compiler's input and compiles again, which is cheap because the compiler is incremental. [Loop] repeats
// rounds of [Fallback.Substitute], a compile and [Fallback.Decide] until nothing changes. Decide has these steps:
//
//  1. Validate the changed resources on Envoy (validation.go).
//  2. Turn the errors of the source, the compiler and Envoy into rejections (unreadable.go, collect.go, units.go, secret.go).
//  3. Choose an action for each rejection (choose.go), or retry it if its cause may be gone (retry.go). A change ends the round.
//  4. Compile the intended configuration (intent.go, limits.go, queries.go) and find the widenings (accesscheck.go). Find the rejections that explain
//     each one (causes.go) and have authority over its requests (authority.go).
//  5. Withdraw the previous versions that are too open, or else close the requests. A change ends the round.
//  6. Report the fallbacks (report.go), record the served versions (history.go), and offer them to other replicas (shared.go).
//
// Rejections last until their object changes, so an unrelated edit normally takes one round.
//
// # An example
//
// The Mappings for / and /admin/ both bypass authentication. An edit of the second removes bypass_auth and breaks its service.
//
//   - Round 1 reports the Mapping as invalid, and chooses its previous version.
//   - Round 2 serves GET /admin/ without the login that the draft asks for, so the previous version is withdrawn.
//   - Round 3 has no route for /admin/. The request falls through to /, again without a login, so it is closed.
//   - Round 4 applies the closure and is final. GET /admin/ gets status 503, and GET / still works.
//
// Had the edit kept bypass_auth, round 2 would have been final.
//
// # Other packages
//
// Package salvage reads broken documents and makes drafts. Package lastgood stores previous versions. Package losttarget finds
// the requests that a RoutePolicy stopped guarding because its target disappeared. Package access compares two configurations, and
// builds the routes that close requests.
package evaluate
