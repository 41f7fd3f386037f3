package evaluate

import (
	"reflect"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// This file keeps a Gateway's listeners and the ConfigMap with their client settings at versions that belong together.

// mayFixClientSettings reports whether to retry all objects with invalid client settings. A ConfigMap names the listeners of its
// Gateway, so an edit of either can fix the other. Both must be compiled as written in the same round: with the previous ConfigMap,
// a new listener is valid, but lacks its client certificates.
func (c inputChanges) mayFixClientSettings(rejections map[snapshot.Ref]*rejection) bool {
	for _, x := range rejections {
		if x.action != asWritten && x.hasInvalidClientSettings() {
			return c.global || c.dependencies
		}
	}
	return false
}

func (x *rejection) hasInvalidClientSettings() bool {
	return slices.ContainsFunc(x.errors, isClientSettingsError)
}

func isClientSettingsError(d snapshot.Diagnostic) bool {
	return d.Code != nil && problem.IsInvalidClientSettings(d.Code)
}

// fitsPreviousClientSettings reports whether a Gateway does not match its client settings, although its listeners are unchanged.
// The previous version of the ConfigMap is then enough.
func (x *rejection) fitsPreviousClientSettings() bool {
	if x.ref.GroupKind() != api.KindGateway || x.previous == nil || x.written == nil || !x.hasInvalidClientSettings() {
		return false
	}
	was, now := x.previous.Spec.(*gw.GatewaySpec), x.written.Spec.(*gw.GatewaySpec)
	sameSettings := settingsRef(x.previous) == settingsRef(x.written)
	return sameSettings && reflect.DeepEqual(was.Listeners, now.Listeners) && reflect.DeepEqual(was.TLS, now.TLS)
}

// settingsRef returns the ConfigMap that a Gateway names. It returns the zero value for other objects, and for nil.
func settingsRef(o *snapshot.Object) snapshot.Ref {
	if o == nil {
		return snapshot.Ref{}
	}
	spec, isGateway := o.Spec.(*gw.GatewaySpec)
	if !isGateway || spec.Infrastructure == nil || spec.Infrastructure.ParametersRef == nil {
		return snapshot.Ref{}
	}
	return snapshot.Ref{Kind: "ConfigMap", Namespace: o.Namespace, Name: spec.Infrastructure.ParametersRef.Name}
}

// settingsOf returns the ConfigMap with the client settings of a Gateway or ListenerSet, or the zero value.
func (in *round) settingsOf(ref snapshot.Ref) snapshot.Ref {
	if !api.HasListeners(ref.GroupKind()) {
		return snapshot.Ref{}
	}
	if parent, isSet := api.GatewayOf(in.admitted(ref)); isSet {
		ref = parent
	}
	return settingsRef(in.admitted(ref))
}

// holdGateways rejects and returns the Gateways whose new listeners would get the previous version of a ConfigMap with a syntax
// error or an unknown name. That part could be their clientValidation, which the access check would not see.
func (f *Fallback) holdGateways(in *round) map[*rejection]bool {
	if len(f.rejections) == 0 {
		return nil
	}
	held := map[*rejection]bool{}
	for gateway := range in.given.List(api.KindGateway) {
		settings := f.rejections[settingsRef(gateway)]
		if settings == nil || !settings.mayKeep || !settings.hasUsablePrevious() {
			continue
		}
		i := slices.IndexFunc(settings.errors, func(d snapshot.Diagnostic) bool { return isClientSettingsError(d) && d.Detail != "" })
		if i < 0 {
			continue
		}
		x := f.reject(in, gateway.Ref)
		held[x] = f.isNew(x) || x.droppedElsewhere || addsListener(x.previous, gateway)
		if held[x] && x.class == notRejected {
			message := "the new listeners wait for valid client settings: " + settings.errors[i].Message
			d := gateway.About(snapshot.Error, settings.errors[i].Code, "spec.listeners", message, "correct "+settings.ref.String())
			x.class, x.errors, x.mayKeep = snapshot.Invalid, []snapshot.Diagnostic{d}, true
		}
	}
	return held
}

// addsListener reports whether a Gateway has a listener for which the previous settings were not written. previous may be nil.
func addsListener(previous, gateway *snapshot.Object) bool {
	if previous == nil {
		return false
	}
	isNew := func(l gw.Listener) bool {
		return !slices.ContainsFunc(api.Listeners(previous), func(was gw.Listener) bool {
			return was.Name == l.Name && was.Port == l.Port && was.Protocol == l.Protocol
		})
	}
	return settingsRef(previous) != settingsRef(gateway) || slices.ContainsFunc(api.Listeners(gateway), isNew)
}

// withPreviousSettings marks a ConfigMap as a draft, so that its front end repairs single settings. It returns other objects as they are.
func withPreviousSettings(draft, previous *snapshot.Object) *snapshot.Object {
	config, isConfigMap := draft.Spec.(*snapshot.ConfigMap)
	if !isConfigMap || previous == nil || previous.Ref != draft.Ref {
		return draft
	}
	marked := *draft
	marked.Spec = &snapshot.ConfigMap{Data: config.Data, Previous: previous.Spec.(*snapshot.ConfigMap)}
	marked.Hash[0] = ^draft.Hash[0] // Caches must not take it for the rejected version.
	return &marked
}

// isHarmlessDefault reports whether an error is in a field of defaults.yaml that guards nothing. A repair would restore the whole
// file, and hide that the same edit turns off failOpen.
func isHarmlessDefault(e snapshot.Diagnostic) bool {
	field, isInDefaults := strings.CutPrefix(e.Path, "data."+api.KeyDefaults+".")
	return isInDefaults && !strings.HasPrefix(strings.ToLower(field), "rate")
}
