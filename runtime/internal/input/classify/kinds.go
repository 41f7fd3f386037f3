package classify

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// Role is the way in which the objects of a kind decide about requests.
type Role int

// The roles. A kind with NoRole neither routes nor guards.
const (
	NoRole Role = iota
	RouteRole
	ListenerRole    // opens ports for routes
	SharedGuardRole // guards the routes of Emissary's listeners without naming them
	PolicyRole      // guards or admits the objects that it selects, or that name it
)

// kindsByRole is the table of the kinds that route or guard.
var kindsByRole = [...][]snapshot.GroupKind{
	RouteRole: {api.KindHTTPRoute, api.KindGRPCRoute, api.KindTLSRoute, api.KindTCPRoute, api.KindUDPRoute,
		v3alpha1.KindMapping, v3alpha1.KindTCPMapping, ingress.Kind, snapshot.KindKnativeIngress},
	ListenerRole:    {api.KindGateway, api.KindListenerSet, v3alpha1.KindListener},
	SharedGuardRole: {v3alpha1.KindAuthService, v3alpha1.KindRateLimitService, v3alpha1.KindHost, v3alpha1.KindModule, v3alpha1.KindTLSContext},
	PolicyRole: {v1alpha1.KindRoutePolicy, api.KindReferenceGrant, api.KindBackendTLSPolicy, api.KindGatewayClass, ingress.KindClass,
		api.KindSecurityPolicy, api.KindTrafficPolicy, api.KindAuthorizationPolicy, snapshot.KindFilterPolicy, snapshot.KindGatewayFilterPolicy},
}

// RoleOf returns the role of a kind.
func RoleOf(kind snapshot.GroupKind) Role {
	for role, all := range kindsByRole {
		if slices.Contains(all, kind) {
			return Role(role)
		}
	}
	return NoRole
}

// routingKind matches, in JSON or YAML text, a manifest or a patch's target whose kind has a role. It recognizes Chancery's other
// kinds by their apiVersion, because other products have a Policy or a Tenant too.
var routingKind = func() *regexp.Regexp {
	var names []string
	for _, kind := range slices.Concat(kindsByRole[:]...) {
		names = append(names, kind.Kind)
	}
	return regexp.MustCompile(`kind[\\"']*:[\s\\"']*(` + strings.Join(names, "|") + `)\b|chancery\.dev/v\d`)
}()

// workloadKinds are the workloads, ServiceAccounts, RBAC and volumes.
var workloadKinds = strings.Fields(`Deployment StatefulSet DaemonSet ReplicaSet ReplicationController Pod Job CronJob
	HorizontalPodAutoscaler PodDisruptionBudget ServiceAccount Role RoleBinding ClusterRole ClusterRoleBinding
	PersistentVolume PersistentVolumeClaim StorageClass`)

// HasOnlyWorkloads reports whether a file is empty, or all its documents are valid and of the workloadKinds.
func HasOnlyWorkloads(text []byte) bool {
	if !bytes.Contains(text, []byte("kind")) {
		return len(text) == 0
	}
	return !slices.ContainsFunc(manifest.Documents("", text), func(doc manifest.Document) bool {
		return doc.Err != nil || !slices.Contains(workloadKinds, document.HeaderOf(doc).Kind)
	})
}
