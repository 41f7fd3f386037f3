package provision

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// echoingServices responds to a patch with its content.
type echoingServices struct{ coreclient.ServiceInterface }

func (echoingServices) Patch(_ context.Context, _ string, _ types.PatchType, patch []byte, _ metav1.PatchOptions, _ ...string) (*corev1.Service, error) {
	service := &corev1.Service{}
	return service, json.Unmarshal(patch, service)
}

// ensureInPool provisions a Gateway of the pool "p" in a private installation.
func ensureInPool(t *testing.T, pools string) (*corev1.Service, error) {
	live := map[string]*corev1.Service{"main": annotated(map[string]string{
		poolsAnnotation: pools, "lb.test/internal": "true", "dns.test/hostname": "main.test",
		overridesAnnotation: `{type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8], externalTrafficPolicy: Local}`,
	})}
	live["main"].Spec.Selector = map[string]string{"app": "main"}
	want := ir.GatewayService{Name: "own", Pool: "p", Ports: []ir.PortMapping{{Port: 80}}}
	err := New(echoingServices{}, nil, "main", nil).ensure(t.Context(), live, types.NamespacedName{}, want)
	return live["own"], err
}

func TestPoolInheritsUnlessItOverrides(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ overrides, want string }{
		"none":       {"", "LoadBalancer [10.0.0.0/8] Local map[lb.test/internal:true]"},
		"ranges":     {"loadBalancerSourceRanges: [10.1.0.0/16]", "LoadBalancer [10.1.0.0/16] Local map[lb.test/internal:true]"},
		"annotation": {"annotations: {size: large}", "LoadBalancer [10.0.0.0/8] Local map[lb.test/internal:true size:large]"},
		"public":     {"loadBalancerSourceRanges: [], annotations: {lb.test/internal: null}", "LoadBalancer [] Local map[]"},
		"ClusterIP":  {"type: ClusterIP", "ClusterIP []  map[lb.test/internal:true]"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := ensureInPool(t, "{p: {selector: {pool: p}, "+c.overrides+"}}")
			if err != nil {
				t.Fatal(err)
			}
			delete(s.Annotations, gatewayAnnotation)
			delete(s.Annotations, classAnnotation)
			delete(s.Annotations, ir.AnnotationServiceInUse)
			got := fmt.Sprintln(s.Spec.Selector, s.Spec.Type, s.Spec.LoadBalancerSourceRanges, s.Spec.ExternalTrafficPolicy, s.Annotations)
			if want := "map[pool:p] " + c.want + "\n"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestUnusablePoolWritesNoService(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ pools, want string }{
		"no pools":         {"", "does not exist"},
		"another pool":     {"{q: {selector: {pool: q}}}", "does not exist"},
		"misspelled field": {"{p: {selector: {pool: p}, sourceRanges: []}}", "sourceRanges"},
	} {
		t.Run(name, func(t *testing.T) {
			if s, err := ensureInPool(t, c.pools); s != nil || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v and %v, want only an error with %q", s, err, c.want)
			}
		})
	}
}
