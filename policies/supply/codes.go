package supply

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeUnreadable = snapshot.Notice.Code("CH-POLICY-080", "Cannot read a policy source",
		"A file, directory, archive or URL in --policies is unreadable or truncated, or its server does not respond.",
		"Correct the path or the archive, or check the server. The previous policies stay active.")
	codeUnsigned = snapshot.Notice.Code("CH-POLICY-081", "Bundle has no valid signature",
		"--policy-key requires a signature. The bundle is unsigned, was signed with another key, or changed after signing.", "Sign the bundle with `chancery policy sign` and the matching private key.")
	codeDelta = snapshot.Notice.Code("CH-POLICY-082", "Delta bundles are not supported",
		"Delta bundles (patch.json) have no signature and are rejected.", "Serve snapshot bundles.")
	codeOlder = snapshot.Notice.Code("CH-POLICY-083", "Bundle revision is too old",
		"The bundle's revision is lower than a previously active revision, or cannot be compared with it. The history persists across restarts. "+
			"Once a source has had a numbered revision, only a number at least as high or a git hash is accepted. "+
			"A short hash without letters, such as 1234567, counts as a number unless the previous revision was a hash of the same length.",
		"Serve a newer revision, or use `chancery policy rollback`.")
	codeChosen = snapshot.Notice.Code("CH-POLICY-085", "Policies rolled back",
		"An operator activated an earlier revision of the policies.", "To end the rollback, publish a new revision or run `chancery policy rollback` with the newest revision.")
	codeEmptied = snapshot.Notice.Code("CH-POLICY-086", "Empty policy source",
		"A source in --policies has no policies, or one of its files became empty, as after a failed mount. The last accepted revision stays active.",
		"Restore the policies. To enforce none, add an empty file none.yaml or remove the path from --policies.")
	codeReplaced = snapshot.Notice.Code("CH-POLICY-087", "Duplicate object in the policy sources",
		"Two different objects in --policies have the same kind, namespace and name. Only the last one is enforced.", "Rename one of them.")
	codeHidden = snapshot.Notice.Code("CH-POLICY-090", "Policy in a hidden directory is skipped",
		"An archive has policies in a directory whose name starts with a dot. They are not enforced, as in a policy directory. "+
			"They do load if the archive has no other policy, if another file of a source names one of their packages, "+
			"or if the archive has a top-level data.json, which `opa build` always writes. "+
			"The libraries, data files and objects of an archive's hidden directories always load, because a policy can depend on them.",
		"Move them to a visible directory to enforce them, or leave them out of the archive.")
	codeNoMetadata = snapshot.Notice.Code("CH-POLICY-091", "Bundle may have lost its METADATA",
		"A bundle from `opa build -O` or `opa build -t wasm` has a policy without METADATA. The build can remove it, and with it options such as enforcement, match and defaults. "+
			"The policy would then deny instead of warning, or never fire, so Chancery rejects the revision.",
		"Build the bundle without -O and -t wasm.")
	codeNotRegoV2 = snapshot.Notice.Code("CH-POLICY-092", "Rego module is not valid in its declared version",
		"A bundle's .manifest declares Rego v2, but a Rego module parses only as v1. It runs as v1, in which `not` does not hold for a call with an undefined argument.",
		"Correct the Rego module, or declare version 1 for it in file_rego_versions.")
)
