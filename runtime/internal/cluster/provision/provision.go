// Package provision keeps a Service for each Gateway in Chancery's namespace.
//
// A Service is written before any Envoy binds its target ports: the Gateway API front end reads the ports from the Service.
package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Provisioner reconciles the Services of one installation. It is not safe for concurrent use.
type Provisioner struct {
	// IsForeignClass reports whether a GatewayClass exists, and belongs to another controller or installation. Reconcile needs it.
	IsForeignClass func(ctx context.Context, name string) (bool, error)

	services coreclient.ServiceInterface
	gateways dynamic.NamespaceableResourceInterface
	template string
	// inherited lists the annotations to copy from the template in addition to those that select a network.
	inherited []string
	applied   map[string]application
	// reserved holds allocated ports until they are in their Service, so that a failing write does not use up the range.
	reserved map[reservation]uint32
}

// application is a manifest that was applied, and the resourceVersion that resulted.
type application struct{ manifest, version string }

// Result is the state of one Gateway's Service.
type Result struct {
	// Service is nil if there is none.
	Service *corev1.Service
	// Err is the reason why the Service is not up to date.
	Err error
}

// New returns a provisioner that models Services on the one named template.
func New(services coreclient.ServiceInterface, gateways dynamic.NamespaceableResourceInterface, template string, inherited []string) *Provisioner {
	return &Provisioner{services: services, gateways: gateways, template: template, inherited: inherited, applied: map[string]application{}, reserved: map[reservation]uint32{}}
}

// Reconcile creates, updates and deletes Services. A failure for one Gateway does not affect the others. The results are nil if
// the state of the Services is unknown. After any error, call Reconcile again.
func (p *Provisioner) Reconcile(ctx context.Context, wanted map[types.NamespacedName]ir.GatewayService) (map[types.NamespacedName]Result, error) {
	list, err := p.services.List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing Services: %w", err)
	}
	live := make(map[string]*corev1.Service, len(list.Items))
	var errs []error
	for i := range list.Items {
		live[list.Items[i].Name] = &list.Items[i]
		errs = append(errs, p.markUnused(ctx, &list.Items[i], wanted), p.prune(ctx, &list.Items[i], wanted))
	}
	maps.DeleteFunc(p.applied, func(name string, _ application) bool { return live[name] == nil })
	maps.DeleteFunc(p.reserved, func(r reservation, _ uint32) bool { return wanted[r.gateway].Name == "" })
	if live[p.template] != nil {
		// A shared Gateway stays reachable through the main Service's own ports if this fails.
		errs = append(errs, p.exposeSharedPorts(ctx, live, wanted))
	}
	results := make(map[types.NamespacedName]Result, len(wanted))
	for gateway, want := range wanted {
		err := p.ensure(ctx, live, gateway, want)
		errs = append(errs, err)
		if apierrors.IsConflict(err) { // the next attempt reads the new version
			err = nil
		}
		results[gateway] = Result{live[want.Name], err}
	}
	return results, errors.Join(errs...)
}

// ensure brings a Gateway's own Service up to date.
func (p *Provisioner) ensure(ctx context.Context, live map[string]*corev1.Service, gateway types.NamespacedName, want ir.GatewayService) error {
	switch template, current := live[p.template], live[want.Name]; {
	case template == nil || template.DeletionTimestamp != nil:
		return fmt.Errorf("the Service %q that --gateway-service-template names does not exist", p.template)
	case want.Shared || len(want.Ports) == 0:
		return nil
	case want.IsRetiring && (current == nil || current.DeletionTimestamp != nil):
		return nil // The next compile moves the Gateway to the main Service.
	case current != nil && current.DeletionTimestamp != nil:
		return fmt.Errorf("the previous Service %s is still being deleted", want.Name)
	}
	template, poolKeys, err := poolTemplate(live[p.template], want.Pool)
	if err != nil {
		return err
	}
	if want.Annotations, err = p.annotations(template, live[want.Name], want, poolKeys...); err != nil {
		return err
	}
	template = adaptedTo(want.Annotations, template, live[want.Name])
	want.Ports = slices.Clone(want.Ports)
	for i, port := range want.Ports {
		if want.Ports[i].BindPort, err = p.bindPort(ctx, live, want.Name, reservation{gateway, port.Port}); err != nil {
			return fmt.Errorf("allocating a port for Service %s: %w", want.Name, err)
		}
	}
	if err := p.apply(ctx, live, manifest(template, gateway, want)); err != nil {
		return err
	}
	maps.DeleteFunc(p.reserved, func(r reservation, _ uint32) bool { return r.gateway == gateway })
	return nil
}

