package main

import (
	"slices"
	"strings"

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
		case in.Unit == kindPatchPolicy && !isForClass && onlyCompresses(p.spec.At("jsonPatches").List()):
			p.warn(p.spec.At("jsonPatches"), "not applied: the patches only configure compression, so the routes are served without them",
				"set compression in a RoutePolicy; delete the policy after the move")
			p.emit(out, addTargets(nil, object{}, p.readTargets(x)))
		default:
			continue
		}
		sources = append(sources, p.source)
	}
	sendDiagnostics(out, sources)
}

// onlyCompresses reports whether each patch adds or configures a compressor, which limits no access.
func onlyCompresses(patches []*sdk.Field) bool {
	for _, patch := range patches {
		operation := patch.At("operation")
		if !isCompressor(operation.At("value")) && !editsCompressor(operation) {
			return false
		}
	}
	return len(patches) > 0
}

// isCompressor is true for that filter, for one of its libraries, and for the configuration of either.
func isCompressor(value *sdk.Field) bool {
	for _, config := range []*sdk.Field{value, value.At("typed_config"), value.At("typedConfig")} {
		name := strings.TrimPrefix(config.At("@type").Text(), "type.googleapis.com/envoy.extensions.")
		if strings.HasPrefix(name, "filters.http.compressor.") || strings.HasPrefix(name, "compression.") {
			return true
		}
	}
	return false
}

// compressorFields exist in no filter that limits access. They are in lower case without underscores, to match both spellings.
var compressorFields = []string{
	"compressorlibrary", "requestdirectionconfig", "responsedirectionconfig", "choosefirst", "disableonetagheader", "removeacceptencodingheader",
}

// editsCompressor reports whether an operation writes inside a field of a compressor.
func editsCompressor(operation *sdk.Field) bool {
	// A condition in brackets can name a compressor in order to select something else.
	selector := operation.At("jsonPath").Text()
	location := selector[strings.LastIndex(selector, "]")+1:] + operation.At("path").Text()
	location = strings.ToLower(strings.ReplaceAll(location, "_", ""))
	isInside := slices.ContainsFunc(compressorFields, func(field string) bool { return strings.Contains(location, field) })
	return isInside && !operation.At("from").IsSet()
}
