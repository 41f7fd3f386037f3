package wasmroutes

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// apply replaces the routes that a module was given with its result. It changes nothing if that is invalid.
func (t *translation) apply(in *input, text []byte) error {
	out, err := decodeDocument(text)
	if err != nil {
		return jsonerror.Explain(err)
	}
	clusters, err := t.readClusters(in, out.Clusters)
	if err != nil {
		return err
	}
	byID := map[int][]placedRoute{}
	for _, r := range in.Routes {
		byID[r.ID] = nil
	}
	for i, r := range out.Routes {
		if _, given := byID[r.ID]; !given || r.Route == nil {
			return fmt.Errorf("routes[%d] must have a route and the id of a route in the input", i)
		}
		if err := t.checkRoute(r.Route, clusters); err != nil {
			return fmt.Errorf("routes[%d]: %w", i, err)
		}
		byID[r.ID] = append(byID[r.ID], r)
	}
	for _, h := range out.Hosts {
		if !slices.ContainsFunc(in.Hosts, func(given host) bool { return given.Name == h.Name }) {
			return fmt.Errorf("host %q is not in the input", h.Name)
		}
		if c := clusters[h.Passthrough]; h.Passthrough != "" && (c == nil || c.err != nil || strings.Contains(h.Name, "*")) {
			return fmt.Errorf("host %q: passthrough requires an exact host and a usable cluster", h.Name)
		}
	}

	mayBeOptional := !in.module.Required() && !t.addsClientCertificate(out)
	var routes []*ir.RouteFragment
	for i, f := range t.fragments.Routes {
		replacements, given := byID[i+1]
		if !given {
			routes = append(routes, f)
			continue
		}
		for _, r := range replacements {
			markCustomFilters(r.Route, f.Route, in.module.Name, mayBeOptional)
			t.complete(r.Route, f.Route, in.covering(f.Route), clusters)
			r.Route.Defaults = f.Route.Defaults
			r.Route.ClearText = f.Route.ClearText
			if out.Defaults != nil { // A module with its own defaults turns retries off by omitting them.
				r.Route.Defaults = ir.TrafficDefaults{Backends: f.Route.Defaults.Backends}
			}
		}
		recordRejections(replacements)
		routes = append(routes, t.place(f, replacements)...)
	}
	t.fragments.Routes, t.fragments.Defaults = routes, out.Defaults
	if out.BehindProxy != "" {
		t.proxySetting = fmt.Sprintf("the setting %.100q of translator %s", out.BehindProxy, in.module.Name)
	}
	for _, h := range out.Hosts {
		t.certificates[h.Name] = h.ClientCertificate
		if h.Passthrough != "" {
			t.passThrough(h.Name, clusters[h.Passthrough])
		}
	}
	for _, a := range out.Applied {
		i := slices.IndexFunc(in.objects, func(o *snapshot.Object) bool { return o.Name == a.Object && o.Kind == t.source.Kind })
		if i >= 0 && hasPrefix(a.Key, in.module.Manifest.Attach.Annotations) {
			t.applied = append(t.applied, a.Key+"="+in.objects[i].Annotations[a.Key])
		}
	}
	return nil
}

// decodeDocument reads a module's result. encoding/json is slower, but defines what is accepted and how errors are worded.
func decodeDocument(text []byte) (*document, error) {
	if out := new(document); jsonv2.Unmarshal(text, out, jsonv2.RejectUnknownMembers(true)) == nil {
		return out, nil
	}
	out, decoder := new(document), json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return out, decoder.Decode(out)
}

