# METADATA
# title: Consent between routes
# description: >-
#   A route takes requests from another owner's route only if that route lists its tenant or namespace, or *, in the annotation
#   chancery.dev/share-with. The platform's routes and certificate challenges are exempt. Age does not count, so a new route
#   for / must list the owners below it. The gateway only reports a violation, because one team's edit can cause another's.
# custom:
#   severity: high
#   onDeny: report
package chancery.route.route_consent

annotation := "chancery.dev/share-with"

# An embedded object can name any namespace, so only its author counts.
owner := input.tenant.name if {
	input.tenant.name != ""
	input.origin.author_namespace in input.tenant.namespaces
} else := input.origin.author_namespace

consents(other) if {
	some entry in split(other.annotations[annotation], ",")
	trim_space(entry) in {"*", owner, input.origin.author_namespace}
}

field := "match" if {
	input.route.match
} else := "hosts" if {
	input.route.protocol == "tls"
} else := "parents"

deny contains {"msg": message, "path": field} if {
	not input.origin.platform
	not input.route.challenge
	some other in input.route.takes_from
	not other.platform
	not consents(other)
	message := sprintf(
		"takes requests from %s/%s/%s, whose annotation %s must list %s",
		[other.kind, other.namespace, other.name, annotation, owner],
	)
}
