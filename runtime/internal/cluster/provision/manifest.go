package provision

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	fieldManager      = "chancery"
	templateLabel     = "chancery.dev/service-template"
	namespaceLabel    = "chancery.dev/gateway-namespace"
	gatewayAnnotation = "chancery.dev/gateway"
	classAnnotation   = "chancery.dev/gateway-class"
)

// inheritedFields are copied from the main Service's spec. Its addresses and node ports cannot be shared.
var inheritedFields = []string{
	"selector", "type", "loadBalancerClass", "loadBalancerSourceRanges", "allocateLoadBalancerNodePorts", "externalTrafficPolicy",
	"internalTrafficPolicy", "sessionAffinity", "sessionAffinityConfig", "ipFamilies", "ipFamilyPolicy",
}

// externalFields are the inherited fields that a ClusterIP Service cannot have.
var externalFields = []string{"loadBalancerClass", "loadBalancerSourceRanges", "allocateLoadBalancerNodePorts", "externalTrafficPolicy"}

// manifest returns the Gateway's Service for server-side apply. The main Service owns it, so uninstalling deletes it.
func manifest(template *corev1.Service, gateway types.NamespacedName, want ir.GatewayService) *unstructured.Unstructured {
	spec, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&template.Spec) // cannot fail for an API type
	maps.DeleteFunc(spec, func(field string, _ any) bool { return !slices.Contains(inheritedFields, field) })
	if want.Internal {
		maps.DeleteFunc(spec, func(field string, _ any) bool { return slices.Contains(externalFields, field) })
		spec["type"] = string(corev1.ServiceTypeClusterIP)
	}
	spec["ports"] = servicePorts(want.Ports)
	// externalIPs would let a Gateway intercept the cluster's traffic to any address (CVE-2020-8554).
	if len(want.Addresses) > 0 && template.Spec.Type == corev1.ServiceTypeLoadBalancer {
		spec["loadBalancerIP"] = want.Addresses[0]
	}
	labels, annotations := map[string]string{}, map[string]string{}
	maps.Copy(labels, want.Labels)
	labels[templateLabel], labels[namespaceLabel] = template.Name, gateway.Namespace
	if len(gateway.Name) <= content.LabelValueMaxLength {
		labels[gw.GatewayNameLabelKey] = gateway.Name
	}
	maps.Copy(annotations, want.Annotations)
	annotations[gatewayAnnotation], annotations[classAnnotation] = gateway.String(), want.Class
	annotations[ir.AnnotationServiceInUse] = "true"

	service := newService(want.Name, spec)
	service.SetLabels(labels)
	service.SetAnnotations(annotations)
	service.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Service", Name: template.Name, UID: template.UID}})
	return service
}

func newService(name string, spec map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Service", "metadata": map[string]any{"name": name}, "spec": spec}}
}

// servicePorts sorts the mappings and returns them as spec.ports.
func servicePorts(mappings []ir.PortMapping) []any {
	slices.SortFunc(mappings, func(a, b ir.PortMapping) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	ports := []any{}
	for _, m := range mappings {
		ports = append(ports, map[string]any{"name": portName(m.Port, m.Protocol), "protocol": m.Protocol, "port": int64(m.Port), "targetPort": int64(m.BindPort)})
	}
	return ports
}

func portName(port uint32, protocol string) string {
	return fmt.Sprintf("gateway-%s-%d", strings.ToLower(protocol), port)
}

func isProvisioned(p corev1.ServicePort) bool {
	return p.Name == portName(uint32(p.Port), string(p.Protocol))
}
