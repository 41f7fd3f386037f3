// Package balancer reads what the annotations of a Service make a cloud provider's load balancer do.
package balancer

import (
	"slices"
	"strconv"
	"strings"
)

const (
	aws           = "service.beta.kubernetes.io/aws-load-balancer-"
	awsAttributes = aws + "target-group-attributes"
)

// Service is the part of a LoadBalancer Service that its provider reads.
type Service struct {
	Class       string
	Annotations map[string]string
}

// SendsProxyHeaderToNodes reports whether an AWS load balancer uses the PROXY protocol with instance targets. It then sends that
// header to kube-proxy's health port too, so no node passes the health check of externalTrafficPolicy: Local.
// The chart's chancery.sendsProxyHeaderToNodes has the same rule.
func (s Service) SendsProxyHeaderToNodes() bool {
	if s.TargetsPods() {
		return false
	}
	for key := range s.Annotations {
		enabled, _ := s.attribute(key, "proxy_protocol_v2.enabled")
		if strings.HasPrefix(key, awsAttributes) && enabled { // The key can end in a port.
			return true
		}
	}
	return s.Annotations[aws+"proxy-protocol"] == "*" || s.Annotations[aws+"proxy-protocol-per-target-group"] != ""
}

// TargetsPods reports whether the load balancer bypasses kube-proxy, so that the traffic policy has no effect.
func (s Service) TargetsPods() bool {
	return s.Annotations[aws+"nlb-target-type"] == "ip" || s.Annotations[aws+"type"] == "nlb-ip"
}

// ReplacesAddressInNLB reports whether an AWS Network Load Balancer connects from its own address.
func (s Service) ReplacesAddressInNLB() bool {
	if preserves, isSet := s.attribute(awsAttributes, "preserve_client_ip.enabled"); isSet {
		return !preserves
	}
	return s.TargetsPods()
}

// IsClassicELB reports whether the Service has AWS's annotations, and nothing that selects a Network Load Balancer.
// A Classic Load Balancer always connects from its own address.
func (s Service) IsClassicELB() bool {
	if s.Class != "" || slices.Contains([]string{"nlb", "nlb-ip", "external"}, s.Annotations[aws+"type"]) {
		return false
	}
	isOnAWS := false
	for key := range s.Annotations {
		// These keys are meant for the AWS Load Balancer Controller, which creates no Classic Load Balancer.
		if key == aws+"scheme" || key == aws+"nlb-target-type" || key == awsAttributes {
			return false
		}
		isOnAWS = isOnAWS || strings.HasPrefix(key, aws)
	}
	return isOnAWS
}

// attribute returns a boolean of an annotation that has the form "a=true,b=false".
func (s Service) attribute(key, name string) (value, isSet bool) {
	for pair := range strings.SplitSeq(s.Annotations[key], ",") {
		if text, found := strings.CutPrefix(strings.TrimSpace(pair), name+"="); found {
			value, err := strconv.ParseBool(text)
			return value, err == nil
		}
	}
	return false, false
}

// HasPublicGKEClass reports whether the class selects one of GKE's external load balancers, whatever the annotations are.
func (s Service) HasPublicGKEClass() bool {
	return strings.HasPrefix(s.Class, "networking.gke.io/l4-regional-external")
}

// AsksGKEForInternal reports whether an annotation selects GKE's internal load balancer for a Service without a class.
func (s Service) AsksGKEForInternal() bool {
	return strings.EqualFold(s.Annotations["networking.gke.io/load-balancer-type"], "Internal") ||
		strings.EqualFold(s.Annotations["cloud.google.com/load-balancer-type"], "Internal")
}
