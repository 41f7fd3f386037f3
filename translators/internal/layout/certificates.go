package layout

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// The linker gives each certificate a route configuration with a copy of the routes for all hosts. If a listener has too many such
// copies, its certificates share a few route configurations, in which join removes the copies.

const (
	// maxCopies is the number of copies on one listener above which new certificates share.
	maxCopies = 20_000
	// reportedCopies is the number of remaining copies above which they are reported.
	reportedCopies = 2 * maxCopies
	// maxKeptCopies is the number of copies above which certificates that are served start to share, although their chains drain.
	maxKeptCopies = 4 * maxCopies
	// Certificates with the same routes are spread over up to maxShards shared route configurations, with about minShardSize or
	// more in each.
	maxShards, minShardSize = 16, 64
	// maxSample bounds the routes of a certificate that are counted after an edit.
	maxSample = 1024
	// sketchSize is the number of routes by which certificates with the same routes are found.
	sketchSize = 16
	// unshared is the shard of a certificate that keeps its route configuration.
	unshared = 0
)

// certificates selects the route configurations that are merged.
type certificates struct {
	// kept holds the first shard of each key. It is nil without KeepState.
	kept     map[string]int
	separate bool
	// listeners and configs are those of the last update.
	listeners []*ir.Listener
	configs   []*ir.RouteConfig
	ports     map[string]*tlsPort
	byConfig  map[string]*certificate

	shards map[string]*shard
	// historic is set if a new process would select other shards.
	historic bool
}

// tlsPort is the certificates of one listener.
type tlsPort struct {
	listener     *ir.Listener
	certificates []*certificate
	// routes estimates the routes of all certificates without shards.
	routes int
	// If counted is set, linked counts the samples by linkedHash, and equal by certificate.hash.
	counted       bool
	linked, equal routeUses
	// idle is set if no certificate is new or has a shard.
	idle bool
}

func (p *tlsPort) hasTooManyCopies() bool {
	return p.linked.mostlyCopies() && p.routes*p.linked.copies > maxCopies*p.linked.total
}

// certificate is the route configuration of some HTTPS filter chains.
type certificate struct {
	name string
	port *tlsPort
	// key selects the shard and the label. It comes from the name of the first chain, so that a host's draining connections keep
	// their routes when it gets another Secret. No two certificates have the same key.
	key string
	// bestKey is the key that a new Layout would try first.
	bestKey string
	// clients identifies the validation of client certificates. Only certificates with the same value share, because a header must
	// not be all that keeps other clients from a host. mixed is set if the chains differ in it.
	clients string
	mixed   bool
	// source is nil if the route configuration is missing. at is its index in the program.
	source *ir.RouteConfig
	at     int
	// sample has the routes of one virtual host, which include those for all hosts.
	sample []*ir.Route
	// size estimates the routes of source after the split.
	size int
	// sketch caches the routes of the sample with the smallest linkedHash, and part the result of newPart.
	sketch  []sketchRoute
	part    *part
	hasPart bool
	// shard has been read from kept if fixed is set.
	shard int
	fixed bool
}

// KeepState is for a layout whose results are served. A filter chain drains if it refers to another route configuration, so each
// certificate then keeps its first choice up to maxKeptCopies, and the result also depends on earlier programs.
func (l *Layout) KeepState() { l.certificates.kept = map[string]int{} }

// SeparateCertificates keeps a route configuration for each certificate.
func (l *Layout) SeparateCertificates(separate bool) {
	if s := &l.certificates; separate != s.separate {
		s.separate, s.configs = separate, nil
	}
}

// Historic reports whether the last result has other route configurations than a new Layout would return.
func (l *Layout) Historic() bool { return l.certificates.historic }

