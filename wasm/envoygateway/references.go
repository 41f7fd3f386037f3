package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// localSecret returns the name of a Secret in the policy's namespace.
func (t *translation) localSecret(ref *sdk.Field) string {
	t.oneOf(ref.At("group"), "core")
	t.oneOf(ref.At("kind"), "Secret")
	if f := ref.At("namespace"); cmp.Or(f.Text(), t.Namespace) != t.Namespace {
		t.unsupported(f, "a guard cannot read a Secret of another namespace", "copy the Secret to the namespace "+t.Namespace+", and remove this field")
	}
	return t.required(ref.At("name"))
}

func (t *translation) secretRef(ref *sdk.Field) object { return object{"name": t.localSecret(ref)} }

// service is a port of a Service that a guard calls.
type service struct {
	namespace, name string
	port            int64
}

func backendRefs(server *sdk.Field) []*sdk.Field {
	refs := server.At("backendRefs").List()
	if ref := server.At("backendRef"); ref.IsSet() {
		refs = append(refs, ref)
	}
	return refs
}

// service reads the backendRefs of a guard's server. help is the fix for a server that a URL cannot name.
func (t *translation) service(server *sdk.Field, help string) (s service, ok bool) {
	refs := backendRefs(server)
	if len(refs) != 1 {
		markRead(server.At("backendRef"))
		t.unsupported(server.At("backendRefs"), "the server must be exactly one Service", help)
		return s, false
	}
	ref := refs[0]
	port, hasPort := ref.At("port").Int()
	if cmp.Or(ref.At("kind").Text(), "Service") != "Service" || !hasPort {
		t.unsupported(ref, "the server must be a Service with a port", help)
		return s, false
	}
	t.oneOf(ref.At("group"), "core")
	if weight, isSet := ref.At("weight").Int(); isSet && weight == 0 {
		t.unsupported(ref.At("weight"), "the only server has the weight 0", "remove the field")
	}
	s = service{cmp.Or(ref.At("namespace").Text(), t.Namespace), t.required(ref.At("name")), port}
	if strings.Trim(s.name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		// In a URL, a name such as auth.other would be another server.
		t.unsupported(ref.At("name"), fmt.Sprintf("%q is not a valid Service name", s.name), "write the name alone, and the namespace in its own field")
	}
	if s.namespace != t.Namespace && !t.isGranted(s) {
		t.unsupported(ref, fmt.Sprintf("no ReferenceGrant allows the Service %s/%s", s.namespace, s.name),
			fmt.Sprintf("add a ReferenceGrant in %s from the SecurityPolicies of %s", s.namespace, t.Namespace))
	}
	if name := t.tlsPolicyOf(s); name != "" {
		t.unsupported(ref, "Chancery does not apply the BackendTLSPolicy "+name+" to a guard's server",
			"give each route a RoutePolicy in which the server has an https URL and a caSecretRef")
	}
	return s, true
}

// checkServerOf accepts backendRefs next to a URL only if both name the same server, because Chancery connects to the URL's host.
func (t *translation) checkServerOf(url string, server *sdk.Field) {
	if len(backendRefs(server)) == 0 {
		return
	}
	const help = "write the server's address in the URL, and remove backendRefs; for a private CA, write a RoutePolicy with caSecretRef"
	s, ok := t.service(server, help)
	if ok && !s.isNamedBy(url, t.Namespace) {
		t.unsupported(server.At("backendRefs"), "the Service is not the server of "+url, help)
	}
}

func (s service) isNamedBy(url, fromNamespace string) bool {
	authority, _ := splitURL(url)
	host, port, _ := strings.Cut(authority, ":")
	host = strings.TrimSuffix(strings.TrimSuffix(host, ".cluster.local"), ".svc")
	if !strings.Contains(host, ".") {
		host += "." + fromNamespace
	}
	return strings.HasPrefix(url, "http://") && host == s.name+"."+s.namespace && cmp.Or(port, "80") == fmt.Sprint(s.port)
}

func (t *translation) isGranted(s service) bool {
	isPolicy := func(from *sdk.Field) bool {
		kind := from.At("kind").Text() + "." + from.At("group").Text()
		return kind == t.Kind && from.At("namespace").Text() == t.Namespace
	}
	return slices.ContainsFunc(t.index.list("ReferenceGrant", s.namespace), func(grant *apiObject) bool {
		spec := grant.spec()
		return slices.ContainsFunc(spec.At("from").List(), isPolicy) && slices.ContainsFunc(spec.At("to").List(), s.matches)
	})
}

func (t *translation) tlsPolicyOf(s service) string {
	for _, p := range t.index.list("BackendTLSPolicy", s.namespace) {
		if slices.ContainsFunc(p.spec().At("targetRefs").List(), s.matches) {
			return p.Name
		}
	}
	return ""
}

// matches reports whether a reference in the Service's namespace covers it. One without a name covers every Service.
func (s service) matches(ref *sdk.Field) bool {
	return ref.At("group").Text() == "" && ref.At("kind").Text() == "Service" && cmp.Or(ref.At("name").Text(), s.name) == s.name
}
