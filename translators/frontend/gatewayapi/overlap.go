package gatewayapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// findOverlaps sets OverlappingTLSConfig on each listener whose connections a client may reuse for another listener of the Gateway,
// because their hostnames or certificates overlap (RFC 9110, 4.3.3). HTTP/2 stays on: such a request gets status 421, and the
// client opens a new connection.
func (f *FrontEnd) findOverlaps(g *gatewayPlan, v *snapshot.View) {
	byPort := map[int32][]*listenerPlan{}
	for _, p := range g.allListeners() {
		if usesTLS(p.spec) && p.conflict.ok() {
			byPort[p.bound] = append(byPort[p.bound], p)
		}
	}
	const condition = gw.ListenerConditionOverlappingTLSConfig
	for _, listeners := range byPort {
		if len(listeners) < 2 {
			continue
		}
		byCertificate := firstOverlaps(listeners, func(p *listenerPlan) []string { return f.certificateNames(p, v) })
		byHostname := firstOverlaps(listeners, func(p *listenerPlan) []string { return []string{p.hostname} })
		for i, p := range listeners {
			if other := byCertificate[i]; other != nil {
				message := "a certificate also covers names of " + other.describe()
				p.overlap = new(trueCondition(condition, gw.ListenerReasonOverlappingCertificates, message))
			} else if other := byHostname[i]; other != nil {
				message := fmt.Sprintf("hostnames %q and %q (%s) overlap", p.hostname, other.hostname, other.describe())
				p.overlap = new(trueCondition(condition, gw.ListenerReasonOverlappingHostnames, message))
			}
		}
	}
}

// firstOverlaps returns for each listener the first other listener that has an overlapping name, or nil.
func firstOverlaps(listeners []*listenerPlan, namesOf func(*listenerPlan) []string) []*listenerPlan {
	// Two positions per name are enough, because at most one of them is that of the listener itself.
	firstTwo := func(positions []int) []int {
		slices.Sort(positions)
		positions = slices.Compact(positions)
		return positions[:min(2, len(positions))]
	}
	names := make([][]string, len(listeners))
	holders := map[string][]int{} // the listeners that have each name
	for i, p := range listeners {
		names[i] = namesOf(p)
		for _, name := range names[i] {
			holders[name] = firstTwo(append(holders[name], i))
		}
	}
	index := hostname.NewIndex(slices.Collect(maps.Keys(holders)), func(name string) string { return name })
	overlapping := map[string][]int{} // the listeners that have a name which overlaps each name
	for name := range holders {
		for _, other := range append(index.Covering(name), index.Covered(name)...) {
			overlapping[name] = firstTwo(append(overlapping[name], holders[other]...))
		}
	}
	out := make([]*listenerPlan, len(listeners))
	for i := range listeners {
		var others []int
		for _, name := range names[i] {
			others = append(others, overlapping[name]...)
		}
		others = slices.DeleteFunc(others, func(j int) bool { return j == i })
		if len(others) > 0 {
			out[i] = listeners[slices.Min(others)]
		}
	}
	return out
}

// certificateNames returns the DNS names of a listener's usable certificates, in lower case.
func (f *FrontEnd) certificateNames(p *listenerPlan, v *snapshot.View) (names []string) {
	if p.spec.TLS == nil {
		return nil
	}
	t := f.newTranslation(p.owner, v) // discarded, because the listener's own translation reports the errors
	for i := range p.spec.TLS.CertificateRefs {
		if c, reason, _ := t.certificate(p.owner, "", &p.spec.TLS.CertificateRefs[i]); reason == "" {
			for _, name := range c.Names {
				names = append(names, strings.ToLower(name))
			}
		}
	}
	return names
}

// intersectHostname returns the narrower of two hostnames if one covers the other, or "".
func intersectHostname(a, b string) string {
	switch {
	case hostname.Covers(b, a):
		return a
	case hostname.Covers(a, b):
		return b
	}
	return ""
}
