package files

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeUnreadable = snapshot.Unreadable.Code("CH-FILE-020", "Cannot read a file",
		"The file is missing, is a broken symbolic link, or lacks read permission.",
		"Restore the file or its permissions, or remove the link.")
	// codeDuplicateCustom is like Duplicate for a kind that Chancery does not know. The compiler drops it unless a Wasm module reads the kind.
	codeDuplicateCustom = snapshot.Notice.Code("CH-FILE-031", "Duplicate custom object",
		"The files have different definitions of an object that a Wasm module reads. Chancery uses the first, but kubectl would keep the last.",
		"Remove or rename one of the two.")
	// Duplicate is the code for a second definition of an object.
	Duplicate = snapshot.Conflict.Code("CH-FILE-021", "Duplicate object",
		"Two documents have the same group, kind, namespace and name. The first one, by file name and line, takes precedence. In an Argo CD Application, the last one does.",
		"Remove or rename one of the two.")
	codeUnknownKind = snapshot.Notice.Code("CH-FILE-022", "Unknown kind",
		"The kind or its API group is misspelled.",
		"Correct apiVersion and kind.")
	codeNotRead = snapshot.Notice.Code("CH-FILE-023", "Input for other programs was skipped",
		"The input has kinds that do not affect routing, or files without Kubernetes objects.",
		"No action is needed.")
	codeKept = snapshot.Retained.Code("CH-FILE-024", "Last known good version is served",
		"The edited document cannot be read, so the previous version of the object stays active.",
		"Fix the error reported for the same file.")
	codeNoManifests = snapshot.Notice.Code("CH-FILE-026", "No manifests found",
		"A directory has no .yaml, .yml or .json files, or a file or standard input has no documents.",
		"Correct the path, or check the program that generates the manifests.")
	codeEmptied = snapshot.Notice.Code("CH-FILE-027", "Manifest directory became empty",
		"The directory was deleted, moved or unmounted, and an empty directory replaced it. A running process keeps "+
			"the objects that it last read there. A new process without stored state serves nothing from the directory.",
		"Restore the manifests. To remove all objects, add a file without documents, such as an empty none.yaml.")
	// Unrendered is the code for input that was left out because of Reader.Unrendered. In a diagnostic without an object,
	// Document is a digest of the parts of that input that can affect routing, or "" if it has none.
	Unrendered = snapshot.Notice.Code("CH-FILE-028", "Input must be rendered before it can be checked",
		"The input is a kustomize patch or overlay or a Helm template, is encrypted, or contains a variable.",
		"Use -k, or pipe the rendered manifests into the command.")
	// PendingSecret is the code of the diagnostics that Pending returns.
	PendingSecret = snapshot.Notice.Code("CH-FILE-029", "A Secret is pending",
		"SOPS, cert-manager, Sealed Secrets, External Secrets or kustomize will supply the Secret. A placeholder replaces it during the check.",
		"No action is needed. Use --cluster to check the real Secret.")
)
