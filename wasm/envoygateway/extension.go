package main

import (
	"slices"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// lowerExtensions gives each harmless EnvoyExtensionPolicy an empty translation. Chancery closes the routes of the others.
func lowerExtensions(in *sdk.Input, out *sdk.Output) {
	x := newIndex(in)
	var sources []*source
	for _, p := range readPolicies(in.Of(in.Unit)) {
		if slices.Contains(settings.HarmlessExtensions, p.Namespace+"/"+p.Name) {
			p.emit(out, addTargets(nil, object{}, p.readTargets(x)))
			sources = append(sources, p.source)
		}
	}
	sendDiagnostics(out, sources)
}

func warnAboutPatches(in *sdk.Input, out *sdk.Output) {
	var sources []*source
	for _, p := range readPolicies(in.Of(in.Unit)) {
		p.warn(p.spec, "not applied: the routes are served without this patch", "if it limits access, guard the routes with a RoutePolicy; delete it after the move")
		sources = append(sources, p.source)
	}
	sendDiagnostics(out, sources)
}
