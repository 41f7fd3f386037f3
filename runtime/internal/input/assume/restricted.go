package assume

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// visibility records which parts of a cluster RBAC hid from the reader.
type visibility struct {
	hidden map[snapshot.GroupKind]bool
	// readable has a kind and a namespace for each place where a hidden kind could be listed.
	readable map[snapshot.Ref]bool
	// platform has the platform's namespaces, if a TenantReport names them.
	platform []string
}

func visibilityOf(findings []snapshot.Diagnostic) visibility {
	v := visibility{hidden: map[snapshot.GroupKind]bool{}, readable: map[snapshot.Ref]bool{}}
	for _, d := range findings {
		switch {
		case d.Code == kube.Hidden:
			v.hidden[d.Object.GroupKind()] = true
		case d.Code == kube.PartlyVisible && d.Detail == ofPlatform:
			v.platform = append(v.platform, d.Object.Namespace)
		case d.Code == kube.PartlyVisible:
			v.readable[d.Object] = true
		}
	}
	return v
}

// restricted reports whether the cluster was read with rights in only some namespaces.
func (v visibility) restricted() bool { return len(v.readable) > 0 }

// hides reports whether the object could exist although the snapshot lacks it.
func (v visibility) hides(r snapshot.Ref) bool {
	k := r.GroupKind()
	foundByName := k == v3alpha1.KindTLSContext || k == v3alpha1.KindKubernetesServiceResolver // in any namespace
	return v.hidden[k] && (foundByName || !v.readable[snapshot.Ref{Group: r.Group, Kind: r.Kind, Namespace: r.Namespace}])
}

// Hides returns a function that reports whether RBAC may have kept an object out of a snapshot from Load.
func Hides(s *snapshot.Snapshot) func(snapshot.Ref) bool { return visibilityOf(s.Findings()).hides }

// IsRestricted reports whether a snapshot from Load was read with rights in only some namespaces.
func IsRestricted(s *snapshot.Snapshot) bool { return visibilityOf(s.Findings()).restricted() }

// IsTenantView reports whether a snapshot was read with a TenantReport, so that gap.Unread covers all that is hidden for its hosts.
func IsTenantView(s *snapshot.Snapshot) bool {
	v := visibilityOf(s.Findings())
	return len(v.platform) > 0 && v.hidden[policy.KindTenant]
}

// isStoredByPlatform reports whether a diagnostic is about a platform object that the reader has not supplied.
func (v visibility) isStoredByPlatform(d snapshot.Diagnostic) bool {
	return d.Object.Name != "" && d.Position.File == "" && slices.Contains(v.platform, d.Object.Namespace)
}

// ExcuseHidden turns the diagnostics about references to hidden objects into warnings that say so, and drops those about assumed objects.
func ExcuseHidden(s *snapshot.Snapshot, ds []snapshot.Diagnostic) []snapshot.Diagnostic {
	v := visibilityOf(s.Findings())
	if !v.restricted() {
		return ds
	}
	assumed := map[snapshot.Ref]bool{}
	for _, d := range s.Findings() {
		if d.Code == codeAssumed {
			assumed[d.Object] = true
		}
	}
	ds = slices.DeleteFunc(ds, func(d snapshot.Diagnostic) bool { return assumed[d.Object] && d.Code != codeAssumed })
	// The platform's objects are compiled without their Secrets and most targets, so their diagnostics may not hold in the gateway.
	ds = slices.DeleteFunc(ds, func(d snapshot.Diagnostic) bool {
		return v.isStoredByPlatform(d) && d.Severity != snapshot.Error && d.Code != codeAssumed && !gap.IsLeftOut(d)
	})
	for _, d := range ds {
		if v.isStoredByPlatform(d) && d.Severity == snapshot.Error {
			assumed[d.Object] = true
		}
	}
	for i, d := range ds {
		if missing := cmp.Or(v.hiddenCause(s, d, assumed), unreadCause(s, d)); missing != "" {
			ds[i].Severity, ds[i].Code, ds[i].Help = snapshot.Warning, codeUnverified, codeUnverified.Cure
			ds[i].Message = fmt.Sprintf("%s may exist where you cannot read it; without it: %s", missing, d.Message)
		}
	}
	return ds
}

