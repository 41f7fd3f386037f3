package targets

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// selector is a parsed entry of spec.targetSelectors, or a result of sourceSelectors.
type selector struct {
	// source, if set, replaces the other criteria.
	source *v1alpha1.TargetRef
	labels labels.Selector
	// kinds, namespaces and tenants are nil if they do not limit the selection.
	kinds      []string
	namespaces labels.Selector
	tenants    []string
	// binding is BySelector if the selection is limited to the policy's namespace.
	binding ir.Binding
	// invalid means that the entry has an error. It then selects the routes that it could mean, and gives them only the guards.
	invalid bool
}

// ErrorFunc receives an invalid field.
type ErrorFunc func(path, message, help string)

// CheckSelectors reports the errors of spec.targetSelectors. platform is set for a policy in a platform namespace.
func CheckSelectors(entries []v1alpha1.TargetSelector, platform bool, report ErrorFunc) {
	parseSelectors(entries, platform, report)
}

// selectorParser parses one entry.
type selectorParser struct {
	report ErrorFunc
	failed bool
}

func parseSelectors(entries []v1alpha1.TargetSelector, platform bool, report ErrorFunc) (out []selector) {
	(&selectorParser{report: report}).rejectEmpty("spec.targetSelectors", entries != nil && len(entries) == 0)
	for i, e := range entries {
		out = append(out, (&selectorParser{report: report}).parse(fmt.Sprintf("spec.targetSelectors[%d]", i), e, platform))
	}
	return out
}

func (p *selectorParser) fail(path, message, help string) {
	p.failed = true
	p.report(path, message, help)
}

// rejectEmpty reports an empty list, because it could mean "none" or "no restriction".
func (p *selectorParser) rejectEmpty(path string, empty bool) {
	if empty {
		p.fail(path, "the list is empty", "add an entry or remove the field")
	}
}

func (p *selectorParser) parse(path string, e v1alpha1.TargetSelector, platform bool) selector {
	s := selector{binding: ir.BySelector, tenants: e.Tenants}
	s.labels = p.labels(path, metav1.LabelSelector{MatchLabels: e.MatchLabels, MatchExpressions: e.MatchExpressions})
	p.rejectEmpty(path+".kinds", e.Kinds != nil && len(e.Kinds) == 0)
	for i, kind := range e.Kinds {
		s.kinds = append(s.kinds, p.kind(fmt.Sprintf("%s.kinds[%d]", path, i), kind))
	}
	leaveNamespace := func(field string) {
		if platform {
			s.binding = ir.ByNamespace
		} else {
			p.fail(path+field, "only a RoutePolicy in a platform namespace can select routes of other namespaces",
				"remove the field, and create the policy in each namespace that has routes for it")
		}
	}
	if e.NamespaceSelector != nil {
		leaveNamespace(".namespaceSelector")
		s.namespaces = p.labels(path+".namespaceSelector", *e.NamespaceSelector)
	}
	if e.Tenants != nil {
		leaveNamespace(".tenants")
		p.rejectEmpty(path+".tenants", len(e.Tenants) == 0)
	}
	s.invalid = p.failed
	return s
}

var routeKinds = []string{"Mapping", "TCPMapping", "Ingress", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute"}

// kind returns the name of a kind, or the one that a misspelled name most likely means.
func (p *selectorParser) kind(path, name string) string {
	kind, group, qualified := strings.Cut(name, ".")
	ref := snapshot.Ref{Group: group, Kind: kind}
	builtIn := slices.Contains(routeKinds, kind)
	switch {
	case builtIn && !qualified, qualified && isRoute(ref) && !(builtIn && isMisspelledGroup(ref)):
		return name
	case builtIn:
		p.fail(path, fmt.Sprintf("%q is not the group of %s", group, kind), "use "+kind)
		return kind
	}
	p.fail(path, fmt.Sprintf("%q is not a kind of route", name),
		"use one of "+strings.Join(routeKinds, ", ")+", or KIND.GROUP for a kind that a Wasm module translates")
	return closest(kind, routeKinds)
}

// isMisspelledGroup reports whether the group resembles that of a built-in kind with the same name.
func isMisspelledGroup(ref snapshot.Ref) bool {
	return !api.Known(ref.GroupKind()) && slices.ContainsFunc(api.Kinds(), func(k snapshot.GroupKind) bool {
		return k.Kind == ref.Kind && api.DidYouMean(ref.Group, []string{k.Group}) != ""
	})
}

// closest returns the known name that a misspelled one most likely means, or "".
func closest(name string, known []string) string {
	best := api.DidYouMean(name, known)
	for _, k := range known {
		if best != "" && api.DidYouMean(name, []string{k}) == best {
			return k
		}
	}
	return ""
}

func (p *selectorParser) labels(path string, in metav1.LabelSelector) labels.Selector {
	var repaired metav1.LabelSelector
	add := func(path string, r metav1.LabelSelectorRequirement) {
		if _, err := metav1.LabelSelectorAsSelector(&metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{r}}); err != nil {
			p.fail(path, "the label requirement is not valid: "+err.Error(),
				"use a valid label key, with In or NotIn and at least one value, or with Exists or DoesNotExist and no value")
			r = likelyRequirement(r)
		}
		repaired.MatchExpressions = append(repaired.MatchExpressions, r)
	}
	for _, key := range slices.Sorted(maps.Keys(in.MatchLabels)) {
		add(path+".matchLabels."+key, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: []string{in.MatchLabels[key]}})
	}
	for i, r := range in.MatchExpressions {
		add(fmt.Sprintf("%s.matchExpressions[%d]", path, i), r)
	}
	s, err := metav1.LabelSelectorAsSelector(&repaired)
	if err != nil {
		return labels.Nothing() // no object has such a label
	}
	return s
}

