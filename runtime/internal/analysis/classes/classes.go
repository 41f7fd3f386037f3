// Package classes reports which gateways serve an object: this installation, another controller, or both through an adopted class.
package classes

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// Lookup has the classes of one compile. It is not safe for concurrent use.
type Lookup struct {
	options emissary.Options
	view    *snapshot.View
}

// Of returns the classes of a result, which may be nil.
func Of(r *translators.Result) *Lookup {
	l := &Lookup{}
	if r == nil || r.Intermediate.Compiler == nil {
		return l
	}
	for _, f := range r.Intermediate.Compiler.FrontEnds() {
		if front, ok := f.(*emissary.FrontEnd); ok {
			l.options = front.Options()
			l.view = snapshot.NewView(r.Snapshot)
		}
	}
	return l
}

// AdoptsAny reports whether the installation adopts a class.
func (l *Lookup) AdoptsAny() bool {
	return len(l.options.AdoptGatewayClasses)+len(l.options.AdoptIngressClasses) > 0
}

// IsAdopted reports whether one of the object's classes is adopted, so that another gateway serves it whatever Chancery decides.
func (l *Lookup) IsAdopted(o *snapshot.Object) bool {
	return l.AdoptsAny() && slices.Contains(l.ownerships(o), gatewayapi.Adopted)
}

// IsOnlyAdopted reports whether the object has an adopted class, and none of the installation's own.
func (l *Lookup) IsOnlyAdopted(o *snapshot.Object) bool {
	all := l.ownerships(o)
	return len(all) > 0 && slices.Max(all) == gatewayapi.Adopted
}

// IsForeign reports whether the installation serves none of the object's classes. It is false while the object's Gateway is missing.
func (l *Lookup) IsForeign(o *snapshot.Object) bool {
	all := l.ownerships(o)
	return len(all) > 0 && slices.Max(all) == gatewayapi.Foreign
}

// ownerships has an entry for each class of the object, which may be nil.
func (l *Lookup) ownerships(o *snapshot.Object) (all []gatewayapi.Ownership) {
	switch {
	case o == nil || l.view == nil:
		return nil
	case o.GroupKind() != ingress.Kind:
		for _, class := range gatewayapi.Classes(o, l.view) {
			all = append(all, gatewayapi.ClassOwnership(class, &l.options, l.view))
		}
		return all
	case ingress.Ours(o, l.options.AmbassadorID, l.view):
		return []gatewayapi.Ownership{gatewayapi.Owned}
	case slices.Contains(l.options.AdoptIngressClasses, ingress.ClassOf(o)):
		return []gatewayapi.Ownership{gatewayapi.Adopted}
	}
	return []gatewayapi.Ownership{gatewayapi.Foreign}
}
