package kube

import (
	"context"
	"encoding/json/v2"
	"net/netip"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
)

// pods is read only on request, and only for the addresses. It is not in resources, because a Wasm module may read whole Pods
// at the same time. A finished Pod still reports an address that another Pod may have by now.
var pods = &Resource{Kind: "Pod", Name: "pods", versions: []string{"v1"}, unlabelled: true,
	fields: []string{"status.phase!=Succeeded,status.phase!=Failed"}}

func servedPods() *servedKind { return &servedKind{resource: pods, version: pods.versions[0]} }

// WatchPods adds the addresses of the cluster's Pods to later snapshots; see snapshot.PodAddress and snapshot.PodList. The watch
// lasts until Run returns. Further calls have no effect.
func (s *Source) WatchPods() { s.requestPods() }

// watchPodsOnRequest starts the watch when WatchPods is called.
func (s *Source) watchPodsOnRequest(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.podsRequested:
		s.startQueries(ctx, servedPods())
	}
}

// podAddresses returns the records of a Pod's addresses. A Pod in the host's network has none, because it shares its address
// with the node.
func podAddresses(pod *unstructured.Unstructured) *decodedObject {
	out := &decodedObject{version: pod.GetResourceVersion()}
	var spec struct {
		HostNetwork bool `json:"hostNetwork"`
	}
	var status struct {
		PodIPs []struct {
			IP string `json:"ip"`
		} `json:"podIPs"`
	}
	// The API server has validated the types of these fields.
	_ = json.Unmarshal(memberText(pod, "spec"), &spec)
	_ = json.Unmarshal(memberText(pod, "status"), &status)
	if spec.HostNetwork {
		return out
	}
	for _, entry := range status.PodIPs {
		if address, err := netip.ParseAddr(entry.IP); err == nil {
			out.objects = append(out.objects, snapshot.PodAddress(pod.GetNamespace(), address))
		}
	}
	return out
}

// markPodsListed records that every Pod has been read. The caller holds cs.mu.
func (cs *clusterState) markPodsListed() {
	cs.add(&decodedObject{objects: []*snapshot.Object{snapshot.PodList()}})
}
