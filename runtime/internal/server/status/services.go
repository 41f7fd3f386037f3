package status

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/provision"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// serviceResync bounds the time until the Service of a Gateway that was deleted while rejected is removed.
const serviceResync = 30 * time.Second

// serviceState is the part of a Gateway's status that depends on its Service.
type serviceState struct {
	name string
	// addresses has the format of Outcome.Addresses.
	addresses string
	failure   string
}

// provisionServices reconciles the Services of Gateways until ctx ends.
func (w *Writer) provisionServices(ctx context.Context, servicesChanged <-chan struct{}) {
	p := provision.New(w.core.Services(w.options.Namespace), w.client.Resource(byKind[api.KindGateway].resource()), w.options.ServiceTemplate, w.options.ServiceAnnotations)
	p.IsForeignClass = w.isForeignClass
	var wanted map[types.NamespacedName]ir.GatewayService
	var logged string
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-servicesChanged:
		case <-retry.C:
		case <-w.gatewaysChanged:
			if reflect.DeepEqual(wanted, w.wantedServices()) {
				continue
			}
		}
		wanted = w.wantedServices()
		results, err := p.Reconcile(ctx, wanted)
		if ctx.Err() != nil {
			return
		}
		if results != nil {
			w.recordServices(wanted, results)
		}
		retry.Reset(serviceResync)
		if err != nil {
			retry.Reset(retryDelay)
			if err.Error() != logged {
				w.options.Log.Warn("cannot update the Services of Gateways; retrying", "error", err)
			}
		}
		logged = fmt.Sprint(err)
		delay.Sleep(ctx, batchDelay)
	}
}

// isForeignClass reports whether a GatewayClass exists, and belongs to another controller or installation. It reads from the API
// server, because a selector can hide such a class from the snapshot.
func (w *Writer) isForeignClass(ctx context.Context, name string) (bool, error) {
	stored, err := w.client.Resource(byKind[api.KindGatewayClass].resource()).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("reading GatewayClass %s: %w", name, err)
	}
	text, err := stored.MarshalJSON()
	class, _ := api.Decode(text, snapshot.Source{}, nil) // An unreadable class may be ours.
	return class != nil && gatewayapi.Ours(class, w.options.ID) == "", err
}

// wantedServices returns the Services that the last observation asks for.
func (w *Writer) wantedServices() map[types.NamespacedName]ir.GatewayService {
	o := w.latest.Load()
	selector, _ := labels.ParseToRequirements(w.options.LabelSelector) // the source has validated it
	wanted := map[types.NamespacedName]ir.GatewayService{}
	for _, s := range o.Statuses {
		if s.Service == nil {
			continue
		}
		want := *s.Service
		if want.Shared { // a port that a Listener holds is not the Gateway's to expose
			want.Ports = slices.DeleteFunc(slices.Clone(want.Ports), func(m ir.PortMapping) bool { return !gatewayListens(o.Program, m) })
		}
		want.Labels = labels.Merge(want.Labels, nil)
		if gateway := o.Snapshot.Get(api.KindGateway, s.Object.Namespace, s.Object.Name); gateway != nil {
			for _, r := range selector { // the replicas must be able to see the Service
				if value, ok := gateway.Labels[r.Key()]; ok {
					want.Labels[r.Key()] = value
				}
			}
		}
		wanted[types.NamespacedName{Namespace: s.Object.Namespace, Name: s.Object.Name}] = want
	}
	return wanted
}

// gatewayListens reports whether a Gateway or ListenerSet holds a port behind the main Service.
func gatewayListens(p *ir.Program, m ir.PortMapping) bool {
	return slices.ContainsFunc(p.Listeners, func(l *ir.Listener) bool {
		return l.Service == "" && l.Port == m.Port && l.UDP == (m.Protocol == "UDP") && len(l.Origins) > 0 && l.Origins[0].Group == gatewayGroup
	})
}

func (w *Writer) recordServices(wanted map[types.NamespacedName]ir.GatewayService, results map[types.NamespacedName]provision.Result) {
	states := make(map[types.NamespacedName]serviceState, len(results))
	for gateway, result := range results {
		state := serviceState{name: wanted[gateway].Name}
		if result.Service != nil {
			service, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(result.Service) // cannot fail for an API type
			state.addresses = addressesOfNamed(&unstructured.Unstructured{Object: service})
		}
		if result.Err != nil {
			state.failure = result.Err.Error()
		}
		states[gateway] = state
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !maps.Equal(w.serviceStates, states) {
		w.serviceStates, w.stale = states, true
		w.wake()
	}
}

// watchServices signals each change to a Service in Chancery's namespace until ctx ends.
func (w *Writer) watchServices(ctx context.Context, changed chan<- struct{}) {
	w.watchMetadata(ctx, services, w.options.Namespace, func(map[string]*metav1.PartialObjectMetadata) { wakeup.Signal(changed) })
}

// addClusterState completes the outcomes of GatewayClasses and Gateways with the state of CRDs and Services. The lock is held.
func (w *Writer) addClusterState(outcomes map[snapshot.Ref]Outcome, statuses []*ir.Status) {
	for _, s := range statuses {
		ref := s.Object
		if ref.GroupKind() == api.KindGatewayClass {
			out := outcomes[ref]
			out.unmet = w.unsupportedVersion
			outcomes[ref] = out
		}
		if s.Service == nil {
			continue
		}
		out, state := outcomes[ref], w.serviceStates[types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}]
		if state.name != s.Service.Name { // not reconciled yet; a new leader must not clear the address meanwhile
			delete(outcomes, ref)
			continue
		}
		if !s.Service.Shared || out.Addresses == "" {
			out.Addresses = state.addresses
			out.unmet = state.check(w.options.Namespace, s.Service)
		}
		outcomes[ref] = out
	}
}

// check returns Programmed=False if the Service does not make the Gateway reachable as requested, and otherwise the zero value.
func (s serviceState) check(namespace string, want *ir.GatewayService) ir.Condition {
	if s.failure != "" {
		return ir.Condition{Type: programmed, Reason: "NoResources", Message: s.failure}
	}
	for _, address := range want.Addresses {
		if !strings.Contains(s.addresses, strconv.Quote(address)) {
			return ir.Condition{Type: programmed, Reason: "AddressNotUsable", Message: fmt.Sprintf(
				"the load balancer has not assigned %s to Service %s/%s; only the first of spec.addresses is requested", address, namespace, s.name)}
		}
	}
	if s.addresses == "" {
		return ir.Condition{Type: programmed, Reason: "AddressNotAssigned", Message: fmt.Sprintf("waiting for the load balancer of Service %s/%s", namespace, s.name)}
	}
	return ir.Condition{}
}
