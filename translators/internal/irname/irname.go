// Package irname formats and parses the names of IR nodes that a front end writes and a later pass reads.
package irname

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// DefaultBackend starts the part in the name of each route of an Ingress' default backend.
const DefaultBackend = "default-backend"

// Route returns the name of the route for a part of an object.
func Route(o ir.Origin, part string) string { return o.Namespace + "/" + o.Name + "-" + part }

// IngressPath returns the part for a path of an Ingress. The routes of further hosts append to it.
func IngressPath(rule, path int) string { return fmt.Sprintf("%d-%d", rule, path) }

// ParseIngressPath returns the arguments of IngressPath for a route.
func ParseIngressPath(r *ir.Route) (rule, path int, ok bool) {
	part, ok := ingressPart(r)
	if !ok {
		return 0, 0, false
	}
	_, err := fmt.Sscanf(part, "%d-%d", &rule, &path)
	return rule, path, err == nil
}

// IsDefaultBackend reports whether a route is that of an Ingress' default backend.
func IsDefaultBackend(r *ir.Route) bool {
	part, ok := ingressPart(r)
	return ok && strings.HasPrefix(part, DefaultBackend)
}

// Part returns the field of a route's rule, Ingress path or default backend, or "" if that is not known.
func Part(r *ir.Route) string {
	if r.Rule > 0 {
		return fmt.Sprintf("spec.rules[%d]", r.Rule-1)
	}
	if rule, path, ok := ParseIngressPath(r); ok {
		return fmt.Sprintf("spec.rules[%d].http.paths[%d]", rule, path)
	}
	if IsDefaultBackend(r) {
		return "spec.defaultBackend"
	}
	return ""
}

func ingressPart(r *ir.Route) (part string, ok bool) {
	if len(r.Origins) == 0 || r.Origins[0].Kind != "Ingress" {
		return "", false
	}
	return strings.CutPrefix(r.Name, Route(r.Origins[0], ""))
}

// FileSecret returns the name of the secret for the certificate files that an object names.
func FileSecret(kind, namespace, name string) string { return kind + "/" + namespace + "/" + name }

// ParseFileSecret returns the object in a name from FileSecret.
func ParseFileSecret(secret string) (namespace, name string) {
	_, rest, _ := strings.Cut(secret, "/")
	namespace, name, _ = strings.Cut(rest, "/")
	return namespace, name
}

// Section returns the unique name of the section for a listener of a Gateway or ListenerSet.
func Section(owner ir.Origin, listener string) string {
	return owner.Kind + "/" + owner.Namespace + "/" + owner.Name + "/" + listener
}

// ParseSection returns the arguments of Section, without the owner's group.
func ParseSection(section string) (owner ir.Origin, listener string, ok bool) {
	parts := strings.SplitN(section, "/", 4)
	if len(parts) < 4 {
		return ir.Origin{}, "", false
	}
	return ir.Origin{Kind: parts[0], Namespace: parts[1], Name: parts[2]}, parts[3], true
}
