package kube

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// While RoutePolicies cannot be read, a new route may have a guard that no snapshot has. This file selects the changes that wait.

var codeWaiting = snapshot.Notice.Code("CH-KUBE-030", "A change waits until RoutePolicies can be read",
	"An unread RoutePolicy could guard a new host or path. New routes, Hosts, Listeners, Gateways and objects for translators therefore wait, and so do edits of them. "+
		"Served routes keep serving. Deletions, and edits of only labels, backends, weights, timeouts or retries, take effect.",
	"Fix the error that is reported for the kind RoutePolicy.")

// forwardingFields are the fields, at any depth of a route's spec, that cannot add a host or path.
var forwardingFields = []string{"backendRefs", "backend", "service", "weight", "timeouts", "timeout_ms", "retry", "retry_policy"}

// failsToReadGuards reports whether the API server has the kind RoutePolicy, and the query for it fails. The first snapshot
// waits for a list instead, because all its routes are new.
func (q *query) failsToReadGuards() bool {
	isRoutePolicy := q.kind.Group == groupChancery && q.kind.Kind == "RoutePolicy"
	return isRoutePolicy && q.isBlind && q.cancel != nil && q.source.started.Load()
}

func (cs *clusterState) mayLackGuards() bool {
	for q := range cs.queries {
		if q.failsToReadGuards() {
			return true
		}
	}
	return false
}

// mayAddRequests reports whether a change can serve a new host or path. previous is nil for a new object.
func (cs *clusterState) mayAddRequests(previous, current *snapshot.Object) bool {
	kind := current.GroupKind()
	isParent := api.HasListeners(kind) || kind == v3alpha1.KindHost || kind == v3alpha1.KindListener
	if !current.IsRoute() && !isParent && !cs.mayGenerateRoutes(kind) {
		return false
	}
	return previous == nil || !reflect.DeepEqual(matchingFields(previous), matchingFields(current))
}

// mayGenerateRoutes reports whether a translator reads the kind, and its name does not suggest a guard.
func (cs *clusterState) mayGenerateRoutes(kind snapshot.GroupKind) bool {
	for q := range cs.queries {
		if q.kind.extra && q.kind.GroupKind() == kind {
			return !strings.HasSuffix(kind.Kind, "Policy")
		}
	}
	return false
}

// matchingFields returns the object's spec without forwardingFields. The annotations of an Ingress can add a class or an alias.
func matchingFields(o *snapshot.Object) any {
	var document struct{ Spec any }
	_ = json.Unmarshal(o.Raw, &document) // The source has decoded this text before.
	removeForwarding(document.Spec)
	annotations := map[string]string{}
	if o.Kind == "Ingress" {
		maps.Copy(annotations, o.Annotations)
		delete(annotations, corev1.LastAppliedConfigAnnotation)
	}
	return []any{document.Spec, annotations}
}

func removeForwarding(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			removeForwarding(item)
		}
	case map[string]any:
		for name, member := range value {
			if slices.Contains(forwardingFields, name) {
				delete(value, name)
			} else if name != "matches" { // A GRPCRoute's match has a service too.
				removeForwarding(member)
			}
		}
	}
}

func waitingWarning(o *snapshot.Object) snapshot.Diagnostic {
	return o.About(snapshot.Warning, codeWaiting, "", "this version is not served until RoutePolicies can be read, because one of them could guard it", codeWaiting.Cure)
}
