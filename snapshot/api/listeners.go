package api

import (
	"k8s.io/utils/ptr"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
)

// HasListeners reports whether the kind is Gateway or ListenerSet, to which routes attach.
func HasListeners(k snapshot.GroupKind) bool { return k == KindGateway || k == KindListenerSet }

// Listeners returns the spec.listeners of a Gateway or ListenerSet, which the caller must not modify. Other objects and nil have none.
func Listeners(o *snapshot.Object) []gateway.Listener {
	if o == nil {
		return nil
	}
	switch spec := o.Spec.(type) {
	case *gateway.GatewaySpec:
		return spec.Listeners
	case *gateway.ListenerSetSpec:
		listeners := make([]gateway.Listener, len(spec.Listeners))
		for i, entry := range spec.Listeners {
			listeners[i] = gateway.Listener(entry)
		}
		return listeners
	}
	return nil
}

// IsStreamListener reports whether a listener has the protocol TCP, TLS or UDP, and so forwards its traffic without reading HTTP.
func IsStreamListener(l gateway.Listener) bool {
	return l.Protocol == gateway.TCPProtocolType || l.Protocol == gateway.TLSProtocolType || l.Protocol == gateway.UDPProtocolType
}

// GatewayOf returns the parent that a ListenerSet names, and whether that is a Gateway. Other objects and nil have no parent.
func GatewayOf(o *snapshot.Object) (parent snapshot.Ref, isGateway bool) {
	if o == nil {
		return parent, false
	}
	if spec, isSet := o.Spec.(*gateway.ListenerSetSpec); isSet {
		to := spec.ParentRef
		parent = snapshot.Ref{Group: string(ptr.Deref(to.Group, groupGateway)), Kind: string(ptr.Deref(to.Kind, "Gateway")),
			Namespace: string(ptr.Deref(to.Namespace, gateway.Namespace(o.Namespace))), Name: string(to.Name)}
	}
	return parent, parent.GroupKind() == KindGateway
}

// ParentRefs returns the parentRefs of a route's spec, or nil for any other spec.
func ParentRefs(spec any) []gateway.ParentReference {
	switch s := spec.(type) {
	case *gateway.HTTPRouteSpec:
		return s.ParentRefs
	case *gateway.GRPCRouteSpec:
		return s.ParentRefs
	case *gateway.TLSRouteSpec:
		return s.ParentRefs
	case *gateway.TCPRouteSpec:
		return s.ParentRefs
	case *gateway.UDPRouteSpec:
		return s.ParentRefs
	}
	return nil
}
