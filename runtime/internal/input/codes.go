package input

import "github.com/chancery-gateway/chancery/snapshot"

var (
	// Releases is the code for Helm releases and Argo CD Applications.
	Releases = snapshot.Notice.Code("CH-FILE-040", "Routes of Helm releases and Argo CD Applications were not seen",
		"The input has Flux HelmReleases, Argo CD Applications or kustomize helmCharts. Chancery does not download or render their sources.",
		"Pass the rendered manifests too, or use --cluster.")
	// UnseenModule is the code for a Wasm module of a cluster that a command cannot load, and for the objects that may need it.
	UnseenModule = snapshot.Notice.Code("CH-KUBE-026", "A Wasm module was not checked",
		"With --cluster, a command cannot load a Wasm module that only the pods can read or download. The result lacks its routes, guards and edits.",
		"Pass a copy of the Translator whose source.file is a local file, or pass --modules.")
	// RenderFailed is the code for an invalid kustomization.
	RenderFailed = snapshot.Notice.Code("CH-FILE-041", "A kustomization cannot be rendered",
		"kustomize fails on a kustomization that -k found in a directory. Its files are checked as written.",
		"Fix the kustomization, or pass --exclude.")
)
