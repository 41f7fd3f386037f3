package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// builtinResolver returns the kind of the built-in resolver with this name, or "".
func builtinResolver(name string) string {
	switch name {
	case "kubernetes-service":
		return api.KindKubernetesServiceResolver.Kind
	case "endpoint", "kubernetes-endpoint":
		return api.KindKubernetesEndpointResolver.Kind
	}
	return ""
}

var resolverKinds = []snapshot.GroupKind{api.KindKubernetesServiceResolver, api.KindKubernetesEndpointResolver, api.KindConsulResolver}

// resolver finds a resolver by name. It prefers a built-in resolver, then the object's namespace, then a platform
// namespace, then the first other namespace. kind is empty if none is found. The object is nil for a built-in resolver.
func (l *translation) resolver(name string) (kind string, found *snapshot.Object) {
	if kind := builtinResolver(name); kind != "" {
		return kind, nil
	}
	for _, k := range resolverKinds {
		if o := l.v.Get(k, l.o.Namespace, name); o != nil && l.f.Owns(o) && o.Root().Namespace == o.Namespace {
			return k.Kind, o
		}
	}
	for _, k := range resolverKinds {
		for o := range l.v.List(k) {
			switch {
			case o.Name != name || !l.f.Owns(o):
			case l.f.platform(o.Root().Namespace):
				return k.Kind, o
			case found == nil || o.Namespace == l.o.Namespace:
				kind, found = k.Kind, o
			}
		}
	}
	return kind, found
}

// ConsulInView returns the ConsulResolver that a Mapping or TCPMapping uses, and the name of its service in Consul. The resolver is
// nil if the object does not use Consul. It ignores the objects that the view hides.
func (f *FrontEnd) ConsulInView(v *snapshot.View, o *snapshot.Object) (of *snapshot.Object, service string) {
	if !f.Owns(o) {
		return nil, ""
	}
	var text, name string
	switch spec := f.expanded(o).Spec.(type) {
	case *api.MappingSpec:
		if spec.HostRedirect && !spec.Shadow {
			return nil, "" // it names a host to redirect to
		}
		text, name = spec.Service, spec.Resolver
	case *api.TCPMappingSpec:
		text, name = spec.Service, spec.Resolver
	}
	if name == "" {
		name = f.module(v).resolver
	}
	if kind, of := (&translation{f: f, o: o, v: v}).resolver(name); kind == api.KindConsulResolver.Kind && f.checkConsulAddress(of) == nil {
		if svc, err := parseService(text); err == nil {
			return of, svc.host
		}
	}
	return nil, ""
}

// consulResolver validates the fields of a ConsulResolver. The Consul source reports errors from the agent.
func (l *translation) consulResolver(spec *api.ConsulResolverSpec) {
	if kind := builtinResolver(l.o.Name); kind != "" {
		l.fail(codeClusterResolver, "metadata.name", "\""+l.o.Name+"\" is the name of a built-in "+kind, "choose another name")
	}
	if err := l.f.checkConsulAddress(l.o); err != nil {
		l.fail(codeVariable, "spec.address", err.Error()+"; Consul is not queried", codeVariable.Cure)
	}
	if spec.Address == "" {
		l.fail(codeClusterResolver, "spec.address", "the address of the Consul agent is missing", "use host:port or a URL; $NAME expands to a variable in Chancery's environment")
	}
}