// checkRoute rejects what later stages could not close, because the match itself is unusable, and references to foreign clusters.
func (t *translation) checkRoute(r *ir.Route, clusters map[string]*resolvedCluster) error {
	limit := t.stage.emissary.RegexMaxSize(t.view)
	switch r.Match.PathKind {
	case ir.PathRegex:
		if _, err := emissary.CheckRegex(r.Match.Path, limit); err != nil {
			return fmt.Errorf("%q is not a usable regular expression: %w", r.Match.Path, err)
		}
	case ir.PathPrefix, ir.PathExact, ir.PathSegments:
	default:
		return fmt.Errorf("match.pathKind %q must be prefix, exact, segments or regex", r.Match.PathKind)
	}
	for _, v := range slices.Concat(r.Match.Headers, r.Match.Query) {
		if v.Kind != ir.ValueRegex {
			continue
		}
		if _, err := emissary.CheckRegex(v.Value, limit); err != nil {
			// err quotes the value, which can have a credential.
			return fmt.Errorf("the value for %q is not a usable regular expression: it must have RE2 syntax and a program size of at most %d", v.Name, limit)
		}
	}
	if actions := slices.DeleteFunc([]bool{r.Forward != nil, r.Redirect != nil, r.Direct != nil}, func(set bool) bool { return !set }); len(actions) != 1 {
		return errors.New("exactly one of forward, redirect and direct must be set")
	}
	// Only Wasm modules set a body. The back end would report its size as an error of the route object.
	if r.Direct != nil && r.Direct.Body != "" {
		if found := routeErrors(&ir.Route{Name: "response", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Direct: r.Direct}); len(found) > 0 {
			return fmt.Errorf("%s: %s", found[0].Code.ID, found[0].Detail) // the caller names the route and the effect
		}
	}
	if slices.Contains(r.Features, nil) {
		return errors.New("a feature is null")
	}
	for _, name := range r.Clusters() {
		if name != "" && clusters[name] == nil {
			return fmt.Errorf("cluster %q is not in the list of clusters", name)
		}
	}
	return nil
}

// ValidateRoute returns the first error that the back end reports for a route.
func ValidateRoute(r *ir.Route) error {
	if found := routeErrors(r); len(found) > 0 {
		return fmt.Errorf("%s: %s", found[0].Code.ID, found[0].Message)
	}
	return nil
}

func routeErrors(r *ir.Route) []snapshot.Diagnostic {
	host := &ir.VirtualHost{Name: "validate", Domains: []string{"*"}, Routes: []*ir.Route{r}}
	return envoy.Faults(&ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "validate", VirtualHosts: []*ir.VirtualHost{host}}}})
}

// complete restores the fields of a route that a module cannot write, and resolves its clusters and new features.
func (t *translation) complete(r, original *ir.Route, bindings []binding, clusters map[string]*resolvedCluster) {
	r.Name, r.Origins, r.Rule, r.Own = original.Name, original.Origins, original.Rule, r.Own && r.Forward == nil
	r.Restore(original)
	r.Sources = original.Sources.With(replacedSettings(r, original)...)
	use := func(name *string) {
		if c := clusters[*name]; c != nil && c.err != nil {
			t.fail(bindings, CodeUnresolved, "", c.err.Error(), "")
		} else if c != nil {
			*name = c.name
			t.addDependencies(&c.needs)
		}
	}
	if f := r.Forward; f != nil {
		for i := range f.Clusters {
			use(&f.Clusters[i].Cluster)
		}
		for i := range f.Mirrors {
			use(&f.Mirrors[i].Cluster)
			f.Mirrors[i].Origins = original.Origins
		}
	}
	for _, f := range r.Features {
		if f.Custom != nil {
			linkClusters(f.Custom, clusters)
		}
		for _, s := range f.Traits().Services {
			use(&s.Cluster)
		}
		if slices.ContainsFunc(original.Features, func(was *ir.Feature) bool { return reflect.DeepEqual(was, f) }) {
			continue
		}
		if f.Origins = t.attached(bindings); f.Origins == nil {
			f.Origins = original.Origins
		}
		var needs ir.Fragments
		if err := t.resolveFeature(f, &needs); err != nil {
			path := ""
			if f.Origins[0] == t.source.Ref {
				path = f.At
			}
			t.fail(bindings, CodeUnresolved, path, err.Error(), "")
		}
		targets := needs.Clusters
		needs.Clusters = nil
		for _, target := range targets {
			for _, d := range t.stage.emissary.CheckControlPort(t.source, "", target) {
				t.fail(bindings, CodeUnresolved, "", d.Message, d.Help)
			}
			target.ForwardAuth = f.ExternalAuth != nil && f.ExternalAuth.ForwardAuth
			server := t.stage.emissary.Server(t.source, target, t.view)
			if i := slices.IndexFunc(server.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error }); i >= 0 {
				t.fail(bindings, CodeUnresolved, "", server.Diagnostics[i].Message, server.Diagnostics[i].Help)
				server.Diagnostics = nil
			}
			name := server.Clusters[0].Name
			for _, s := range f.Traits().Services {
				if s.Cluster == target.Name {
					s.Cluster = name
				}
			}
			needs.Join(server)
			needs.ModuleClusters = append(needs.ModuleClusters, name)
		}
		t.addDependencies(&needs)
	}
}

