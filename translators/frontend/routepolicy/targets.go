package routepolicy

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var targetKinds = []snapshot.GroupKind{
	v3alpha1.KindMapping, ingress.Kind, api.KindHTTPRoute, api.KindGRPCRoute, v3alpha1.KindHost, api.KindGateway, api.KindListenerSet,
	v3alpha1.KindTCPMapping, api.KindTCPRoute, api.KindTLSRoute, api.KindUDPRoute,
}

// possibleKinds returns the kind of a target, or every kind that a misspelled one could mean.
func possibleKinds(kind string) []snapshot.GroupKind {
	if i := slices.IndexFunc(targetKinds, func(k snapshot.GroupKind) bool { return k.Kind == kind }); i >= 0 {
		return targetKinds[i : i+1]
	}
	similar := slices.DeleteFunc(slices.Clone(targetKinds), func(k snapshot.GroupKind) bool { return api.DidYouMean(kind, []string{k.Kind}) == "" })
	if len(similar) == 0 {
		return targetKinds
	}
	return similar
}

func hasSections(k snapshot.GroupKind) bool { return k.Group == api.KindGateway.Group }

// checkTarget reports the first error of a target.
func (t *translation) checkTarget(path string, ref v1alpha1.TargetRef) {
	kind := possibleKinds(ref.Kind)[0]
	if targets.IsCustom(ref) {
		kind = snapshot.GroupKind{Group: ref.Group, Kind: ref.Kind}
	}
	switch {
	case ref.Kind != kind.Kind:
		help := "use a Gateway API route, Ingress, Gateway, ListenerSet, or a custom kind with its API group"
		if ref.Group == snapshot.EmissaryGroup {
			help = "use Mapping, TCPMapping or Host"
		}
		t.invalid(path+".kind", fmt.Sprintf("%q is not a supported target", ref.Kind), help)
	case ref.Group != kind.Group:
		t.invalid(path+".group", fmt.Sprintf("%q is not the group of %s", ref.Group, ref.Kind), "use "+kind.Group)
	case ref.SectionName != "" && !hasSections(kind):
		t.invalid(path+".sectionName", ref.Kind+" has no named sections", "remove the field")
	case ref.Name == "":
		t.Require(path+".name", false)
	}
}

// attach emits the attachments whether or not the targets exist, because the evaluator also compiles drafts of rejected targets.
// Every object that an invalid target could mean gets the guards, and nothing else.
func (t *translation) attach(spec *v1alpha1.RoutePolicySpec) {
	t.policy.Platform = t.IsPlatform(t.object.Namespace)
	t.out.Policy = t.policy
	guardsOnly := targets.GuardsOnly(t.policy)
	if !t.object.Withheld {
		if spec.TargetRefs != nil && len(spec.TargetRefs) == 0 {
			t.invalid("spec.targetRefs", "the list is empty", "add an entry or remove the field")
		}
		targets.CheckSelectors(spec.TargetSelectors, t.policy.Platform, t.invalid)
	}
	for i, ref := range spec.TargetRefs {
		policy := t.policy
		if !t.object.Withheld && !t.valid(func() { t.checkTarget(index("spec.targetRefs", i), ref) }) {
			policy = guardsOnly
		}
		if targets.IsCustom(ref) {
			continue // Package targets finds its routes.
		}
		for _, k := range possibleKinds(ref.Kind) {
			a := ir.Attachment{Target: ir.Origin{Group: k.Group, Kind: k.Kind, Namespace: t.object.Namespace, Name: ref.Name}, Policy: policy}
			if hasSections(k) {
				a.Section = ref.SectionName
			}
			t.out.Attachments = append(t.out.Attachments, a)
		}
	}
}

// IsPlatform reports whether a namespace is one of the platform's.
func (f *FrontEnd) IsPlatform(namespace string) bool {
	return namespace == f.options.Namespace || slices.Contains(f.options.PlatformNamespaces, namespace)
}

func targetKey(namespace string, ref v1alpha1.TargetRef) string {
	return namespace + "/" + ref.Kind + "/" + ref.Name + "/" + ref.SectionName
}

// settingsByTarget finds the policies that have traffic settings for a target.
var settingsByTarget = snapshot.NewIndex("routepolicy/settings", func(o *snapshot.Object) (keys []string) {
	if spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec); ok && !o.Withheld && len(traffic.Paths(spec)) > 0 {
		for _, ref := range spec.TargetRefs {
			keys = append(keys, targetKey(o.Namespace, ref))
		}
	}
	return keys
}, v1alpha1.KindRoutePolicy)

// conflicts reports the settings that an older policy also has for the target, and returns a description of each.
func (t *translation) conflicts(target v1alpha1.TargetRef, paths []string) (lost []string) {
	for _, path := range paths {
		winner := t.object
		for o := range t.view.Lookup(settingsByTarget, targetKey(t.object.Namespace, target)) {
			if winner.NewerThan(o) && slices.Contains(traffic.Paths(o.Spec.(*v1alpha1.RoutePolicySpec)), path) {
				winner = o
			}
		}
		if winner != t.object {
			message := fmt.Sprintf("%s is older and takes precedence on %s %s", winner.Ref, target.Kind, target.Name)
			t.report(snapshot.Warning, targets.CodeConflict, path, message, targets.CodeConflict.Cure)
			lost = append(lost, path+": "+message)
		}
	}
	return lost
}
