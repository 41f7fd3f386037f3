package webhook

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeEviction = snapshot.Forbidden.Code("CH-RUN-021", "An edit would evict a live listener",
	"The edited object is older than the object that serves the port, so it would win the conflict. Only the admission webhook reports this.",
	"Use another port or hostname, or move the other listener first.")

// evictions returns an error for each listener that another object would lose to the edit of o.
func evictions(before, after *translators.Result, o *snapshot.Object) (found []snapshot.Diagnostic) {
	path := map[string]string{"Listener": "spec.port", "TCPMapping": "spec.port", "Gateway": "spec.listeners", "ListenerSet": "spec.listeners"}[o.Kind]
	// A dry run has no previous versions, so it cannot know which ports a rejected object holds.
	rejected := func(d snapshot.Diagnostic) bool {
		return d.Object == o.Ref && d.Severity == snapshot.Error && !d.KeepServing && !d.Code.Class.DependsOnOthers()
	}
	if path == "" || !exists(before, o.Ref) || slices.ContainsFunc(before.Diagnostics, rejected) {
		return nil
	}
	for _, lost := range append(evictedPorts(before, after, o.Ref), evictedGatewayListeners(before, after, o.Ref)...) {
		found = append(found, o.About(snapshot.Error, codeEviction, path, "the edit would stop "+lost, ""))
	}
	return found
}

func exists(r *translators.Result, ref snapshot.Ref) bool {
	return r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil
}

// evictedPorts describes the ports that Listeners, default listeners and TCPMappings lose.
func evictedPorts(before, after *translators.Result, edited snapshot.Ref) (lost []string) {
	for _, previous := range before.Program.Listeners {
		if len(previous.Origins) == 0 || previous.Origins[0].Group != snapshot.EmissaryGroup || slices.Contains(previous.Origins, edited) {
			continue
		}
		owner := previous.Origins[0]
		if edited.Kind == "Listener" && (owner.Kind != "Listener" || !exists(before, owner)) {
			continue // A Listener may replace a synthesized one.
		}
		var taken, kept bool
		for _, current := range after.Program.Listeners {
			if current.Service == "" && current.Port == previous.Port && current.UDP == previous.UDP {
				taken = taken || edited.Kind != "TCPMapping" || servesClearText(previous)
				kept = kept || slices.Contains(current.Origins, owner) && (servesClearText(current) || !servesClearText(previous))
			}
		}
		if taken && !kept {
			lost = append(lost, fmt.Sprintf("port %d of %s", previous.Port, owner))
		}
	}
	return lost
}

func servesClearText(l *ir.Listener) bool {
	return slices.ContainsFunc(l.Chains, func(c *ir.FilterChain) bool { return c.HTTP != nil && c.TLS == nil })
}

// evictedGatewayListeners describes the listeners that Gateways and ListenerSets lose. A Gateway may override its own ListenerSets.
func evictedGatewayListeners(before, after *translators.Result, edited snapshot.Ref) (lost []string) {
	accepted := func(r *translators.Result) (names []string) {
		for _, s := range r.Statuses {
			for _, l := range s.Listeners {
				if s.Object != edited && s.Gateway != edited && slices.ContainsFunc(l.Conditions, func(c ir.Condition) bool { return c.Type == "Accepted" && c.True }) {
					names = append(names, fmt.Sprintf("listener %s of %s", l.Name, s.Object))
				}
			}
		}
		return names
	}
	return sets.List(sets.New(accepted(before)...).Delete(accepted(after)...))
}
