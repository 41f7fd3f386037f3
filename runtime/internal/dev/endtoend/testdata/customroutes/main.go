// A Wasm module for the tests of custom routes. The fields of an App select its route API and how the module fails.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// suffix differs between the configurations of the module, so that a swap renames its output.
var suffix string

func main() {}

func init() {
	sdk.Register(sdk.Translator{Translate: translate, Configure: func(settings json.RawMessage) error {
		var s struct{ Suffix string }
		_ = json.Unmarshal(settings, &s)
		suffix = s.Suffix
		return nil
	}})
}

func field(item sdk.Item, name string) string {
	text, _ := item.Text("spec", name)
	return text
}

func translate(in *sdk.Input, out *sdk.Output) error {
	for _, item := range in.Items {
		switch {
		case field(item, "state") == "crashing":
			panic("in any call")
		case item.ReadOnly:
		case field(item, "state") == "broken":
			out.Error(item, "spec.state", "broken", "")
		}
	}
	for _, app := range in.Of("App.example.com") {
		translateApp(app, in, out)
	}
	return nil
}

func translateApp(app sdk.Item, in *sdk.Input, out *sdk.Output) {
	style, guard := field(app, "style"), field(app, "guard")
	namespace, name, hasNamespace := strings.Cut(guard, "/")
	if !hasNamespace {
		namespace, name = app.Namespace, guard
	}
	list, found := in.Find("AllowList.example.com", namespace, name)
	failed := field(app, "state") == "broken"
	switch {
	case found && field(list, "state") == "fatal":
		panic("only when it is used")
	case found && field(list, "state") == "huge":
		suffix = strings.Repeat("x", 1<<30)
	case found, guard == "", style == "ignoring":
	case style == "unresolved":
		out.Unresolved(app, "spec.guard", "AllowList "+guard)
	default:
		out.Error(app, "spec.guard", "missing", "")
		failed = true
	}
	if failed && style == "silent" {
		return
	}
	name = app.Name + suffix
	annotations := "{}"
	if found {
		annotations = fmt.Sprintf(`{"chancery.dev/route-policies": %q}`, name)
		add(app, out, "chancery.dev/v1alpha1", "RoutePolicy", name, "{}", fmt.Sprintf(`{"ipAllow": [%q]}`, field(list, "range")))
	}
	var route struct {
		Spec struct{ Route json.RawMessage }
	}
	_ = app.Decode(&route)
	add(app, out, field(app, "version"), field(app, "api"), name, annotations, string(bytes.TrimSpace(route.Spec.Route)))
}

func add(app sdk.Item, out *sdk.Output, version, kind, name, annotations, spec string) {
	group, _, _ := strings.Cut(version, "/")
	text := fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"name": %q, "namespace": %q, "annotations": %s}, "spec": %s}`,
		version, kind, name, app.Namespace, annotations, spec)
	out.Add(kind+"."+group, app.Namespace, name, json.RawMessage(text), app, "a test")
}
