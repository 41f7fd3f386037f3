package api

import "github.com/chancery-gateway/chancery/snapshot"

// Findings about the objects themselves.
var (
	codeShape = snapshot.Notice.Code("CH-POLICY-001", "Invalid field in a policy object",
		"A Policy, Tenant or PolicyException has an unknown field or a field of the wrong type. In a cluster or among manifests, the "+
			"earlier version of an invalid object stays active, so that a typo lifts no restriction. A Tenant's earlier version also "+
			"restricts the namespaces that the edit adds. An exception's earlier version does not apply if the edit changes the policy or "+
			"object, may narrow hosts or paths, or shortens the expiry. Without an earlier version, the readable fields of a Tenant "+
			"apply, and an exception waives nothing. Of a Policy, Chancery then reads as much of match as it can, and denies those "+
			"objects; a tenant's Policy denies only that tenant's objects. If even the name of a Tenant or platform Policy is unreadable, "+
			"a new process stays unready.",
		"Correct the field as described in the message.")
	codeValue = snapshot.Notice.Code("CH-POLICY-002", "Invalid value in a policy object",
		"A Policy, Tenant or PolicyException has an invalid value or lacks a required field. The result is that of CH-POLICY-001, "+
			"except that an invalid entry of a Tenant grants nothing, while the rest of the Tenant applies. While a Tenant's hosts, paths "+
			"or ports has an invalid entry, Chancery holds the entries that the same edit removed from that list, so that a typo does not "+
			"release them to other namespaces. A removed entry stays granted if it differs from the invalid one only in case, "+
			"punctuation, scheme or port. Any other is reserved for the platform, unless another Tenant lists it. While except "+
			"has an invalid entry, the previous exceptions stay, and so does an entry that is only misspelled in those ways.",
		"Correct the value as described in the message.")
	codeOverlap = snapshot.Notice.Code("CH-POLICY-003", "Overlapping Tenants",
		"Two Tenants list the same namespace, host, path or port. The older Tenant takes precedence. A newer Tenant "+
			"loses a whole wildcard host that covers an older Tenant's host. The admission webhook rejects the edit that "+
			"adds the overlap, whichever Tenant is older.",
		"Assign each namespace and hostname to one Tenant. To give a part of a host or wildcard to another Tenant, list that part in "+
			"spec.except of the wider Tenant.")
	codeExpiry = snapshot.Notice.Code("CH-POLICY-004", "Invalid exception expiry",
		"The expires field of a PolicyException is missing or is not a valid timestamp.",
		"Set spec.expires to a time such as 2026-12-31T00:00:00Z.")
)

// IsFieldError reports whether the code is about the fields of one Policy, Tenant or PolicyException, whatever other objects exist.
func IsFieldError(c *snapshot.Code) bool { return c == codeShape || c == codeValue || c == codeExpiry }