// likelyRequirement returns what an invalid requirement most likely means. The result is invalid too if nothing is left of it.
func likelyRequirement(r metav1.LabelSelectorRequirement) metav1.LabelSelectorRequirement {
	operator := strings.ToLower(string(r.Operator))
	negated := strings.Contains(operator, "not") || strings.HasPrefix(operator, "!")
	out := metav1.LabelSelectorRequirement{Key: strings.TrimSpace(r.Key), Operator: metav1.LabelSelectorOpIn}
	if len(r.Values) == 0 || strings.Contains(operator, "exist") {
		if out.Operator = metav1.LabelSelectorOpExists; negated {
			out.Operator = metav1.LabelSelectorOpDoesNotExist
		}
		return out
	}
	if negated {
		out.Operator = metav1.LabelSelectorOpNotIn
	}
	for _, list := range r.Values {
		for value := range strings.FieldsFuncSeq(list, func(c rune) bool { return c == ',' || c == '|' || c == ' ' }) {
			if content.IsLabelValue(value) == nil {
				out.Values = append(out.Values, value)
			}
		}
	}
	return out
}

// candidate is what selectors read of a route.
type candidate struct {
	snapshot.Ref
	labels, namespaceLabels labels.Set
	tenant                  string
	// source is the route's customSource.
	source snapshot.Ref
	// namespaceUnknown means that the route comes from a cluster whose Namespace object has not arrived yet.
	namespaceUnknown bool
	// author is the same route in the namespace of the object that embeds it, if that differs. Selectors match either, so that an
	// embedded route cannot avoid a guard by naming another namespace.
	author *candidate
}

func (u *update) candidate(o *snapshot.Object) *candidate {
	c := u.candidateIn(o.Namespace, o)
	if author := o.Root().Namespace; author != o.Namespace && author != "" {
		c.author = u.candidateIn(author, o)
	}
	return c
}

func (u *update) candidateIn(name string, o *snapshot.Object) *candidate {
	c := &candidate{Ref: o.Ref, labels: o.Labels, source: customSource(o)}
	c.Namespace = name
	if source := api.SourceOf(o); source != o {
		c.labels = labels.Merge(source.Labels, o.Labels) // a Wasm module need not copy the labels
	}
	namespace := u.get(snapshot.Ref{Kind: snapshot.KindNamespace.Kind, Name: name})
	if namespace != nil {
		c.namespaceLabels = namespace.Labels
	}
	c.namespaceLabels = api.NamespaceLabels(name, c.namespaceLabels)
	c.namespaceUnknown = namespace == nil && o.Root().UID != "" && o.Root().Source.Position.File == ""
	if u.Grants != nil && u.Grants.Owner(name).Tenant != nil {
		c.tenant = u.Grants.Owner(name).Tenant.Name
	}
	return c
}

// match is the result of a selector for a route, from the weakest to the strongest.
type match uint8

const (
	matchNone match = iota
	// matchGuessed comes from an invalid selector.
	matchGuessed
	// matchUnknown depends on the labels of a Namespace that is not known.
	matchUnknown
	matchExact
)

// match evaluates the selector of a policy in the namespace.
func (s *selector) match(namespace string, c *candidate) match {
	if s.source != nil {
		return matchSource(*s.source, namespace, c.source)
	}
	hasKind := func(name string) bool {
		isSourceKind := name != "" && name == c.source.GroupKind().String()
		return name == c.Kind || name == c.GroupKind().String() || isSourceKind
	}
	switch {
	case s.binding == ir.BySelector && c.Namespace != namespace,
		!s.labels.Matches(c.labels),
		s.kinds != nil && !slices.ContainsFunc(s.kinds, hasKind),
		s.tenants != nil && (c.tenant == "" || !slices.Contains(s.tenants, c.tenant)):
		return matchNone
	case c.namespaceUnknown && s.readsNamespaceLabels():
		return matchUnknown
	case s.namespaces != nil && !s.namespaces.Matches(c.namespaceLabels):
		return matchNone
	case s.invalid:
		return matchGuessed
	}
	return matchExact
}

func (s *selector) readsNamespaceLabels() bool {
	if s.namespaces == nil {
		return false
	}
	requirements, _ := s.namespaces.Requirements()
	return slices.ContainsFunc(requirements, func(r labels.Requirement) bool { return r.Key() != corev1.LabelMetadataName })
}
