package main

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// policy is an object of Envoy Gateway that has targets.
type policy struct {
	*source
	created   string
	mergeType string
	spec      *sdk.Field
	targets   []target
}

// translation translates a policy for the targets that have the same position.
type translation struct {
	*source
	position
	index   *index
	targets []target
	// spec includes the fields that are merged from the parent.
	spec *sdk.Field
	// merges is set if the targets keep the inherited fields that spec lacks.
	merges bool
}

// routePolicy is a generated RoutePolicy. A source needs several if its targets differ, or if it has two guards of one type.
type routePolicy struct {
	spec    object
	targets []target
}

// lower adds the RoutePolicies for the policies of the request.
func lower(in *sdk.Input, out *sdk.Output, translateSpec func(*translation) []object) {
	x := newIndex(in)
	var sources []*source
	for _, p := range x.readRequest() {
		won, lost := p.resolveConflicts(x)
		guarded, overruled := p.impliedListeners(x)
		var generated []routePolicy
		for _, t := range p.translations(x, won, guarded) {
			if t.merges {
				t.mergeParent(p.mergeType)
			}
			for _, spec := range translateSpec(t) {
				generated = addTargets(generated, spec, t.targets)
			}
		}
		if p.Kind == kindSecurityPolicy {
			// Chancery closes each target of a SecurityPolicy that has no translation, so an overruled policy gets an empty one.
			generated = addTargets(generated, object{}, append(lost, overruled...))
		}
		p.emit(out, generated)
		sources = append(sources, p.source)
	}
	sendDiagnostics(out, sources)
}

// readPolicies returns the policies in order of precedence.
func readPolicies(items []sdk.Item) (policies []*policy) {
	// A manifest that is not yet in the cluster sorts after every timestamp.
	const notCreated = "~"
	for _, item := range items {
		root := item.Field()
		p := &policy{source: newSource(item), spec: root.At("spec")}
		p.created = cmp.Or(root.At("metadata", "creationTimestamp").Text(), notCreated)
		if f := p.spec.At("mergeType"); f.IsSet() {
			p.mergeType = p.oneOf(f, strategicMerge, "JSONMerge")
		}
		policies = append(policies, p)
	}
	slices.SortStableFunc(policies, byPrecedence)
	return policies
}

func byPrecedence(a, b *policy) int {
	return cmp.Or(cmp.Compare(a.created, b.created), cmp.Compare(a.Name, b.Name))
}

// resolveConflicts separates the targets on which another policy takes precedence, and warns about them.
func (p *policy) resolveConflicts(x *index) (won, lost []target) {
	for _, t := range p.targets {
		winner := x.winner(t)
		if winner == p {
			won = append(won, t)
			continue
		}
		lost = append(lost, t)
		reason := "is older"
		if winner.created == p.created {
			reason = "comes first by name, as creationTimestamp does not show which is older"
		}
		p.warn(p.spec, fmt.Sprintf("not applied to %s %s: the policy %s has the same target and %s", t.Kind, t.Name, winner.Name, reason),
			"combine the two policies")
	}
	return won, lost
}

// translations groups the targets by position.
func (p *policy) translations(x *index, targets, impliedListeners []target) (groups []*translation) {
	add := func(t target, at position) {
		i := slices.IndexFunc(groups, func(g *translation) bool { return g.equal(at) })
		if i < 0 {
			i = len(groups)
			merges := p.mergeType != "" && t.isRoute()
			groups = append(groups, &translation{source: p.source, position: at, index: x, spec: p.spec, merges: merges})
		}
		groups[i].targets = append(groups[i].targets, t)
	}
	for _, t := range targets {
		if p.mergeType != "" && !t.isRoute() {
			p.unsupported(p.spec.At("mergeType"), "only a route's policy can be merged", "remove the field, or target only routes")
		}
		add(t, x.positionOf(t))
	}
	for _, listener := range impliedListeners {
		add(listener, position{isStream: true, isImplied: true})
	}
	if len(p.targets) == 0 {
		// Unsupported fields are reported before a selector matches its first route.
		groups = append(groups, &translation{source: p.source, index: x, spec: p.spec})
	}
	return groups
}

func addTargets(generated []routePolicy, spec object, targets []target) []routePolicy {
	if len(targets) == 0 {
		return generated
	}
	for i, g := range generated {
		if !reflect.DeepEqual(g.spec, spec) {
			continue
		}
		// Two rate limit rules, for 0.0.0.0/0 and ::/0, give the same spec for the same targets.
		if !slices.Contains(g.targets, targets[0]) {
			generated[i].targets = slices.Concat(g.targets, targets)
		}
		return generated
	}
	return append(generated, routePolicy{spec, targets})
}

func (p *policy) emit(out *sdk.Output, generated []routePolicy) {
	if len(p.errors) > 0 {
		p.notes = nil // They describe the translation.
		return        // Chancery closes the targets.
	}
	kind, _, _ := strings.Cut(p.Kind, ".")
	for i, g := range generated {
		name := generatedName(kind, p.Name, i)
		g.spec["targetRefs"] = g.targets
		manifest := object{
			"apiVersion": "chancery.dev/v1alpha1",
			"kind":       "RoutePolicy",
			"metadata":   object{"name": name, "namespace": p.Namespace},
			"spec":       g.spec,
		}
		out.Add("RoutePolicy.chancery.dev", p.Namespace, name, manifest, p.Item, "the translation of "+kind+" "+p.Name)
	}
}

// generatedName numbers the prefix, because a suffix such as "-2" could give the name for another source.
func generatedName(kind, sourceName string, i int) string {
	const maxLength, hashLength = 253, 16
	prefix := strings.ToLower(kind)
	if i > 0 {
		prefix += strconv.Itoa(i + 1)
	}
	name := prefix + "-" + sourceName
	if len(name) <= maxLength {
		return name
	}
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(name)) // A hash never fails.
	return fmt.Sprintf("%s%016x", name[:maxLength-hashLength], hash.Sum64())
}
