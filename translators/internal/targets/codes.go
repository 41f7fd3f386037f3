package targets

import "github.com/chancery-gateway/chancery/snapshot"

// CodeListsIgnored reports the names of address lists that add no client.
var CodeListsIgnored = snapshot.Notice.Code("CH-ATTACH-071", "Named address lists are not applied",
	"An object refers to named IP lists, but no enforced Policy with the library policy address_lists supplies them, or the names are in a label "+
		"or under a misspelled key. A RoutePolicy then allows only its own ipAllow. Without one, every client gets 403. "+
		"On a route, Host, Gateway or ListenerSet, the names close the routes (CH-ATTACH-750). On another kind, they restrict no client.",
	"Put the annotation chancery.dev/allow-lists on a RoutePolicy, and create an enforced Policy as in docs/reference/route-guards.md#allow-the-office-or-a-partner.")

// CodeConflict reports a traffic setting that an older policy overrides.
var CodeConflict = snapshot.Conflict.Code("CH-ATTACH-004", "RoutePolicy setting conflicts with an older policy",
	"Two policies have the same traffic setting for one target. The older one takes precedence. The guards of both apply.",
	"Remove the setting from one of the policies.")

// CodeTarget reports an entry of targetRefs that has no effect.
var CodeTarget = snapshot.Notice.Code("CH-ATTACH-003", "RoutePolicy target not found",
	"The policy's namespace has no valid object, rule or listener with this name, so the policy has no effect there. "+
		"chancery check reports an error if the name is close to that of an existing object, or if a guard misses an unguarded "+
		"route (CH-FILE-306). Otherwise, it reports a warning. A "+
		"custom object without a route of its own counts as not found. A custom kind with the name of a built-in target, "+
		"or with a group below k8s.io, counts as misspelled; use the annotation chancery.dev/route-policies for it.",
	"Correct the reference, or create the target in the policy's namespace.")

// CodeStream reports a policy that closes a stream route, or has no effect on it.
var CodeStream = snapshot.Unresolved.Code("CH-ATTACH-012", "A guard cannot be applied to a TCP, TLS or UDP route",
	"A RoutePolicy applies to a route that forwards whole connections, or names its listener. TCP, TLS and UDP routes support only ipAllow and "+
		"ipDeny. With another guard, the route closes its connections. Rate limits and traffic settings are only ignored, "+
		"except timeouts.idle and backend.proxyProtocol of a policy that names only TCPRoutes and TLSRoutes.",
	"Give the route its own policy, with targetRefs and only IP lists, or change the binding. "+
		"For TCP and TLS, it can also have timeouts.idle and backend.proxyProtocol.")

var (
	codeUnavailable = snapshot.Unresolved.Code("CH-ATTACH-011", "A route waits for a RoutePolicy",
		"The annotation chancery.dev/route-policies is empty, or names a RoutePolicy that is missing, or rejected without "+
			"a usable previous version. The code also appears while the labels of the route's Namespace are not known yet. "+
			"The route responds with 503, or closes its connections. On a Gateway, ListenerSet or Host, that affects all its routes.",
		"Create or fix the policy in the route's namespace, or correct the annotation.")
	codeUnused = snapshot.Notice.Code("CH-ATTACH-013", "RoutePolicy applies to no route",
		"The policy has no targetRefs, and no attached route names it or matches its selectors. Or a selector names an unknown Tenant.",
		"If a route names the policy or matches it, fix that route's diagnostics. Otherwise add the annotation chancery.dev/route-policies to a route, or correct the selector.")
	codeAnnotation = snapshot.Notice.Code("CH-ATTACH-014", "The route-policies annotation is misspelled or misplaced",
		"A misspelled key, or a label in place of the annotation, still attaches the policies. On a shadow Mapping, a canary Ingress, "+
			"or an object that is not a route, Gateway, ListenerSet or Host, the annotation has no effect.",
		"Use the annotation chancery.dev/route-policies on the route, or on its Gateway.")
)
