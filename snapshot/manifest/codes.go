package manifest

import "github.com/chancery-gateway/chancery/snapshot"

// The diagnostic codes for reading manifests.
var (
	SyntaxYAML = snapshot.Unreadable.Code("CH-FILE-001", "Invalid YAML",
		"The document has a syntax error, such as wrong indentation, an unclosed quote, a tab, or a colon in an unquoted value.",
		"Correct the reported line. Other documents in the file are not affected.")
	SyntaxJSON = snapshot.Unreadable.Code("CH-FILE-002", "Invalid JSON",
		"The document has a syntax error or is truncated.",
		"Correct the reported line. Other documents in the file are not affected.")
	Encoding = snapshot.Unreadable.Code("CH-FILE-003", "Invalid UTF-8",
		"The file was saved in another encoding, or holds binary data.",
		"Save the file as UTF-8, or as UTF-16 with a byte order mark.")
	DuplicateKey = snapshot.Unreadable.Code("CH-FILE-004", "Duplicate key",
		"Two entries of a mapping have the same key, so its value is ambiguous.",
		"Remove one of the two.")
	KeyNotString = snapshot.Unreadable.Code("CH-FILE-005", "Key is not a string",
		"Null, lists and mappings cannot be keys of a Kubernetes object.",
		"Put the key in quotes.")
	TooDeep = snapshot.Unreadable.Code("CH-FILE-006", "Document is nested too deeply",
		"Mappings and lists are nested more than 200 levels deep, or an alias is recursive.",
		"Flatten the document.")
	TooBig = snapshot.Unreadable.Code("CH-FILE-007", "Input is too large",
		"The file or document exceeds the size limit, possibly after alias expansion.",
		"Split the file, or replace the aliases with their values.")
	Template = snapshot.Unreadable.Code("CH-FILE-008", "Unrendered template",
		"The document contains {{ }} from a template language such as Helm and must be rendered first.",
		"Render it: helm template NAME CHART | chancery check -")
	NotObject = snapshot.Unreadable.Code("CH-FILE-009", "Document is not an object",
		"A document has to be one Kubernetes object (a mapping with apiVersion, kind and metadata) or a List of them.",
		"Remove the document, or make it a complete object.")
	NoJSONForm = snapshot.Unreadable.Code("CH-FILE-010", "Value cannot be represented in JSON",
		"Kubernetes objects are JSON, which has no infinity, NaN or custom YAML tags.",
		"Quote the value, or use another value.")
	ItemsOutsideList = snapshot.Unreadable.Code("CH-FILE-012", "Items in an object that is not a List",
		"kubectl, Helm and Argo CD treat every document with the top-level field items as a list. They apply the items instead of the object.",
		"Remove the field, or move the items to documents of their own.")
	NotApplied = snapshot.Notice.Code("CH-FILE-013", "kubectl does not apply an object of the file",
		`kubectl, Helm, Argo CD and Flux split a file only at a line "---", and drop the text after the first value of each document. `+
			"Several JSON values are valid only in a file that has nothing else. chancery check and review report an error, because the cluster "+
			"would lack the object, which can be a guard. chancery serve reads the object, with a warning.",
		`Put a line with only "---" before each object.`)

	codeMergeOrder = snapshot.Notice.Code("CH-FILE-011", "A merge key overrides an earlier key",
		"kubectl lets a merge key (<<) override the keys before it, although the YAML specification does not.",
		"Move the merge key to the top of the mapping.")
)
