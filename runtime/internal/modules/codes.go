package modules

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
)

var (
	codeReported = snapshot.Invalid.Code("CH-EXTEND-002", "Diagnostic from a translator",
		"A translator that processes this object reported a diagnostic.",
		"See the message, which names the translator.")
	codeFailed = snapshot.Invalid.Code("CH-EXTEND-003", "A translator failed",
		"A translator failed, exceeded a limit or returned invalid output while processing this object or its configuration. "+
			"Chancery searches a failed call's input for the cause. It stops after 100 failures in one namespace, or 5 that exhaust a limit, "+
			"and may then treat the rest of that namespace's input as failed too. "+
			"In the phase lower, a namespace whose read-only objects make the call fail is left out entirely. "+
			"A custom object keeps its previous output if neither it nor the ConfigMaps and custom objects that it looked up have changed. "+
			"If a Wasm module uses no look-ups, Chancery cannot see which of those it read. It then compares all that are cluster-scoped, "+
			"in the object's namespace, in a platform namespace, or in a namespace that a custom object of the same namespace names.",
		"Fix the translator, or roll it back. Until then, its failure policy determines what is served.")
	codeInvalid = snapshot.Invalid.Code("CH-EXTEND-004", "Invalid output of a translator",
		"The output is invalid or uses a name that already exists.",
		"Fix the translator. The invalid output is not served.")
	codeRejected = envoy.CodeChangeRejected
	// CodeSpec reports an invalid field of a Translator.
	CodeSpec = snapshot.Notice.Code("CH-EXTEND-006", "Invalid Translator",
		"A Translator object, or a NAME.json file in --modules, is invalid.",
		"Correct the reported field. The previous version stays active until then.")
	codeCandidate = snapshot.Notice.Code("CH-EXTEND-007", "A translator was rejected or is held",
		"A new version of the translator is rejected for the reported reason, or is held until the platform confirms it (CH-RUN-030). "+
			"The previous version stays active. An unreachable source of the active version is only a warning.",
		"Correct the Translator, or its Wasm module. \"chancery status\" shows every stage.")
	codeMissing = snapshot.Closed.Code("CH-EXTEND-008", "A required translator has no usable version",
		"The translator is configured but is still loading or failed to load, so the routes that it may guard fail closed. A new "+
			"process stays unready, unless its state directory shows that the previous one served without the translator. "+
			"If you add the translator to a running gateway, new routes and routes whose guards change return 503 "+
			"in its granted namespaces, and the other routes keep serving. If you also remove another required translator before it "+
			"loads, all routes in those namespaces return 503. A Wasm module of the phase attach also counts as not loaded while Chancery "+
			"may not list a kind in its targetRefs. A restarted process serves its stored configuration unchanged, until the translator "+
			"loads or you delete it, if its stored version is lost or fails the signature check, if you added it after a crash, or if "+
			"you deleted another required translator while the process was down.",
		"Fix the error that CH-EXTEND-006 or CH-EXTEND-007 reports, remove the translator, or set its failurePolicy to skip.")
	codeWidened = snapshot.Notice.Code("CH-EXTEND-031", "An upgrade of a translator widens access",
		"The live version or configuration of the translator serves requests that the previous one rejected, or applies weaker guards to them. "+
			"Up to ten warnings each show an example request. "+
			"Guards of the phase xds cannot be compared, so a new version or new settings get this warning unless the translator writes only harmless Envoy fields, such as buffer sizes.",
		"If that is not intended, roll the translator back. The warning ends with its next change, or with a restart.")
	codeCause = snapshot.Notice.Code("CH-EXTEND-032", "A Wasm module reports a field of a looked-up object",
		"The Wasm module read this object while it translated another one of the same namespace. After an error, that other object "+
			"fails, and both objects get the diagnostic. This covers unread fields and reported errors; an invalid value that is copied "+
			"to the output is reported only on the translated object. The admission webhook rejects the edit that adds the error, before "+
			"routes respond with 503. It admits an invalid object that nothing looks up yet. It also admits one that only other namespaces look up, "+
			"so that a reference cannot block another team's edits.",
		"Correct the reported field.")
	codeUnattached = snapshot.Notice.Code("CH-EXTEND-009", "A route made by a Wasm module is not served",
		"An ir/RouteFragment is served on the same listeners and hosts as an Ingress. It does not attach to a Gateway.",
		"Have the Wasm module make an HTTPRoute, or make sure that a listener for Ingresses serves the hostname.")
)
