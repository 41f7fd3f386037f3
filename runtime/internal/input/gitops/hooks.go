package gitops

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

const (
	helmHook, helmDeletePolicy = "helm.sh/hook", "helm.sh/hook-delete-policy"
	argoHook, argoDeletePolicy = "argocd.argoproj.io/hook", "argocd.argoproj.io/hook-delete-policy"
)

// helmSyncHooks are the hooks that an installation or upgrade creates.
var helmSyncHooks = []string{"pre-install", "post-install", "pre-upgrade", "post-upgrade"}

// isTransient reports whether an object is a hook that does not exist while its release or Application runs.
// The annotation alone makes a hook, and both tools drop a hook without a known type, such as "" or "Pre-Sync".
func (s *step) isTransient(doc manifest.Document) bool {
	annotations := document.HeaderOf(doc).Metadata.Annotations
	_, hasArgoHook := annotations[argoHook]
	kind := s.owner.ref.GroupKind()
	mayBeForArgo := hasArgoHook && kind != find.KindHelmRelease
	if kind == find.KindApplication || mayBeForArgo {
		return isTransientInArgo(annotations)
	}
	hooks, isHook := annotations[helmHook]
	// Unlike Argo CD, Helm ignores the case.
	isApplied := listsAny(strings.ToLower(scalarText(hooks)), helmSyncHooks...)
	isDeleted := listsAny(strings.ToLower(scalarText(annotations[helmDeletePolicy])), "hook-succeeded")
	stays := isApplied && !isDeleted
	return isHook && !stays
}

// isTransientInArgo follows the package sync/hook of Argo CD's gitops-engine.
func isTransientInArgo(annotations map[string]any) bool {
	has := func(key string, values ...string) bool { return listsAny(scalarText(annotations[key]), values...) }
	_, hasArgoHook := annotations[argoHook]
	helmHooks, hasHelmHook := annotations[helmHook]
	isHelmHook := hasHelmHook && helmHooks != "crd-install"
	if !hasArgoHook && !isHelmHook {
		return false
	}
	isApplied := has(argoHook, "PreSync", "Sync", "PostSync")
	if !isApplied && !has(argoHook, "Skip", "SyncFail") { // Helm's types count only without one of Argo CD's.
		isApplied = has(helmHook, helmSyncHooks...)
	}
	return !isApplied || has(argoDeletePolicy, "HookSucceeded") || has(helmDeletePolicy, "hook-succeeded")
}

// listsAny reports whether a comma-separated list has one of the values.
func listsAny(list string, values ...string) bool {
	isWanted := func(item string) bool { return slices.Contains(values, strings.TrimSpace(item)) }
	return slices.ContainsFunc(strings.Split(list, ","), isWanted)
}
