package ingress

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Claims are the parts of an Ingress that Wasm modules handle. The zero value claims nothing.
type Claims struct {
	// Annotation reports whether a module applies an annotation of this Ingress, or of another one with the same host.
	Annotation func(o *snapshot.Object, key string) bool
	// Path reports whether a module replaces the match of the path at this field, which then need not be literal.
	Path func(field string) bool
	// Failed closes the paths of the Ingress.
	Failed bool
	// Outline, if set, supplies the Ingresses that share a host.
	Outline *Outline
}

func (c *Claims) annotation(o *snapshot.Object, key string) bool {
	return c.Annotation != nil && c.Annotation(o, key)
}

// Host is a host name in the rules or the tls list of an Ingress.
type Host struct {
	Name string
	// TLS is set if an Ingress of the namespace names an existing Secret for the host, or asks for the default certificate.
	TLS bool
}

// Outline is the context that a Wasm module needs for an Ingress.
type Outline struct {
	Hosts []Host
	// HostGuards are the annotations that guard a whole host, as "key=value".
	HostGuards []string
	// Solvers are the fields of the paths that cert-manager added.
	Solvers []string

	object *snapshot.Object
	cache  *HostCache
	shared map[string]*sharedHost
}

// hostNames returns the distinct hosts of an Ingress. A rule without a host counts as "*".
func hostNames(o *snapshot.Object) (all []string, secrets map[string][]string, solvers []string) {
	spec, _, _ := decode(o) // after a type error, spec holds the readable part
	secrets = map[string][]string{}
	for _, entry := range spec.TLS {
		if len(entry.Hosts) == 0 {
			entry.Hosts = []string{"*"}
		}
		for _, host := range entry.Hosts {
			host = strings.ToLower(host)
			all, secrets[host] = append(all, host), append(secrets[host], entry.SecretName)
		}
	}
	for i, r := range spec.Rules {
		all = append(all, cmp.Or(strings.ToLower(r.Host), "*"))
		for j := 0; r.HTTP != nil && j < len(r.HTTP.Paths); j++ {
			if isSolver(&r.HTTP.Paths[j]) {
				solvers = append(solvers, fmt.Sprintf("spec.rules[%d].http.paths[%d]", i, j))
			}
		}
	}
	if spec.DefaultBackend != nil {
		all = append(all, "*")
	}
	slices.Sort(all)
	return slices.Compact(all), secrets, solvers
}

// byHost finds Ingresses by "annotated/namespace/host" and "tls/namespace/host".
var byHost = snapshot.NewIndex("ingress/hosts", func(o *snapshot.Object) (keys []string) {
	if len(o.Annotations) == 0 && !bytes.Contains(o.Raw, []byte(`"tls"`)) {
		return nil
	}
	hosts, secrets, _ := hostNames(o)
	for _, host := range hosts {
		if len(o.Annotations) > 0 {
			keys = append(keys, "annotated/"+o.Namespace+"/"+host)
		}
		if len(secrets) > 0 {
			keys = append(keys, "tls/"+o.Namespace+"/"+host)
		}
	}
	return keys
}, Kind)

// Outline returns nil for an Ingress of another controller.
func (f *FrontEnd) Outline(o *snapshot.Object, v *snapshot.View, cache *HostCache) *Outline {
	if !f.isOurs(o, v) {
		return nil
	}
	hosts, _, solvers := hostNames(o)
	out := &Outline{HostGuards: hostGuardValues(o), Solvers: solvers, object: o, cache: cache, shared: map[string]*sharedHost{}}
	for _, host := range hosts {
		out.shared[host] = cache.host(f, o.Namespace, host, v)
		out.Hosts = append(out.Hosts, Host{host, f.servesTLS(o.Namespace, host, v, cache)})
	}
	return out
}

// servesTLS computes Host.TLS.
func (f *FrontEnd) servesTLS(namespace, host string, v *snapshot.View, cache *HostCache) bool {
	exists := func(name string) bool { return v.Get(snapshot.KindSecret, namespace, name) != nil }
	_, parent, _ := strings.Cut(host, ".")
	own := cache.secretNames(f, namespace, host, v)
	switch {
	case slices.ContainsFunc(own.listed, exists), slices.ContainsFunc(cache.secretNames(f, namespace, "*."+parent, v).listed, exists):
		return true
	case len(own.listed)+len(own.unlisted) == 0 || f.needsHost(v, host):
		return false
	}
	return f.emissary.HasDefaultCertificate(v, host) || slices.ContainsFunc(own.unlisted, func(name string) bool { return certifies(v, namespace, name, host) })
}

// Lower turns an Ingress into routes and hosts. It returns nil for an Ingress of another controller.
func (f *FrontEnd) Lower(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
	return f.LowerWith(o, v, Claims{})
}
