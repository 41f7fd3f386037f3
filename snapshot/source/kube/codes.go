package kube

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeForbidden = snapshot.Unresolved.Code("CH-KUBE-001", "No permission to read a kind",
		"The service account has no permission to list and watch the kind. If it was listed before, its last known objects stay "+
			"active. Otherwise they are unknown, and routes that they could guard fail closed. Even with --single-namespace, Chancery "+
			"needs get, list and watch on ingressclasses in a ClusterRole.",
		"Apply the ClusterRole of the install manifest, or grant get, list and watch on the kind. Chancery keeps retrying.")
	codeVanished = snapshot.Unresolved.Code("CH-KUBE-002", "CRD disappeared",
		"The API server no longer serves the kind, although its objects were not deleted. Its CustomResourceDefinition is missing.",
		"Apply the CustomResourceDefinition again. The objects stay active until then, or until a restart.")
	codeDuplicate = snapshot.Conflict.Code("CH-KUBE-003", "Duplicate object",
		"An annotation defines an object with the same kind, namespace and name as another object. A standalone object takes precedence, followed by annotations in the order of the annotated objects.",
		"Remove or rename one of the two.")
	codeKept = snapshot.Retained.Code("CH-KUBE-004", "Last known good version is served",
		"The new version of the object cannot be read. The previous version stays active until Chancery restarts.",
		"Fix the error reported for the same object.")
	codeAbsent = snapshot.Unresolved.Code("CH-KUBE-006", "Missing CRD for a Wasm module",
		"A Wasm module translates a kind that the API server does not serve.",
		"Apply the kind's CustomResourceDefinition. Chancery watches the kind as soon as it is served.")
	codeOutage = snapshot.Notice.Code("CH-KUBE-007", "The API server is unavailable",
		"The API server does not respond, rejects Chancery's credentials, fails discovery, or fails its own liveness check, as it does "+
			"without etcd. The last known objects and endpoints stay active, and changes in the cluster may have no effect.",
		"Check the API server, its etcd, the network path to it and the service account token. Chancery keeps retrying.")
	codeTerminating = snapshot.Notice.Code("CH-KUBE-008", "A namespace is terminating",
		"Kubernetes deletes the objects of a namespace in no fixed order. Chancery removes them in one step, so that "+
			"no route outlasts its guard. Only Services and endpoints stay in use until Kubernetes deletes them. If "+
			"Chancery's own namespace is deleted, its objects stay active while Chancery's pods shut down. With "+
			"--single-namespace, Chancery cannot watch Namespaces, so neither rule applies.",
		"No action is needed.")
	codeUnreadable = snapshot.Unresolved.Code("CH-KUBE-005", "Cannot list a kind",
		"The API server returns an error for the list request, for example because the conversion webhook is unavailable. If the kind was listed before, its last known objects stay active. A starting process waits for it.",
		"Fix the reported error. Chancery keeps retrying.")
)
