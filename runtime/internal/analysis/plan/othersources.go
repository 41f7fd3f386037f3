package plan

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the sources that neither a route's object nor ir.Sources has.

// backendTLSSource returns the BackendTLSPolicy or Gateway behind a TLS setting. They take precedence over a RoutePolicy.
func (d *Describer) backendTLSSource(o origin) (source Source, exists bool) {
	field := cmp.Or(o.serverField, o.field)
	// The routes of other APIs ignore a BackendTLSPolicy, and so do the servers of guards.
	if !isBelow(field, "backend.tls") || o.route == nil || o.at != "" || first(o.route.Origins).Group != api.KindBackendTLSPolicy.Group {
		return Source{}, false
	}
	policy := d.backendTLSPolicy(o.cluster)
	if policy == (snapshot.Ref{}) || !isBelow(field, "backend.tls.clientCertificate") {
		return Source{Object: policy, Field: "spec.validation"}, policy != snapshot.Ref{}
	}
	const path = "spec.tls.backend.clientCertificateRef"
	var gateways []snapshot.Ref
	for gateway := range d.result.Snapshot.List(api.KindGateway) {
		ref, _ := plain.ValueAt(d.document(gateway.Ref), path).(map[string]any)
		if fmt.Sprint(cmp.Or(ref["namespace"], any(gateway.Namespace)), "/", ref["name"]) == o.cluster.TLS.Certificate {
			gateways = append(gateways, gateway.Ref)
		}
	}
	return Source{Object: first(gateways), Field: path}, len(gateways) == 1 // A route does not record its Gateway.
}

// defaultLabelSource returns the Module resource for an entry of its default_labels, which start each descriptor of a Mapping.
func (d *Describer) defaultLabelSource(s Setting) (source Source, exists bool) {
	_, entry, isEntry := strings.Cut(s.origin.field, ".entries")
	if !isEntry || !isBelow(s.origin.field, "globalRateLimit") || s.origin.route.Rule > 0 {
		return Source{}, false
	}
	index, _, _ := strings.Cut(entry, ".")
	module, domain := d.rateLimitDomain()
	path, exists := find(d.document(module), "spec.config.default_labels."+domain+".defaults"+cmp.Or(index, "[0]"))
	if _, hasPolicy := d.rateLimitSource(s.origin.route, s.Value); hasPolicy { // Its descriptors have no default labels.
		exists = exists && mentions(plain.ValueAt(d.document(module), path), s.Value)
	}
	return Source{Object: module, Field: path}, exists
}

// rateLimitDomain returns the Module resource and the domain of the rate limit server, or zero values.
func (d *Describer) rateLimitDomain() (module snapshot.Ref, domain string) {
	for _, l := range d.program.Listeners {
		for _, chain := range l.Chains {
			for _, f := range cmp.Or(chain.HTTP, &ir.HTTPChain{}).Filters {
				if server, isRateLimit := f.Config.(*ir.RateLimit); isRateLimit && chain.HTTP.Settings != nil {
					return first(chain.HTTP.Settings.Origins), server.Domain
				}
			}
		}
	}
	return snapshot.Ref{}, ""
}

// backendTLSPolicy returns the policy that sets the TLS of a cluster, or the zero value. Cluster.Origins has only routes.
func (d *Describer) backendTLSPolicy(c *ir.Cluster) snapshot.Ref {
	if c == nil || c.TLS == nil || d.result.Snapshot == nil {
		return snapshot.Ref{}
	}
	namesService := func(target gw.LocalPolicyTargetReferenceWithSectionName) bool {
		return string(target.Name) == c.Service
	}
	var found []snapshot.Ref
	for o := range d.result.Snapshot.List(api.KindBackendTLSPolicy) {
		spec, isRead := o.Spec.(*gw.BackendTLSPolicySpec)
		if !isRead || o.Namespace != c.Namespace {
			continue
		}
		// The host name tells apart the policies for several ports, and those that have lost a conflict.
		if string(spec.Validation.Hostname) == c.TLS.SNI && slices.ContainsFunc(spec.TargetRefs, namesService) {
			found = append(found, o.Ref)
		}
	}
	slices.SortFunc(found, snapshot.Ref.Compare)
	return first(found)
}

// policySource returns the RoutePolicy behind a setting that has no record in ir.Sources.
func (d *Describer) policySource(r *ir.Route, field, value string) (source Source, exists bool) {
	isClosed := r.Direct != nil && r.Direct.Reason == ir.ReasonInvalidPolicy
	switch {
	case isClosed && isBelow(field, "response") && len(r.Policies) > 0:
		return Source{Object: r.Policies[0]}, true // A closed route lists only the policies that close it.
	case r.HasPolicyResponse() && field == "responseHeaders.set.content-type":
		record, isRecorded := r.Sources.Of("response")
		return Source{Object: record.Object, Field: refined(d.document(record.Object), record.At, "response.contentType")}, isRecorded
	case isBelow(field, "globalRateLimit"):
		return d.rateLimitSource(r, value)
	}
	return Source{}, false
}

// rateLimitSource prefers the policy that has the value, because a route joins the descriptors of all its policies.
func (d *Describer) rateLimitSource(r *ir.Route, value string) (source Source, exists bool) {
	const path = "spec.globalRateLimit"
	for _, policy := range r.Policies {
		if _, hasLimit := find(d.document(policy), path); !hasLimit {
			continue
		}
		if bytes.Contains(d.object(policy).Raw, []byte(strconv.Quote(value))) {
			return Source{Object: policy, Field: path}, true
		}
		source = cmp.Or(source, Source{Object: policy, Field: path})
	}
	return source, source != Source{}
}

// mergedBy names the merge policy that may have taken a setting of the route's object from another object, or returns "".
func (d *Describer) mergedBy(own snapshot.Ref, field string) string {
	if isBelow(field, "matches") || isBelow(field, "backendRefs") {
		return ""
	}
	return d.index().merges[own]
}
