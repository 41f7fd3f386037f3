package brake

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// annotation lists the IDs of confirmed changes, separated by commas.
const annotation = "chancery.dev/confirm-withdrawal"

// changeID names a change by its content, so that it is the same in every replica.
func changeID(content ...string) string {
	return fmt.Sprintf("change-%.8x", sha256.Sum256([]byte(strings.Join(content, "\x00"))))
}

func confirms(o *snapshot.Object, id string) bool {
	return o != nil && slices.Contains(strings.Fields(strings.ReplaceAll(o.Annotations[annotation], ",", " ")), id)
}

// platformConfirms reports whether a platform Namespace, or a Chancery or Emissary resource in one, confirms the change. Other kinds
// do not count, because a tenant controls the annotations of its Gateway's Service in Chancery's namespace.
func platformConfirms(s *snapshot.Snapshot, set *settings.Settings, id string) bool {
	platform := set.PlatformNamespaces()
	for _, name := range platform {
		if confirms(s.Get(snapshot.KindNamespace, "", name), id) {
			return true
		}
	}
	for _, kind := range s.Kinds() {
		if kind.Group != policy.Group && kind.Group != snapshot.EmissaryGroup {
			continue
		}
		for o := range s.List(kind) {
			if o.Parent == nil && slices.Contains(platform, o.Namespace) && confirms(o, id) {
				return true
			}
		}
	}
	return false
}
