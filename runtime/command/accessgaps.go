package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/kube"
	"github.com/chancery-gateway/chancery/translators"
)

// dispensableKinds can be hidden by RBAC without hiding a route or guard. Certificates are replaced by placeholders.
var dispensableKinds = []string{"Secret", "ConfigMap", "Endpoints", "EndpointSlice", "Pod", "LogService", "TracingService", "DevPortal"}

// withGaps adds to an access report the reasons why the cluster can behave differently from the compiled input.
func withGaps(r access.Report, old, now *translators.Result) access.Report {
	changed := map[snapshot.Ref]bool{}
	routeChanged, hasAuth := false, false
	for range now.Snapshot.List(v3alpha1.KindAuthService) {
		hasAuth = true
	}
	for _, c := range now.Snapshot.Changes(old.Snapshot) {
		if c.Old != nil && c.New != nil && c.Old.Hash == c.New.Hash {
			continue
		}
		ref := cmp.Or(c.New, c.Old).Ref
		changed[ref], routeChanged = true, routeChanged || ref.IsRoute()
		if !hasAuth && bypassesAuth(c.New) && !bypassesAuth(c.Old) {
			r.Unchecked = append(r.Unchecked, ref.String()+" sets bypass_auth, but the input has no AuthService")
		}
	}
	if routeChanged && len(old.Program.Listeners)+len(now.Program.Listeners) == 0 {
		r.Unchecked = append(r.Unchecked, "routes changed, but the input serves no port; add its Listeners or Gateways, or use --cluster")
	}
	for _, d := range now.Diagnostics {
		unresolved := d.Code.Class == snapshot.Unresolved && (changed[d.Object] || routeChanged && !d.Object.IsRoute())
		if d.Position.File != "" && (unresolved && d.Severity != snapshot.Info || d.Code.Class == snapshot.Unreadable && d.Severity == snapshot.Error) {
			r.Unchecked = append(r.Unchecked, d.Position.String()+": "+d.Message+" ["+d.Code.ID+"]")
		}
	}
	slices.Sort(r.Unchecked)
	r.Unchecked = slices.Compact(r.Unchecked)

	var hidden []string
	for _, d := range now.Snapshot.Findings() {
		if d.Code == kube.Hidden && !slices.Contains(dispensableKinds, d.Object.Kind) {
			hidden = append(hidden, d.Object.Kind)
		}
	}
	if len(hidden) > 0 && len(changed) > 0 {
		r.Widens = true
		r.Changes = append(r.Changes, access.Change{Kind: access.Weakened, Responsible: []snapshot.Ref{},
			Message: "RBAC hides kinds that affect routes or guards: " + strings.Join(hidden, ", ")})
	}
	return r
}

func bypassesAuth(o *snapshot.Object) bool {
	if o == nil {
		return false
	}
	m, ok := o.Spec.(*v3alpha1.MappingSpec)
	return ok && m.BypassAuth
}