// hiddenCause names the hidden object that could resolve a diagnostic, or returns "". An assumed object counts as hidden: a Gateway
// of another installation, for example, is rejected as this installation's.
func (v visibility) hiddenCause(s *snapshot.Snapshot, d snapshot.Diagnostic, assumed map[snapshot.Ref]bool) string {
	tenantsUnknown := v.hidden[policy.KindTenant] && s.Len(policy.KindTenant) == 0
	if tenantsUnknown && d.Code.Class == snapshot.Forbidden && d.Object.GroupKind() == policy.KindPolicy {
		return "a Tenant for the namespace"
	}
	unresolved := d.Code.Class == snapshot.Unresolved || problem.IsUnknownIngressClass(d.Code)
	if o := objects.Get(s, d.Object); o != nil && unresolved {
		for _, r := range references.WithSettings(s, o) {
			target := objects.Get(s, r.To)
			isUnseen := target == nil || target.Assumed
			mayBeHidden := isUnseen && v.hides(r.To)
			hidden := assumed[r.To] || mayBeHidden
			if hidden && plain.IsWithin(d.Path, r.Path) {
				return strconv.Quote(r.To.Name)
			}
		}
	}
	if v.isStoredByPlatform(d) && d.Severity == snapshot.Error {
		return "an object that this one needs"
	}
	return ""
}

// Unchecked returns the diagnostics about the parts of the input that were left out or assumed.
func Unchecked(s *snapshot.Snapshot) []snapshot.Diagnostic {
	return MergeHidden(slices.DeleteFunc(slices.Clone(s.Findings()), func(d snapshot.Diagnostic) bool {
		return !isAboutVisibility(d) && !gap.IsLeftOut(d) && d.Code != gap.UnseenPolicies
	}))
}

// IsAssumed reports whether a snapshot from Load has the object only in place of one that RBAC may hide.
func IsAssumed(s *snapshot.Snapshot, ref snapshot.Ref) bool {
	return slices.ContainsFunc(s.Findings(), func(d snapshot.Diagnostic) bool { return d.Code == codeAssumed && d.Object == ref })
}

func isAboutVisibility(d snapshot.Diagnostic) bool {
	return d.Code == kube.Hidden || d.Code == kube.PartlyVisible || d.Code == codeAssumed || d.Code == gap.Unread
}

// MergeHidden summarizes the diagnostics about kinds that RBAC hides, unless there are only a few.
func MergeHidden(ds []snapshot.Diagnostic) []snapshot.Diagnostic {
	const few = 3
	v := visibilityOf(ds)
	if len(v.hidden) <= few && !v.restricted() {
		return ds
	}
	var kinds, namespaces, assumed []string
	partly := map[snapshot.GroupKind]bool{}
	for r := range v.readable {
		partly[r.GroupKind()], namespaces = true, append(namespaces, r.Namespace)
	}
	for _, d := range ds {
		if d.Code == kube.Hidden && !partly[d.Object.GroupKind()] {
			kinds = append(kinds, d.Object.Kind)
		} else if d.Code == codeAssumed {
			assumed = append(assumed, d.Object.String())
		}
	}
	out := append(slices.DeleteFunc(slices.Clone(ds), isAboutVisibility), mergeUnread(ds)...)
	add := func(code *snapshot.Code, message string, names []string, help string) {
		if slices.Sort(names); len(names) > 0 {
			out = append(out, snapshot.Diagnostic{Severity: snapshot.Warning, Code: code, Message: message + strings.Join(slices.Compact(names), ", "), Help: help})
		}
	}
	unchecked := "the platform's guards and policies and other teams' routes"
	if slices.ContainsFunc(v.platform, func(name string) bool { return slices.Contains(namespaces, name) }) {
		unchecked = "other teams' routes"
	}
	add(kube.PartlyVisible, unchecked+" were not checked, because only these namespaces could be read: ", namespaces, kube.PartlyVisible.Cure)
	add(kube.Hidden, "reading these kinds is forbidden, so their objects, references to them and their effects could not be checked: ", kinds,
		"grant get and list on them in all watched namespaces, or pass the objects as files")
	add(codeAssumed, "not checked: whether these objects of the platform exist and accept your routes; the result assumes so: ", assumed, codeAssumed.Cure)
	return out
}

var (
	codeAssumed = snapshot.Notice.Code("CH-KUBE-012", "A platform object is assumed",
		"The user of --cluster may not read the Gateways, classes, listeners or hosts that its routes need. Objects that accept every route replace them.",
		"Pass the real objects as files to check against them.")
	codeUnverified = snapshot.Notice.Code("CH-KUBE-013", "A reference could not be checked",
		"The user of --cluster may not read the namespace or kind of the object that the field names.",
		"Check the status of the object after you apply it, or pass its target as a file.")
)