// resolveFeature reads the Secrets of a feature. Only password hashes may be in another namespace, because other features can
// send a Secret's value to a URL of the author's choice.
func (t *translation) resolveFeature(f *ir.Feature, needs *ir.Fragments) error {
	namespace := t.source.Namespace
	if f.BasicAuth != nil {
		namespace = cmp.Or(f.BasicAuth.Users.Namespace, namespace)
	}
	if err := t.stage.emissary.CheckSecretNamespace(t.source, namespace); err != nil {
		return err
	}
	for _, secret := range f.Traits().Secrets {
		if err := t.stage.emissary.CheckSecretReach(t.view, namespace, secret.Name); err != nil {
			return err
		}
	}
	known := len(needs.Clusters)
	err := feature.Resolve(f, namespace, t.view, needs)
	for _, server := range needs.Clusters[known:] {
		if server.DNSFamily != "" && t.stage.emissary.Options().IPv6Only {
			server.DNSFamily = t.stage.emissary.GuardDNSFamily(t.view)
		}
	}
	return err
}

func (t *translation) addDependencies(needs *ir.Fragments) {
	t.fragments.Join(needs)
	t.fragments.ModuleClusters = append(t.fragments.ModuleClusters, needs.ModuleClusters...)
}

// place returns the fragments for the routes that replace one. The last route keeps its group and order, and the others precede it.
func (t *translation) place(original *ir.RouteFragment, routes []placedRoute) []*ir.RouteFragment {
	out := make([]*ir.RouteFragment, len(routes))
	replaced := false
	if t.outline != nil && original.Route.Match.PathKind == ir.PathExact &&
		!slices.ContainsFunc(routes, func(r placedRoute) bool { return !r.Standalone && r.Route.Match.PathKind == ir.PathExact }) {
		// An Ingress path that is no longer exact must not precede longer paths.
		asPrefix := *original
		asPrefix.Route = &ir.Route{Match: original.Route.Match}
		asPrefix.Route.Match.PathKind = ir.PathPrefix
		emissary.Reorder(&asPrefix)
		asPrefix.Route, original = original.Route, &asPrefix
	}
	for i, r := range slices.Backward(routes) {
		f := *original
		out[i], f.Route = &f, r.Route
		was, now := original.Route.Match, r.Route.Match
		samePath := now.PathKind == was.PathKind && now.Path == was.Path && now.IgnoreCase == was.IgnoreCase
		f.Always = f.Always && samePath
		standalone := r.Standalone && f.Section == ""
		if !replaced && !standalone {
			replaced, t.rematched[f.At] = true, t.rematched[f.At] || !samePath
			continue
		}
		t.added++
		f.Route.Name = fmt.Sprintf("%s+%d", original.Route.Name, t.added)
		f.Group, f.Weight = f.Group+"\x00"+t.source.Kind+f.Route.Name, nil
		if standalone {
			emissary.Reorder(&f)
		} else {
			t.precedes[f.Route.Name] = original.Route.Name
		}
		// The suffix sorts below those of earlier modules, which stay in front.
		f.Order = string(binary.BigEndian.AppendUint32(append([]byte(f.Order), 1, ^byte(t.calls)), uint32(t.added)))
	}
	return out
}
