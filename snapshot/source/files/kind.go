package files

import (
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

const chanceryGroup = "chancery.dev"

var (
	ourGroups = []string{snapshot.EmissaryGroup, api.KindGateway.Group, chanceryGroup}
	// chanceryKinds are the kinds of Chancery's own CRDs.
	chanceryKinds = []string{"Policy", "PolicyException", "Tenant", "Translator"}
	// edgeStackKinds share Emissary's API group.
	edgeStackKinds = []string{"Filter", "FilterPolicy", "RateLimit", "Project", "ProjectController", "ProjectRevision"}

	knownKinds = sync.OnceValue(func() []snapshot.GroupKind {
		kinds := api.Kinds()
		for _, kind := range chanceryKinds {
			kinds = append(kinds, snapshot.GroupKind{Group: chanceryGroup, Kind: kind})
		}
		return kinds
	})
)

// isKnown reports whether Chancery reads the kind.
func isKnown(k snapshot.GroupKind) bool {
	return api.Known(k) && (k.Group != chanceryGroup || slices.Contains(knownKinds(), k))
}

// isForeign reports whether a kind belongs to another program, as opposed to being known or misspelled.
func isForeign(k snapshot.GroupKind) bool {
	if isKnown(k) {
		return false
	}
	if slices.Contains(ourGroups, k.Group) {
		return k.Group == snapshot.EmissaryGroup && slices.Contains(edgeStackKinds, k.Kind)
	}
	return !slices.ContainsFunc(knownKinds(), func(known snapshot.GroupKind) bool { return mayBeMistakeFor(k, known) })
}

// mayBeMistakeFor reports whether k looks like the known kind with a mistake in either its name or its group.
func mayBeMistakeFor(k, known snapshot.GroupKind) bool {
	if !strings.EqualFold(k.Kind, known.Kind) {
		return k.Group == known.Group && editDistance(k.Kind, known.Kind, 2) <= 2
	}
	// Other programs have kinds such as Gateway and Service too, so the group must also look like a mistake.
	lacksDomain := !strings.Contains(k.Group, ".") // the group of a CRD always has a dot
	isMisspelled := known.Group != "" && isSimilarGroup(k.Group, known.Group)
	isOtherKubernetesGroup := known.Group == api.KindGateway.Group && builtIn(k.Group) // an HTTPRoute in networking.k8s.io
	return lacksDomain || isMisspelled || isOtherKubernetesGroup
}

func isSimilarGroup(a, b string) bool { return editDistance(a, b, 3) <= 3 }

// diagnoseUnknownKind returns the diagnostic for an object of an unknown kind. In one of our API groups, or in a misspelling of
// one, that is an error.
func diagnoseUnknownKind(o *snapshot.Object) (snapshot.Diagnostic, bool) {
	k := o.GroupKind()
	if isKnown(k) {
		return snapshot.Diagnostic{}, false
	}
	severity, path, help := snapshot.Warning, "kind", "correct apiVersion and kind, or remove the object"
	if slices.Contains(ourGroups, k.Group) && !isForeign(k) {
		severity = snapshot.Error
		help = "use one of " + strings.Join(kindsInGroup(k.Group), ", ")
	}
	var corrected string // lets the evaluator treat a misspelled kind as a broken edit instead of a deletion
	switch near, found := nearest(k, knownKinds()); {
	case !found:
	case near.Group == k.Group:
		corrected = strings.Replace(string(o.Raw), `"kind":"`+k.Kind+`"`, `"kind":"`+near.Kind+`"`, 1)
		help = "did you mean " + near.Kind + "?"
	default:
		path = "apiVersion"
		help = "the kind " + near.Kind + " belongs to the group " + groupName(near.Group)
		if hasOnlyWrongGroup(k, near) {
			version := strings.TrimPrefix(o.APIVersion, k.Group+"/")
			corrected = strings.Replace(string(o.Raw), `"apiVersion":"`+o.APIVersion+`"`, `"apiVersion":"`+near.Group+"/"+version+`"`, 1)
			// A cluster would never receive the object, so a login in chancery.io must fail the check of its pull request.
			if slices.Contains(ourGroups, near.Group) {
				severity = snapshot.Error
			}
		}
	}
	consequence := "the object has no effect"
	if severity == snapshot.Error {
		consequence = "the object is rejected" // which has an effect: a rejected guard closes its routes
	}
	message := "the kind " + k.Kind + " of " + groupName(k.Group) + " is unknown; " + consequence
	d := o.About(severity, codeUnknownKind, path, message, help)
	d.Document = corrected
	return d, true
}

// kindsInGroup returns the names of a group's known kinds.
func kindsInGroup(group string) (names []string) {
	for _, k := range knownKinds() {
		if k.Group == group && !slices.Contains(names, k.Kind) {
			names = append(names, k.Kind)
		}
	}
	return names
}

// hasOnlyWrongGroup reports whether k is almost certainly the known kind, with a group that is misspelled, omitted or another
// of ours.
func hasOnlyWrongGroup(k, known snapshot.GroupKind) bool {
	if known.Group == "" || known.Kind != k.Kind {
		return false
	}
	misspelled := !builtIn(k.Group) && isSimilarGroup(k.Group, known.Group)
	omitted := k.Group == "" && known.Group == chanceryGroup
	return misspelled || omitted || slices.Contains(ourGroups, k.Group)
}

func groupName(group string) string {
	if group == "" {
		return "core (v1)"
	}
	return group
}

// builtIn reports whether the group is one of Kubernetes' own or of its special interest groups.
func builtIn(group string) bool {
	return !strings.Contains(group, ".") || strings.HasSuffix(group, ".k8s.io") || strings.HasSuffix(group, ".x-k8s.io")
}

// nearest returns the known kind that was most likely meant: one of the same name in another group, or one whose name differs in a
// letter or two. Ties go to the same group, then to the first in kinds.
func nearest(k snapshot.GroupKind, kinds []snapshot.GroupKind) (best snapshot.GroupKind, found bool) {
	limit := 2
	if len(k.Kind) <= 5 {
		limit = 1
	}
	bestScore := 2 * (limit + 1)
	for _, c := range kinds {
		d := editDistance(strings.ToLower(k.Kind), strings.ToLower(c.Kind), limit)
		// A kind in another of Kubernetes' named groups is suggested only for its exact name.
		needsExactName := c.Group != k.Group && k.Group != "" && builtIn(k.Group)
		if d > limit || (needsExactName && d > 0) {
			continue
		}
		score := 2 * d
		if c.Group != k.Group {
			score++
		}
		if score < bestScore {
			best, bestScore, found = c, score, true
		}
	}
	return best, found
}

// editDistance counts the insertions, deletions, substitutions and adjacent transpositions that turn a into b. A result above
// limit is not exact.
func editDistance(a, b string, limit int) int {
	if len(a)-len(b) > limit || len(b)-len(a) > limit {
		return limit + 1
	}
	rows := [3][]int{make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)}
	for j := range rows[1] {
		rows[1][j] = j
	}
	for i := range len(a) {
		before, last, current := rows[0], rows[1], rows[2]
		current[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			current[j+1] = min(last[j]+cost, last[j+1]+1, current[j]+1)
			if transposed := i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j]; transposed {
				current[j+1] = min(current[j+1], before[j-1]+1)
			}
		}
		rows = [3][]int{last, current, before}
	}
	return rows[1][len(b)]
}
