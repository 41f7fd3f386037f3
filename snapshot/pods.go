package snapshot

import (
	"net/netip"
	"slices"
)

// podRecord is the Spec of the objects that record Pods' addresses. No decoder returns it, so a manifest, an annotation or a Wasm
// module cannot forge a record. The objects have the kind EndpointSlice, so that their changes take the endpoint fast path.
type podRecord struct {
	// address is zero in the record of PodList.
	address netip.Addr
}

// podPrefix starts the name of each record. It is not valid in the name of a Kubernetes object.
const podPrefix = "pod:"

func newPodRecord(namespace, name string, address netip.Addr) *Object {
	return &Object{Ref: Ref{Group: KindEndpointSlice.Group, Kind: KindEndpointSlice.Kind, Namespace: namespace, Name: name}, Spec: podRecord{address}}
}

// PodAddress returns the object which records that a Pod of the namespace has the address.
func PodAddress(namespace string, address netip.Addr) *Object {
	return newPodRecord(namespace, podPrefix+address.String(), address)
}

// PodList returns the object which records that the snapshot has the address of every Pod in the cluster.
func PodList() *Object { return newPodRecord("", podPrefix, netip.Addr{}) }

// PodRecord reports whether the object comes from PodAddress or PodList, and returns its address, if any. o may be nil.
func (o *Object) PodRecord() (address netip.Addr, ok bool) {
	if o == nil {
		return address, false
	}
	record, ok := o.Spec.(podRecord)
	return record.address, ok
}

// PodsListed reports whether the snapshot has the object of PodList.
func (s *Snapshot) PodsListed() bool {
	_, ok := s.Get(KindEndpointSlice, "", podPrefix).PodRecord()
	return ok
}

// PodsError returns the reason why a running source cannot list the Pods, or nil if it has listed them or has not failed.
func (s *Snapshot) PodsError() *Diagnostic {
	if s.PodsListed() {
		return nil
	}
	i := slices.IndexFunc(s.findings, func(d Diagnostic) bool { return d.Object == Ref{Kind: "Pod"} && d.Code.Class == Unresolved })
	if i < 0 {
		return nil
	}
	return &s.findings[i]
}

// PodsRequested reports whether the snapshot is of a cluster whose Pods the source has listed or has failed to list.
func (s *Snapshot) PodsRequested() bool { return s.PodsListed() || s.PodsError() != nil }

// PodsRequested is like Snapshot.PodsRequested, and records the reads.
func (v *View) PodsRequested() bool {
	if _, listed := v.Get(KindEndpointSlice, "", podPrefix).PodRecord(); listed {
		return true
	}
	if !slices.Contains(v.kinds, KindFinding) {
		v.kinds = append(v.kinds, KindFinding)
	}
	return v.snapshot.PodsError() != nil
}

// HasPod reports whether a Pod of the namespace has the address.
func (s *Snapshot) HasPod(namespace string, address netip.Addr) bool {
	_, ok := s.Get(KindEndpointSlice, namespace, podPrefix+address.String()).PodRecord()
	return ok
}
