package input

import (
	"strings"

	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// releaseKinds deploy manifests from a source that Chancery does not render.
var releaseKinds = []struct {
	snapshot.GroupKind
	noun string
}{
	{snapshot.GroupKind{Group: "helm.toolkit.fluxcd.io", Kind: "HelmRelease"}, "HelmRelease"},
	{snapshot.GroupKind{Group: "argoproj.io", Kind: "Application"}, "Argo CD Application"},
	{snapshot.GroupKind{Group: "argoproj.io", Kind: "ApplicationSet"}, "Argo CD ApplicationSet"},
}

// IsRelease reports whether objects of the kind deploy manifests that are not in the input.
func IsRelease(kind snapshot.GroupKind) bool {
	for _, k := range releaseKinds {
		if k.GroupKind == kind {
			return true
		}
	}
	return false
}

// releasesNote returns the single note about the releases of a snapshot and the Helm charts that -k left out, or nothing.
func releasesNote(s *snapshot.Snapshot, charts int) []snapshot.Diagnostic {
	var counts []string
	for _, k := range releaseKinds {
		if n := s.Len(k.GroupKind); n > 0 {
			counts = append(counts, report.Count(n, k.noun))
		}
	}
	if charts > 0 {
		counts = append(counts, report.Count(charts, "kustomize Helm chart"))
	}
	if len(counts) == 0 {
		return nil
	}
	return []snapshot.Diagnostic{{Severity: snapshot.Info, Code: Releases, Help: "pass their rendered manifests too, or use --cluster",
		Message: "routes that these create from charts or other sources were not seen: " + strings.Join(counts, ", ")}}
}
