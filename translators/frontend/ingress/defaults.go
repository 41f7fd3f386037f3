package ingress

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	defaultHTTPPort  = 8080
	defaultHTTPSPort = 8443
	// classlessAnnotation lets an IngressClass adopt Ingresses that name no class.
	classlessAnnotation = "chancery.dev/adopt-classless"
)

// configuredListeners returns the default listeners with the client settings of the ConfigMap chancery-defaults.
func (f *FrontEnd) configuredListeners(v *snapshot.View) *ir.Fragments {
	out := f.defaultListeners(v)
	defaults := decoder.Defaults(v, f.options.Namespace)
	if defaults == nil {
		if out != nil && f.hasUnreadableDefaults(v) {
			for _, l := range out.Listeners {
				l.UnknownClientAddress = true
			}
		}
		return out
	}
	out = cmp.Or(out, &ir.Fragments{})
	replaced := false
	if len(out.Listeners) < 2 {
		v.Hide(nil) // tenants' Ingresses count too
		_, replaced = f.servingSince(v)
	}
	out.Diagnostics = gatewayapi.ConfigureDefaultListeners(defaults, out.Listeners, replaced)
	for _, l := range out.Listeners {
		if l.HTTP3 {
			quic := *l
			quic.Name, quic.UDP = l.Name+"-udp", true
			out.Listeners = append(out.Listeners, &quic)
		}
	}
	return out
}

// hasUnreadableDefaults is true for a file that lacks the "|" after "client.yaml:", for example.
func (f *FrontEnd) hasUnreadableDefaults(v *snapshot.View) bool {
	return slices.ContainsFunc(v.Refusals(snapshot.KindConfigMap), func(d snapshot.Diagnostic) bool {
		return d.Object.Name == decoder.DefaultsName && d.Object.Namespace == f.options.Namespace
	})
}

// defaultListeners returns the default listeners. They exist while there is an Ingress to serve. A Listener on a default port replaces
// both, unless they were already serving when it was created: then it replaces only the one on its port.
func (f *FrontEnd) defaultListeners(v *snapshot.View) *ir.Fragments {
	if !f.options.DefaultListeners {
		return nil
	}
	var replacements []*snapshot.Object
	for o := range v.List(api.KindListener) {
		if spec, ok := o.Spec.(*api.ListenerSpec); ok && f.emissary.Owns(o) && (spec.Port == defaultHTTPPort || spec.Port == defaultHTTPSPort) {
			if !f.installedBefore(o, v) {
				return nil
			}
			replacements = append(replacements, o)
		}
	}
	out := &ir.Fragments{}
	for _, spec := range []*api.ListenerSpec{{Port: defaultHTTPPort, Protocol: api.ProtocolHTTP}, {Port: defaultHTTPSPort, Protocol: api.ProtocolHTTPS}} {
		spec.AmbassadorID, spec.SecurityModel, spec.HostBinding = api.AmbassadorID{f.options.AmbassadorID}, api.SecurityModelXFP, &api.HostBindingType{}
		spec.HostBinding.Namespace.From = api.NamespaceFromAll
		ref := snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: api.KindListener.Kind, Namespace: f.options.Namespace, Name: "default:" + strings.ToLower(string(spec.Protocol))}
		out.Listeners = append(out.Listeners, f.emissary.Lower(&snapshot.Object{Ref: ref, APIVersion: api.APIVersion, Spec: spec}, v).Listeners...)
	}
	v.Hide(nil) // tenants' Ingresses need the listeners too
	since, needed := f.servingSince(v)
	if !needed {
		return nil
	}
	for _, o := range replacements {
		if !since.Before(o.Created) {
			return nil
		}
		if spec := o.Spec.(*api.ListenerSpec); !slices.Contains(spec.ProtocolStack, "UDP") {
			out.Listeners = slices.DeleteFunc(out.Listeners, func(l *ir.ListenerFragment) bool { return l.Port == uint32(spec.Port) })
		}
	}
	for _, l := range out.Listeners {
		l.Default, l.Origin.Created = true, since
		l.Chain.ProtectForwardingHeaders = true // A Listener resource keeps Emissary's behavior.
	}
	return out
}

// installedBefore reports whether the IngressClass that is installed together with --default-listeners is older than the Listener.
// Without this condition, an upgrade or a migration could open a port next to an existing Listener.
func (f *FrontEnd) installedBefore(listener *snapshot.Object, v *snapshot.View) bool {
	for class := range v.List(KindClass) {
		_, installed := class.Annotations[classlessAnnotation]
		if installed && classController(class, f.options.AmbassadorID) != "" && class.Created.Before(listener.Created) {
			return true
		}
	}
	return false
}

// servingSince returns the earliest time at which one of the installation's Ingresses and its class both existed.
func (f *FrontEnd) servingSince(v *snapshot.View) (since time.Time, found bool) {
	for o := range v.List(Kind) {
		if found && !o.Created.Before(since) || !f.isOurs(o, v) {
			continue
		}
		created := o.Created
		if class := v.Get(KindClass, "", ClassOf(o)); class != nil && class.Created.After(created) {
			created = class.Created
		}
		if !found || created.Before(since) {
			since, found = created, true
		}
	}
	for o := range v.List(decoder.KindGateway) { // The listeners and their settings outlast the last Ingress.
		if gatewayapi.ServesIngresses(o, f.options, v) && (!found || o.Created.Before(since)) {
			since, found = o.Created, true
		}
	}
	return since, found
}

// adopter returns the controller name under which the installation adopts an Ingress without a class, or "". Only the classes
// that existed when the Ingress was created count, so installing a controller neither takes nor drops an existing Ingress.
func adopter(o *snapshot.Object, id string, v *snapshot.View) (controller string) {
	for class := range v.List(KindClass) {
		if !o.Created.IsZero() && class.Created.After(o.Created) {
			continue
		}
		name := classController(class, id)
		if name == "" {
			return ""
		}
		if class.Annotations[classlessAnnotation] == "true" {
			controller = name
		}
	}
	return controller
}
