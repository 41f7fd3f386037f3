package schema

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

var (
	kindName = regexp.MustCompile(`^[A-Z][A-Za-z0-9-]*$`)
	// leadingVersion matches the version in kubectl's form "HTTPRoute.v1.gateway.networking.k8s.io".
	leadingVersion = regexp.MustCompile(`^v[0-9]+((alpha|beta)[0-9]+)?(\.|$)`)
)

// GroupKindHint returns a suggestion if no object can have the kind in the group, and "" otherwise. A known name can also be a
// custom kind of another group, as Istio's Gateway is.
func GroupKindHint(k snapshot.GroupKind) string {
	switch {
	case api.Known(k):
		return ""
	case !kindName.MatchString(k.Kind):
		return KindHint(k.Kind)
	case strings.ContainsAny(k.Group, "/*"), leadingVersion.MatchString(k.Group):
		return "write the exact API group, without a version"
	case mayHaveCustomKinds(k.Group):
		return ""
	}
	known := api.Kinds()
	if i := slices.IndexFunc(known, func(other snapshot.GroupKind) bool { return other.Kind == k.Kind }); i >= 0 {
		return fmt.Sprintf("the API group of %s is %q", k.Kind, known[i].Group)
	}
	return KindHint(k.Kind)
}

// mayHaveCustomKinds reports whether anyone can define a kind in the group. The group of a CRD has a dot, and k8s.io is reserved.
func mayHaveCustomKinds(group string) bool {
	return strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io")
}
