// Package tenantreport defines the TenantReport, which shows a tenant its grants and usage. A Tenant is cluster-scoped, so rights
// in a namespace cannot cover it.
package tenantreport

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// Kind is the kind of the reports.
const Kind = "TenantReport"

// Resource has a group of its own, because every installation compiles all objects of chancery.dev.
var Resource = schema.GroupVersionResource{Group: "reports.chancery.dev", Version: "v1alpha1", Resource: "tenantreports"}

// Definition is the CustomResourceDefinition.
//
//go:embed definition.yaml
var Definition []byte

// Report is the content of a TenantReport.
type Report struct {
	Installation Installation      `json:"installation"`
	Tenant       string            `json:"tenant"`
	Grants       policy.TenantSpec `json:"grants"`
	Usage        map[string]int    `json:"usage,omitempty"` // Server-side apply turns an emptied map into an invalid null.
	// Platform lists, for each platform namespace, the kinds of its objects that can affect the tenant's routes.
	Platform map[string][]string `json:"platform,omitempty"`
	View     `json:",inline"`

	// Findings are those for the objects of the report's namespace.
	Findings []Finding `json:"findings,omitempty"`
	// TotalFindings includes those that Findings leaves out.
	TotalFindings int `json:"totalFindings,omitempty"`
}

// Finding is a policy that an object violates.
type Finding struct {
	Object string `json:"object"`
	// Policy is empty for a policy source that did not load.
	Policy string `json:"policy,omitempty"`
	// Result is denied, reported, warned or waived.
	Result string `json:"result"`
	// Expires is that of the exception of a waived finding.
	Expires string `json:"expires,omitempty"`
}

// View is the part of a report that package teamview computes.
type View struct {
	Gateways       []Gateway `json:"gateways,omitempty"`
	IngressClasses []string  `json:"ingressClasses,omitempty"`
	Inherited      []Setting `json:"inherited,omitempty"`
	// Policies are the IDs of the platform's policies that match the namespace.
	Policies []string `json:"policies,omitempty"`
}

// Gateway accepts the routes of the report's namespace on these listeners. Name is NAMESPACE/NAME.
type Gateway struct {
	Name      string     `json:"name"`
	Addresses []string   `json:"addresses,omitempty"`
	Listeners []Listener `json:"listeners"`
}

// Listener has the fields of a Gateway's listener that a route's author needs.
type Listener struct {
	Name     gw.SectionName  `json:"name"`
	Port     gw.PortNumber   `json:"port"`
	Protocol gw.ProtocolType `json:"protocol"`
	Hostname *gw.Hostname    `json:"hostname,omitempty"`
	// Kinds is set if allowedRoutes limits the kinds.
	Kinds []gw.Kind `json:"kinds,omitempty"`
}

// Setting is a setting or guard that the platform gives to at least one of the tenant's routes.
type Setting struct {
	Field string `json:"field"`
	// Value is set only for a duration, size or count.
	Value string `json:"value,omitempty"`
	From  string `json:"from"`
}

// Installation identifies the writer of a report. Settings are its published settings.
type Installation struct {
	ID        string            `json:"id"`
	Namespace string            `json:"namespace"`
	Settings  map[string]string `json:"settings,omitempty"`
	// Policies reports whether --policies is set. Its value can name files and credentials, so it is not published.
	Policies bool `json:"policies,omitempty"`
}

// Build returns the report for each tenant namespace that exists. grants may be nil.
func Build(s *snapshot.Snapshot, grants *tenancy.Grants, writer Installation, platformNamespaces ...string) map[string]Report {
	reports := map[string]Report{}
	if grants == nil {
		return reports
	}
	usage, platform := countObjects(s, grants), findPlatformObjects(s, platformNamespaces)
	clients := findClientSources(s, writer.Namespace, platformNamespaces)
	for _, t := range grants.Tenants {
		var written policy.TenantSpec
		if o := s.Get(policy.KindTenant, "", t.Name); o != nil {
			written = policy.SalvageSpec[policy.TenantSpec](o)
		}
		r := Report{Installation: writer, Tenant: t.Name, Usage: usage[t], Grants: policy.TenantSpec{
			Owner: written.Owner, MaxPolicies: written.MaxPolicies, Namespaces: t.Namespaces, Hosts: t.Hosts, Paths: t.Paths, Ports: t.Ports,
			Secrets: t.Secrets, Backends: t.Backends, Gateways: t.Gateways, Infrastructure: t.Infrastructure, Limits: t.Limits,
			MaxRouteSize: t.MaxRouteSize, MaxBufferedBytes: t.MaxBufferedBytes, MaxRouteHeapMiB: t.MaxRouteHeapMiB,
		}}
		for _, e := range t.Except {
			r.Grants.Except = append(r.Grants.Except, e.String())
		}
		r.Platform = platform.kindsFor(t.Namespaces)
		r.setClientSettings(clients, t)
		for _, namespace := range t.Namespaces {
			if grants.Owner(namespace).Tenant == t && s.Get(snapshot.KindNamespace, "", namespace) != nil {
				reports[namespace] = r
			}
		}
	}
	return reports
}

// countObjects returns the usage of each tenant: its routing objects, and any other kind that has a limit. A limit applies to each
// API group separately, so kinds with the same name report the highest count.
func countObjects(s *snapshot.Snapshot, grants *tenancy.Grants) map[*tenancy.Tenant]map[string]int {
	usage, limited := map[*tenancy.Tenant]map[string]int{}, map[string]bool{}
	for _, t := range grants.Tenants {
		usage[t] = map[string]int{}
		for kind := range t.Limits {
			usage[t][kind], limited[kind] = 0, true
		}
	}
	for k := range s.AllKinds() {
		routing := k.Group == snapshot.EmissaryGroup || k.Group == policy.Group || k.Group == api.KindGateway.Group || k.Kind == "Ingress"
		if !routing && !limited[k.Kind] {
			continue
		}
		byTenant := map[*tenancy.Tenant][]*snapshot.Object{}
		for o := range s.List(k) {
			t := grants.Owner(o.Namespace).Tenant
			byTenant[t] = append(byTenant[t], o)
		}
		for t, objects := range byTenant {
			if before, listed := usage[t][k.Kind]; listed || routing && usage[t] != nil {
				usage[t][k.Kind] = max(before, len(tenancy.Counted(objects)))
			}
		}
	}
	return usage
}

// Read returns the report that the installation with this ambassador_id wrote to a namespace. It returns nil if there is none, or
// if RBAC hides it.
func Read(ctx context.Context, client dynamic.Interface, namespace, id string) (*Report, error) {
	list, err := client.Resource(Resource).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, item := range list.Items {
		var r Report
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &r); err != nil {
			return nil, fmt.Errorf("%s %s/%s: %w", Kind, namespace, item.GetName(), err)
		}
		if r.Installation.ID == id {
			return &r, nil
		}
	}
	return nil, nil
}

// TenantObject returns a Tenant with the reported grants, or nil if the report has no valid name for it.
func (r *Report) TenantObject() *snapshot.Object {
	spec := r.Grants
	spec.Owner = cmp.Or(spec.Owner, r.Tenant)
	text, _ := json.Marshal(map[string]any{ // only plain values
		"apiVersion": policy.Group + "/" + policy.Version, "kind": policy.KindTenant.Kind, "metadata": map[string]string{"name": r.Tenant}, "spec": spec,
	})
	o, _ := api.Decode(text, snapshot.Source{}, nil)
	return o
}