func (s *certificates) update(p *ir.Program) {
	if !slices.Equal(p.Listeners, s.listeners) {
		s.findPorts(p.Listeners)
	} else if slices.Equal(p.RouteConfigs, s.configs) {
		return
	}
	last := s.shards
	s.listeners, s.configs = p.Listeners, p.RouteConfigs
	s.shards, s.historic = map[string]*shard{}, false
	for _, port := range s.ports {
		for _, c := range port.certificates {
			c.update(p.RouteConfigs)
		}
		if !port.counted && port.routes > maxCopies {
			port.counted = true
			for _, c := range port.certificates {
				c.countSample(1)
			}
		}
		if port.idle && !port.hasTooManyCopies() {
			continue
		}
		for id, parts := range s.choose(port) {
			name := fmt.Sprint(port.listener.Name, "/tls/", ir.SharedConfigMark, id.number, id.clients)
			s.shards[name] = newShard(name, parts, last[name])
		}
	}
}

func (s *certificates) findPorts(listeners []*ir.Listener) {
	lastPorts, last := s.ports, s.byConfig
	s.ports, s.byConfig = map[string]*tlsPort{}, make(map[string]*certificate, len(last))
	for _, l := range listeners {
		port := cmp.Or(lastPorts[l.Name], &tlsPort{})
		s.ports[l.Name], port.listener, port.certificates, port.idle = port, l, nil, false
		for _, chain := range l.Chains {
			if chain.TLS == nil || chain.HTTP == nil {
				continue
			}
			name, clients := chain.HTTP.RouteConfig, clientsOf(chain.TLS)
			c := s.byConfig[name]
			if c == nil {
				key := l.Name + " " + chain.Name
				if c = last[name]; c == nil || c.port != port || c.clients != clients || s.kept == nil && c.key != key {
					c = &certificate{name: name, port: port, clients: clients}
				}
				s.byConfig[name], port.certificates = c, append(port.certificates, c)
				c.bestKey, c.mixed = key, false
			}
			c.mixed = c.mixed || c.clients != clients
		}
	}
	keys := make(map[string]bool, len(s.byConfig))
	for name, c := range last {
		if s.byConfig[name] == c {
			keys[c.key] = true
		} else {
			c.count(-1)
		}
	}
	for _, l := range listeners {
		for _, c := range s.ports[l.Name].certificates {
			if c.key == "" {
				if c.key = c.bestKey; keys[c.key] {
					c.key = c.name
				}
				keys[c.key] = true
			}
		}
	}
	// A removed certificate keeps its shard for a while: it can be missing from a program that is never served.
	if len(s.kept) > 2*len(s.byConfig)+minShardSize {
		maps.DeleteFunc(s.kept, func(key string, _ int) bool { return !keys[key] })
	}
}

func clientsOf(t *ir.DownstreamTLS) string {
	if t.Validation == "" {
		return ""
	}
	return fmt.Sprintf("/%s/%t/%t", t.Validation, t.RequireClientCertificate, t.AcceptUntrusted)
}

func (c *certificate) update(configs []*ir.RouteConfig) {
	if c.at < len(configs) && configs[c.at] == c.source {
		return
	}
	c.at, _ = slices.BinarySearchFunc(configs, c.name, func(x *ir.RouteConfig, name string) int { return strings.Compare(x.Name, name) })
	source := ir.Find(configs, c.name)
	if source == c.source {
		return
	}
	c.count(-1)
	if c.source, c.sample, c.size, c.sketch, c.part, c.hasPart = source, nil, 0, nil, nil, false; source == nil {
		return
	}
	for _, v := range source.VirtualHosts {
		if c.size += splitSize(v); c.sample == nil && len(v.Routes) >= minRoutes {
			c.sample = v.Routes[max(0, len(v.Routes)-maxSample):]
		}
	}
	c.count(1)
}

func (c *certificate) count(delta int) {
	if c.port.routes += delta * c.routes(); c.port.counted {
		c.countSample(delta)
	}
}

func (c *certificate) countSample(delta int) {
	c.port.linked.count(c.sample, delta, minSharing, linkedHash)
	c.port.equal.count(c.sample, delta, 2, c.hash)
}

