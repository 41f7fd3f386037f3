package envoy

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file reads the labels from the encoded routes, because WriteStatic receives only resources. They can come from xds.Load, whose
// format has no layout. layout.part.addHost writes the routes that requiredLabel finds, and layout.selector those of selectedDomain.

// sharedConfigs holds the route configurations with Sources by name. A static filter chain cannot share one, so it gets only its part.
type sharedConfigs map[string]*routev3.RouteConfiguration

func decodeSharedConfigs(set ir.ResourceSet) (sharedConfigs, error) {
	configs := sharedConfigs{}
	for _, r := range set[ir.TypeRouteConfig] {
		if strings.Contains(r.Name, ir.SharedConfigMark) {
			configs[r.Name] = &routev3.RouteConfiguration{}
			if err := proto.Unmarshal(r.Value, configs[r.Name]); err != nil {
				return nil, err
			}
		}
	}
	return configs, nil
}

// partOf returns a shared route configuration with only the hosts of one label.
func (configs sharedConfigs) partOf(r *ir.Resource, label string) (*ir.Resource, error) {
	var hosts []*routev3.VirtualHost
	var misdirected *routev3.VirtualHost
	own := map[string]*routev3.VirtualHost{}
	for _, v := range configs[r.Name].VirtualHosts {
		if !slices.ContainsFunc(v.Routes, func(r *routev3.Route) bool { return requiredLabel(r) != "" }) {
			misdirected = proto.CloneOf(v)
			hosts = append(hosts, misdirected)
		} else if part := hostPart(v, label); part != nil {
			hosts = append(hosts, part)
			for _, d := range part.Domains {
				own[d] = part
			}
		}
	}
	if misdirected != nil {
		addOtherLabels(misdirected, own, configs[r.Name].VirtualHosts)
	}
	value, err := wire.WithoutFields(r.Value, wire.FieldVirtualHosts)
	if err != nil {
		return nil, err
	}
	value, err = wire.Deterministic.MarshalAppend(value, &routev3.RouteConfiguration{VirtualHosts: hosts})
	return &ir.Resource{Name: r.Name, Value: value}, err
}

// addOtherLabels gives misdirected the domains of other labels that would otherwise get 404, or reach a wildcard among the own domains.
func addOtherLabels(misdirected *routev3.VirtualHost, own map[string]*routev3.VirtualHost, all []*routev3.VirtualHost) {
	known := maps.Clone(own)
	for _, d := range misdirected.Domains {
		known[d] = misdirected
	}
	for _, v := range all {
		for _, d := range v.Domains {
			if known[d] == nil && hostname.Lookup(known, d) != misdirected {
				misdirected.Domains = append(misdirected.Domains, d)
			}
		}
	}
}

// hostPart returns v without the domains and routes of other labels, or nil if no domain remains.
func hostPart(v *routev3.VirtualHost, label string) *routev3.VirtualHost {
	part := &routev3.VirtualHost{Name: v.Name, Metadata: v.Metadata, ResponseHeadersToAdd: v.ResponseHeadersToAdd}
	for _, r := range v.Routes {
		if requiredLabel(r) != label {
			continue
		}
		if name := selectedDomain(v, r); name != "" {
			part.Domains = append(part.Domains, name)
		} else {
			part.Domains = slices.Clip(v.Domains)
			break
		}
	}
	if len(part.Domains) == 0 {
		return nil
	}
	for _, r := range v.Routes {
		if name := selectedDomain(v, r); requiredLabel(r) == "" && (name == "" || slices.Contains(part.Domains, name)) {
			part.Routes = append(part.Routes, r)
		}
	}
	part.TypedPerFilterConfig, part.RetryPolicy = v.TypedPerFilterConfig, v.RetryPolicy
	part.RequestHeadersToAdd, part.RequestHeadersToRemove = v.RequestHeadersToAdd, v.RequestHeadersToRemove
	return part
}

// requiredLabel returns the label for whose hosts r rejects all other labels, or "".
func requiredLabel(r *routev3.Route) string {
	if h := r.Match.Headers; r.GetDirectResponse().GetStatus() == http.StatusMisdirectedRequest && len(h) > 0 && h[len(h)-1].Name == ir.LabelHeader {
		return h[len(h)-1].GetStringMatch().GetExact()
	}
	return ""
}

// selectedDomain returns the domain of v to which the layout has limited r, or "".
func selectedDomain(v *routev3.VirtualHost, r *routev3.Route) string {
	if h := r.Match.Headers; len(h) > 0 && h[0].Name == ":authority" && !h[0].InvertMatch {
		domain := h[0].GetStringMatch().GetPrefix()
		if suffix := h[0].GetStringMatch().GetContains(); suffix != "" {
			domain = "*" + suffix
		}
		if _, found := slices.BinarySearch(v.Domains, domain); found {
			return domain
		}
	}
	return ""
}
