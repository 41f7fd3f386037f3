// A Wasm module for the tests of look-ups. A Page serves the object that it names, after following a chain of such names.
package main

import (
	"encoding/json"
	"fmt"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

var settings struct{ Crash bool }

func main() {}

func init() {
	sdk.UseLookups()
	sdk.Register(sdk.Translator{Translate: translate, Validate: validate, Configure: func(text json.RawMessage) error {
		_ = json.Unmarshal(text, &settings)
		return nil
	}})
}

func validate(in *sdk.Input, out *sdk.Output) error {
	if _, found := in.Find("Text.example.com", in.Items[0].Namespace, "freeze"); found {
		out.Error(in.Items[0], "", "frozen", "")
	}
	return nil
}

func translate(in *sdk.Input, out *sdk.Output) error {
	page := in.Items[0]
	in.Find("Text.example.com", page.Namespace, "optional-"+page.Name)
	at := page
	for range 3 {
		kind, name := at.Field("spec", "kind").Text(), at.Field("spec", "name").Text()
		if name == "boom" || settings.Crash {
			panic("boom")
		}
		if kind == "" {
			break
		}
		var found bool
		if at, found = in.Find(kind, page.Namespace, name); !found {
			out.Unresolved(page, "spec.name", name)
			break
		}
	}
	const fragment = `{"hostname": "shop.example.com", "route": {"match": {"pathKind": "prefix", "path": "/%s"}, "direct": {"status": 202, "body": %q}}}`
	out.Add("ir/RouteFragment", page.Namespace, page.Name, json.RawMessage(fmt.Sprintf(fragment, page.Name, at.Value)), page, "a test")
	return nil
}
