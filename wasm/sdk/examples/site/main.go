// A Wasm module of phase lower. A Site owns a host, and delegates paths to the Sections of other namespaces.
package main

import "github.com/chancery-gateway/chancery/wasm/sdk"

const kindSite = "Site.example.com"

func main() {}

func init() { sdk.Register(sdk.Translator{Translate: sdk.Lower(translate)}) }

func translate(o *sdk.Object) {
	if o.Kind == kindSite {
		for _, namespace := range o.Spec.At("paths").Keys() {
			o.Spec.At("paths", namespace).Text() // Any other type stays unread, which is an error.
		}
		addRoute(o, "site-", o.Spec.At("host"), "/")
		return
	}
	ref := o.Spec.At("site")
	site := o.Require(kindSite, ref.At("namespace").Text(), ref.At("name")).At("spec")
	site.Ignore() // The Site's own call checks its fields.
	if path := site.At("paths", o.Namespace).Text(); path != "" {
		addRoute(o, "section-", site.At("host"), path)
		return
	}
	o.Spec.Ignore()
	o.Out.Unresolved(o.Item, ref.Path(), "a path for namespace "+o.Namespace)
}

func addRoute(o *sdk.Object, prefix string, host *sdk.Field, path string) {
	if host.Text() == "" {
		o.Error(host, "the host is missing", "set a name such as shop.example.com")
		return
	}
	var guards sdk.RoutePolicy
	if allow := o.Spec.At("allow"); allow.IsSet() {
		guards = guards.IPAllow(allow.Texts()...)
	}
	o.AddRoute(sdk.HTTPRoute{
		Name:      prefix + o.Name,
		Parents:   []sdk.ParentRef{{Namespace: "chancery", Name: "public"}},
		Hostnames: []string{host.Text()},
		Policies:  []sdk.RoutePolicy{guards},
		Rules: []sdk.HTTPRule{{
			Matches:  []sdk.HTTPMatch{{Path: sdk.PathMatch{Value: path}}},
			Backends: []sdk.BackendRef{{Name: o.Name, Port: 80}},
			Timeouts: sdk.HTTPTimeouts{Request: "30s"},
		}},
	})
}
