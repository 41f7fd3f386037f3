package recent

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// retargetsUsedService reports whether an edit points a Service of the program at other pods or ports. For Envoy, that changes only
// endpoints, as a rollout does. Kubernetes also updates those in a later step.
func (c *comparison) retargetsUsedService() bool {
	retargeted := map[snapshot.Ref]bool{}
	for _, change := range c.now.input.Changes(c.old.input) {
		isUpdate := change.Old != nil && change.New != nil
		if isUpdate && change.Ref().GroupKind() == snapshot.KindService && !hasSameTargets(change.Old, change.New) {
			retargeted[change.Ref()] = true
		}
	}
	if len(retargeted) == 0 {
		return false
	}
	isRetargeted := func(cluster *ir.Cluster) bool {
		return cluster != nil && retargeted[snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: cluster.Namespace, Name: cluster.Service}]
	}
	return slices.ContainsFunc(c.now.result.Program.Clusters, func(cluster *ir.Cluster) bool {
		backend, standby := cluster.SplitStandby()
		return isRetargeted(backend) || isRetargeted(standby)
	})
}

func hasSameTargets(old, now *snapshot.Object) bool {
	return slices.Equal(portsOf(old), portsOf(now)) && maps.Equal(selectorOf(old), selectorOf(now))
}

func portsOf(service *snapshot.Object) []snapshot.ServicePort {
	if spec, isDecoded := service.Spec.(*snapshot.Service); isDecoded {
		return spec.Ports
	}
	return nil
}

func selectorOf(service *snapshot.Object) map[string]string {
	selector, err := snapshot.ServiceSelector(service)
	if err != nil { // Only a file can have an invalid selector, and nothing reads it.
		return nil
	}
	return selector
}
