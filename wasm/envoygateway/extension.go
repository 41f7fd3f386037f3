package main

import (
	"slices"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// lowerExtensions gives each harmless extension or patch an empty translation. Chancery closes the routes of the others.
func lowerExtensions(in *sdk.Input, out *sdk.Output) {
	x := newIndex(in)
	var sources []*source
	for _, p := range readPolicies(in.Of(in.Unit)) {
		isHarmless := slices.Contains(settings.HarmlessExtensions, p.Namespace+"/"+p.Name)
		isForClass := in.Unit == kindPatchPolicy && p.spec.At("targetRef").At("kind").Text() == "GatewayClass"
		switch {
		case isForClass && !isHarmless: // A namespaced object must not close the Gateways of other namespaces.
			p.warn(p.spec, "not applied: the routes are served without this patch", "if it limits access, guard the routes with a RoutePolicy; delete it after the move")
		case isHarmless && !isForClass:
			p.emit(out, addTargets(nil, object{}, p.readTargets(x)))
		default:
			continue
		}
		sources = append(sources, p.source)
	}
	sendDiagnostics(out, sources)
}