// routes estimates the routes of the certificate's own route configuration, in which join bounds the copies.
func (c *certificate) routes() int { return min(c.size, minSharing*len(c.sample)) }

// hash is equal for the routes that two certificates can share.
func (c *certificate) hash(r *ir.Route) uint64 {
	return withPolicies(linkedHash(r), r) ^ xxhash.Sum64String(c.clients)
}

// canShare reports whether the certificate has a part.
func (s *certificates) canShare(c *certificate) bool {
	if s.separate || c.mixed || c.source == nil {
		return false
	}
	if !c.hasPart {
		c.part, c.hasPart = newPart(c.source, c.key), true
	}
	return c.part != nil
}

// shardID identifies a shard on its listener.
type shardID struct {
	number  int
	clients string
}

// choose returns the parts of a port's shards.
func (s *certificates) choose(port *tlsPort) map[shardID][]*part {
	best, keptCopies := make([]int, len(port.certificates)), 0
	for i, c := range port.certificates {
		if port.hasTooManyCopies() {
			if number := c.bestShard(); number != unshared && s.canShare(c) {
				best[i] = number
			}
		}
		if s.setShard(c, best[i]); c.shard == unshared && best[i] != unshared {
			keptCopies += c.routes()
		}
	}
	parts := map[shardID][]*part{}
	port.idle = true
	for i, c := range port.certificates {
		if c.shard == unshared && keptCopies > maxKeptCopies {
			c.shard, s.kept[c.key] = best[i], best[i]
		}
		port.idle = port.idle && c.shard == unshared
		number := unshared
		if c.shard != unshared && s.canShare(c) {
			number = c.shard
			parts[shardID{number, c.clients}] = append(parts[shardID{number, c.clients}], c.part)
		}
		s.historic = s.historic || number != best[i] || number != unshared && c.key != c.bestKey
	}
	return parts
}

// sketchRoute has the keys of a route in tlsPort.linked and tlsPort.equal.
type sketchRoute struct{ linked, equal uint64 }

// bestShard returns the shard for c among those of the narrowest group with which it has a route for all hosts in common. It returns
// unshared if no other certificate can share most of those routes.
func (c *certificate) bestShard() int {
	if uses := &c.port.linked; c.size*uses.lists > minShardSize*uses.total {
		return unshared // It is as large as a shard, and each edit of another member would reload it.
	}
	if c.sketch == nil {
		for _, r := range c.sample {
			c.sketch = append(c.sketch, sketchRoute{linkedHash(r), c.hash(r)})
		}
		slices.SortStableFunc(c.sketch, func(a, b sketchRoute) int { return cmp.Compare(a.linked, b.linked) })
		c.sketch = slices.Clone(c.sketch[:min(len(c.sketch), sketchSize)])
	}
	var group uint64
	shared, alone, size := 0, 0, 0 // size is rounded down to a power of two, so that few edits change the result
	for _, r := range c.sketch {
		switch n := c.port.equal.byHash[r.equal]; {
		case c.port.linked.byHash[r.linked] < minSharing:
		case n == 1:
			alone++
		default:
			if shared++; size == 0 || n < size {
				group, size = r.equal, 1<<(bits.Len(uint(n))-1)
			}
		}
	}
	if shared <= alone {
		return unshared
	}
	count := uint64(min(max(size/minShardSize, 1), maxShards))
	// Each count has its own numbers. If a restart changes the count, draining chains then keep their last routes.
	return int(count*maxShards + group%(maxShards/count)*count + xxhash.Sum64String(c.key)%count)
}

func (s *certificates) setShard(c *certificate, best int) {
	switch {
	case s.kept == nil:
		c.shard = best
	case !c.fixed:
		if _, known := s.kept[c.key]; !known {
			s.kept[c.key] = best
		}
		c.shard, c.fixed = s.kept[c.key], true
	}
}