// exposeSharedPorts adds the requested UDP ports and the listener ports of shared Gateways to the main Service, and removes those
// that are no longer used.
func (p *Provisioner) exposeSharedPorts(ctx context.Context, live map[string]*corev1.Service, wanted map[types.NamespacedName]ir.GatewayService) error {
	template := live[p.template]
	candidates, invalid := requestedUDPPorts(template)
	for _, want := range wanted {
		for _, port := range want.Ports {
			// Some load balancers reject a Service with both protocols, so a Gateway alone must not add the second.
			if want.Shared && listsProtocol(template, port.Protocol) {
				port.BindPort = port.Port
				candidates = append(candidates, port)
			}
		}
	}
	var ports []ir.PortMapping
	for _, port := range candidates {
		existing := findPort(template, port.Port, port.Protocol)
		free := existing == nil || isProvisioned(*existing)
		added := slices.ContainsFunc(ports, func(m ir.PortMapping) bool { return m.Port == port.Port && m.Protocol == port.Protocol })
		if free && !added {
			ports = append(ports, port)
		}
	}
	if len(ports) == 0 && !slices.ContainsFunc(template.Spec.Ports, isProvisioned) {
		return invalid
	}
	return errors.Join(invalid, p.apply(ctx, live, newService(p.template, map[string]any{"ports": servicePorts(ports)})))
}

// listsProtocol reports whether the Service has a port of the protocol that Chancery has not added.
func listsProtocol(service *corev1.Service, protocol string) bool {
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return string(p.Protocol) == protocol && !isProvisioned(p) })
}

// apply writes a manifest unless the Service is unchanged since the same manifest was applied. It updates live.
func (p *Provisioner) apply(ctx context.Context, live map[string]*corev1.Service, service *unstructured.Unstructured) error {
	name, content := service.GetName(), fmt.Sprint(service.Object)
	if current := live[name]; current != nil {
		if p.applied[name] == (application{content, current.ResourceVersion}) {
			return nil
		}
		service.SetResourceVersion(current.ResourceVersion)
		service.SetUID(current.UID) // Without it, the request would restore a Service that was just deleted.
	}
	patch, err := json.Marshal(service)
	if err != nil {
		return err
	}
	force := true
	stored, err := p.services.Patch(ctx, name, types.ApplyPatchType, patch, metav1.PatchOptions{FieldManager: fieldManager, Force: &force})
	if err != nil {
		return fmt.Errorf("writing Service %s: %w", name, err)
	}
	live[name], p.applied[name] = stored, application{content, stored.ResourceVersion}
	return nil
}

// gatewayOf returns the Gateway for which this installation has created a Service, or the zero value.
func (p *Provisioner) gatewayOf(service *corev1.Service) types.NamespacedName {
	if service.Labels[templateLabel] != p.template {
		return types.NamespacedName{}
	}
	namespace, name, _ := strings.Cut(service.Annotations[gatewayAnnotation], "/")
	return types.NamespacedName{Namespace: namespace, Name: name}
}

// markUnused tells the compiler that a Service must not keep its Gateway from sharing the address of Ingresses while a finalizer
// delays its deletion.
func (p *Provisioner) markUnused(ctx context.Context, service *corev1.Service, wanted map[types.NamespacedName]ir.GatewayService) error {
	want, mark := wanted[p.gatewayOf(service)], service.Annotations[ir.AnnotationServiceInUse]
	isLeaving := want.IsRetiring && service.DeletionTimestamp != nil && mark != "false"
	if !isLeaving {
		return nil
	}
	patch := fmt.Sprintf(`{"metadata": {"annotations": {%q: "false"}}}`, ir.AnnotationServiceInUse)
	_, err := p.services.Patch(ctx, service.Name, types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: fieldManager})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("marking Service %s as unused: %w", service.Name, err)
	}
	return nil
}

// prune deletes a provisioned Service if its Gateway was deleted, or moved to a foreign class or to the main Service. A Gateway
// that is rejected, or whose class does not exist, keeps its Service, because a released address may never come back.
func (p *Provisioner) prune(ctx context.Context, service *corev1.Service, wanted map[types.NamespacedName]ir.GatewayService) error {
	gateway := p.gatewayOf(service)
	want, served := wanted[gateway]
	if gateway.Name == "" || service.DeletionTimestamp != nil || want.Name == service.Name {
		return nil
	}
	if served && len(want.Ports) == 0 { // The main Service does not serve it either.
		return nil
	}
	if !served {
		if left, err := p.hasLeft(ctx, gateway.Namespace, gateway.Name, service); !left {
			return err
		}
	}
	if err := p.services.Delete(ctx, service.Name, *metav1.NewPreconditionDeleteOptions(string(service.UID))); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("deleting Service %s: %w", service.Name, err)
	}
	return nil
}

// hasLeft reports whether the Gateway of a Service, which is not served, has left this installation.
func (p *Provisioner) hasLeft(ctx context.Context, namespace, name string, service *corev1.Service) (bool, error) {
	gateway, err := p.gateways.Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	wasAdopted := service.Annotations[classAnnotation] == "" // Its Service has no load balancer.
	if wasAdopted || apierrors.IsNotFound(err) {
		return true, nil
	} else if err != nil {
		return false, fmt.Errorf("reading the Gateway of Service %s: %w", service.Name, err)
	}
	class, _, _ := unstructured.NestedString(gateway.Object, "spec", "gatewayClassName")
	if class == service.Annotations[classAnnotation] {
		return false, nil
	}
	return p.IsForeignClass(ctx, class)
}
