package api

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeSyntax = snapshot.Unreadable.Code("CH-API-001", "Document is not a JSON object",
		"The document is not well-formed JSON, is not an object, or has a duplicate key.",
		"Correct the document at the reported position.")
	codeIdentity = snapshot.Unreadable.Code("CH-API-002", "Missing apiVersion, kind or name",
		"apiVersion, kind or metadata.name is missing or is not a string.",
		"Give every object an apiVersion, a kind and a metadata.name.")
	codeVersion = snapshot.Unreadable.Code("CH-API-003", "Unknown version of a known kind",
		"The kind exists, but not in the version that apiVersion names.",
		"Use one of the versions that the message lists.")
	codeType = snapshot.Unreadable.Code("CH-API-004", "Value has the wrong type",
		"The type of a value does not match the schema, for example a string in place of a number.",
		"Write the value with the type that the message expects.")
	codeUnknownField = snapshot.Unreadable.Code("CH-API-005", "Unknown field",
		"The kind has no field of this name. Kubernetes drops such a field; it has no effect. In a Gateway or ListenerSet, it can close listeners (CH-GATEWAY-013). "+
			"In a Gateway API route in a file, chancery check reports an error if the name is close to a known one, and otherwise a gap.",
		"Correct the name or remove the field.")
	codeSchema = snapshot.Unreadable.Code("CH-API-006", "Schema validation failed",
		"A required field is missing, or a value is outside what the kind's CRD allows.",
		"Set the field to one of the allowed values.")
	codeConversion = snapshot.Unreadable.Code("CH-API-007", "Cannot convert a field of an old API version",
		"A field does not match the schema of the object's API version, so it cannot be converted.",
		"Correct the field, preferably in getambassador.io/v3alpha1.")
	codeData = snapshot.Unreadable.Code("CH-API-008", "Secret data is not base64",
		"A value under data is not valid base64.",
		"Encode the value, or put the plain value in stringData.")
	codeSubsets = snapshot.Notice.Code("CH-API-009", "Endpoints with several port sets",
		"An Endpoints object has subsets with different ports. Only the first set of ports is used.",
		"Use EndpointSlices.")
	codeMany = snapshot.Unreadable.Code("CH-API-010", "Too many diagnostics",
		"Only the first 100 diagnostics of an object are listed.",
		"Fix the listed problems and check again.")
	codeVersionUnknown = snapshot.Notice.Code("CH-API-011", "Original API version of a Mapping is unknown",
		"A Mapping without a hostname matches every host in v2, but only selecting Hosts in v3alpha1. The stored object does not record its version.",
		"Set spec.hostname, or apply the original manifest again.")
)
