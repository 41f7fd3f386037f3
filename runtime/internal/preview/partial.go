package preview

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A partial route is one that Chancery cannot serve as written, or whose Gateway, Listener or Host is missing. This file compiles
// both sides again, without the parts that close those routes, and puts an unknown guard in the place of each part.
// Only the comparison of access sees the result. Guardrails, route tests and diagnostics use the first compile.

// The parts of an object that can be omitted, in addition to an annotation and to a field of a policy's spec.
const (
	wholeObject    = ""
	customFilters  = "spec.rules.filters"
	customBackends = "spec.rules.backendRefs"

	annotationPath = "metadata.annotations."
	// ingressTLS is the field of the error about a host that cannot ask for client certificates.
	ingressTLS = "spec.tls"
)

var specField = regexp.MustCompile(`^spec\.\w+`)

// compilePartialRoutes sets the compared result of each side. It also applies the ages of tied objects.
func (c *Comparison) compilePartialRoutes() error {
	parents, err := c.assumeParents()
	if err != nil || len(c.partial)+len(c.ages) == 0 {
		return err
	}
	// One error can hide or cause another, as an omitted jwt does for the authorization that reads its claims. The loop ends, because
	// each round omits a further part.
	for again := c.omitFailedParts() || len(parents)+len(c.ages) > 0; again; again = c.omitFailedParts() {
		for _, s := range c.sides() {
			if err := s.compileWith(c.withAges(c.reduced(s).Derive(parents, nil, s.Snapshot.Findings()))); err != nil {
				return err
			}
		}
	}
	c.findServedRoutes()
	for _, s := range c.sides() {
		s.compared = c.withUnknownGuards(s)
	}
	return nil
}

// assumeParents returns the objects that replace the missing Gateways, Listeners and Hosts, and makes their routes partial.
func (c *Comparison) assumeParents() ([]*snapshot.Object, error) {
	if !c.scope.AssumeParents || len(c.old.Gaps)+len(c.now.Gaps) == 0 {
		return nil, nil
	}
	parents, err := assume.Parents(&c.old.Input.Revision, &c.now.Input.Revision, c.now.coverage.options.Namespace)
	isEmissarys := func(o *snapshot.Object) bool { return o.Group == snapshot.EmissaryGroup }
	if c.old.servesMappings() || c.now.servesMappings() {
		parents = slices.DeleteFunc(parents, isEmissarys)
	}
	isAssumedParent := func(to references.Reference) bool {
		return slices.ContainsFunc(parents, func(o *snapshot.Object) bool { return o.Ref == to.To })
	}
	for _, s := range c.sides() {
		for _, g := range s.Gaps {
			o := s.get(g.Object)
			if o == nil || !o.IsRoute() {
				continue
			}
			lacksHost := o.GroupKind() == v3alpha1.KindMapping && slices.ContainsFunc(parents, isEmissarys)
			if lacksHost || slices.ContainsFunc(references.Of(o), isAssumedParent) {
				c.partial[o.Ref], c.parentless[o.Ref] = true, true
			}
		}
	}
	if len(c.parentless) == 0 {
		return nil, err
	}
	return parents, err
}

func (r *Result) servesMappings() bool {
	return slices.ContainsFunc(slices.Collect(r.Snapshot.List(v3alpha1.KindMapping)), func(o *snapshot.Object) bool { return r.coverage.routed[o.Ref] })
}

// omitFailedParts records the parts of partial routes and their policies that have an error, and reports whether one is new. Both
// sides omit a part, so that a guard which only one side can apply does not look removed.
func (c *Comparison) omitFailedParts() (found bool) {
	for _, s := range c.sides() {
		failed := map[snapshot.Ref][]string{}
		for _, d := range s.compared.Diagnostics {
			if d.Severity == snapshot.Error && isUntranslated(d) {
				failed[d.Object] = append(failed[d.Object], d.Path)
			}
		}
		omit := func(o *snapshot.Object, parts []string) {
			for _, part := range without(parts, c.omitted[o.Ref]) {
				c.omitted[o.Ref], found = append(c.omitted[o.Ref], part), true
			}
		}
		for ref := range c.partial {
			if route := s.get(ref); route != nil {
				omit(route, routeParts(route, failed[ref]))
				for _, to := range servicesOf(route) {
					isClosed := slices.ContainsFunc(failed[ref], func(path string) bool { return overlaps(path, to.Path) })
					if service := s.get(to.To); service != nil && isClosed {
						omit(service, serviceParts(service))
					}
				}
				for _, policy := range s.written().policiesOf(route) {
					omit(policy, s.policyParts(policy, failed[policy.Ref]))
				}
			}
		}
	}
	return found
}

func routeParts(route *snapshot.Object, failedPaths []string) (parts []string) {
	for _, path := range failedPaths {
		switch {
		case strings.HasPrefix(path, annotationPath):
			parts = append(parts, path)
		case strings.Contains(path, ".filters["):
			parts = append(parts, customFilters)
		case strings.Contains(path, ".backendRefs["):
			parts = append(parts, customBackends)
		case path == ingressTLS:
			parts = append(parts, clientCertificateParts(route)...)
		}
	}
	return parts
}

// clientCertificateParts returns the annotations that Chancery cannot apply to a host whose certificate is a wildcard or the default.
func clientCertificateParts(route *snapshot.Object) (parts []string) {
	for _, name := range []string{"auth-tls-secret", "auth-tls-verify-client", "auth-tls-match-cn"} {
		if key := nginxPrefix + name; route.Annotations[key] != "" {
			parts = append(parts, annotationPath+key)
		}
	}
	return parts
}

// serviceParts returns the annotations with which a Service can guard its routes, such as konghq.com/plugins.
func serviceParts(service *snapshot.Object) (parts []string) {
	for key := range service.Annotations {
		if classify.IsProductAnnotation(key) {
			parts = append(parts, annotationPath+key)
		}
	}
	return parts
}

// policyParts returns the failed fields of a policy if a Wasm module can apply the others, and otherwise the whole policy.
func (s *side) policyParts(policy *snapshot.Object, failedPaths []string) (parts []string) {
	remaining := specOf(s.compared.Snapshot.Get(policy.GroupKind(), policy.Namespace, policy.Name))
	for _, path := range failedPaths {
		field := specField.FindString(path)
		isSetting := remaining[strings.TrimPrefix(field, "spec.")] != nil && !strings.HasPrefix(field, "spec.target")
		if isSetting && slices.Contains(s.moduleKinds, policy.GroupKind()) {
			parts = append(parts, field)
		}
	}
	if parts == nil && failedPaths != nil {
		return []string{wholeObject}
	}
	return parts
}

// reduced returns the snapshot of a side without the omitted parts.
func (c *Comparison) reduced(s *side) *snapshot.Snapshot {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, ref := range slices.AppendSeq(slices.Collect(maps.Keys(c.partial)), maps.Keys(c.omitted)) {
		// The admitted version has the mutations.
		o := cmp.Or(s.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name), s.get(ref))
		if o == nil {
			continue
		}
		remove = append(remove, ref)
		if !slices.Contains(c.omitted[ref], wholeObject) {
			put = append(put, withoutParts(o, c.omitted[ref])...)
		}
	}
	// A snapshot does not replace an object with one of the same hash.
	return s.Snapshot.Derive(nil, remove, nil).Derive(put, nil, nil)
}

// withoutParts returns a copy of an object, and the Services that replace its custom backends.
func withoutParts(o *snapshot.Object, parts []string) (objects []*snapshot.Object) {
	var doc map[string]any
	_ = json.Unmarshal(o.Raw, &doc) // the object is valid
	spec, rules := objectAt(doc, "spec"), itemsAt(objectAt(doc, "spec"), "rules")
	for _, part := range parts {
		switch key, isAnnotation := strings.CutPrefix(part, annotationPath); {
		case isAnnotation:
			delete(objectAt(objectAt(doc, "metadata"), "annotations"), key)
		case part == customFilters:
			removeExtensionRefs(rules)
		case part == customBackends:
			objects = append(objects, replaceCustomBackends(rules, o.Namespace)...)
		default:
			delete(spec, strings.TrimPrefix(part, "spec."))
		}
	}
	reduced := new(*o)
	text, _ := json.Marshal(doc) // only plain values
	if edited, _ := api.Decode(api.WithDefaultNamespace(text, o.Namespace), o.Source, nil); edited != nil && len(parts) > 0 {
		reduced, edited.Created = edited, o.Created
	}
	// Policies skip an assumed object. A guardrail that misses the omitted login would close the route again, and hide its widening.
	reduced.Assumed = true
	return append(objects, reduced)
}

func removeExtensionRefs(rulesOrBackends []map[string]any) {
	for _, owner := range rulesOrBackends {
		if filters, ok := owner["filters"].([]any); ok {
			owner["filters"] = slices.DeleteFunc(filters, func(filter any) bool { return objectAt(filter, "extensionRef") != nil })
		}
		removeExtensionRefs(itemsAt(owner, "backendRefs"))
	}
}

func replaceCustomBackends(rules []map[string]any, namespace string) (services []*snapshot.Object) {
	const port = 80
	for _, rule := range rules {
		for _, backend := range itemsAt(rule, "backendRefs") {
			kind, _ := backend["kind"].(string)
			name, _ := backend["name"].(string)
			if kind == "" || kind == snapshot.KindService.Kind {
				continue
			}
			name = "assumed-" + strings.ToLower(kind) + "-" + strings.ReplaceAll(name, ".", "-")
			maps.Copy(backend, map[string]any{"group": "", "kind": snapshot.KindService.Kind, "namespace": namespace, "name": name, "port": port})
			services = append(services, assume.Service(refTo(snapshot.KindService, namespace, name), port)...)
		}
	}
	return services
}

func objectAt(parent any, key string) map[string]any {
	fields, _ := parent.(map[string]any)
	object, _ := fields[key].(map[string]any)
	return object
}

func itemsAt(parent map[string]any, key string) (objects []map[string]any) {
	list, _ := parent[key].([]any)
	for _, item := range list {
		if object, ok := item.(map[string]any); ok {
			objects = append(objects, object)
		}
	}
	return objects
}

// compileWith compiles a reduced snapshot, with placeholders for the Secrets of the guards that only it can apply.
func (s *side) compileWith(reduced *snapshot.Snapshot) (err error) {
	if s.compared, _, err = s.compile(reduced); err != nil {
		return err
	}
	completed, err := s.Input.Completed(s.compared.Admitted, true, nil)
	if completed == nil {
		return err
	}
	var assumed []*snapshot.Object
	for _, change := range completed.Changes(reduced) {
		if change.Old == nil && change.New.Assumed {
			assumed = append(assumed, change.New)
		}
	}
	if assumed != nil {
		s.compared, _, err = s.compile(reduced.Derive(assumed, nil, reduced.Findings()))
	}
	return err
}

// findServedRoutes records the partial routes that both compared programs serve.
func (c *Comparison) findServedRoutes() {
	c.served = maps.Clone(c.partial)
	for _, s := range c.sides() {
		tracker := &serving.Tracker{}
		tracker.Update(s.compared, s.compared.Diagnostics)
		maps.DeleteFunc(c.served, func(ref snapshot.Ref, _ bool) bool {
			o := s.compared.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
			return o != nil && !isServed(tracker, o)
		})
	}
	// If the assumed parent did not help, the route remains an ordinary gap.
	for ref := range c.parentless {
		if !c.served[ref] && !c.old.untranslated[ref] && !c.now.untranslated[ref] {
			delete(c.partial, ref)
			delete(c.parentless, ref)
		}
	}
}

func isServed(tracker *serving.Tracker, route *snapshot.Object) bool {
	reason := tracker.Problem(route).Reason
	return reason == "" || reason == serving.BackendNotFound || tracker.OnlyNeedsCertificate(route)
}

// withUnknownGuards returns the compared result of a side with its unknown guards, and with the objects as the user wrote them.
func (c *Comparison) withUnknownGuards(s *side) *translators.Result {
	guards := map[snapshot.Ref][]*ir.Feature{}
	for ref := range c.partial {
		if route := s.get(ref); route != nil {
			guards[ref] = c.unknownGuards(s, route)
		}
	}
	result := new(*s.compared)
	result.Program = new(*s.withNamedPorts(result.Program))
	result.Program.RouteConfigs = ir.Replace(result.Program.RouteConfigs, func(config *ir.RouteConfig) *ir.RouteConfig {
		config = new(*config)
		config.VirtualHosts = ir.Replace(config.VirtualHosts, func(host *ir.VirtualHost) *ir.VirtualHost { return withGuards(host, guards) })
		return config
	})
	var written []*snapshot.Object
	for ref := range c.omitted {
		if o := s.get(ref); o != nil {
			written = append(written, o)
		}
	}
	result.Snapshot, result.Admitted = result.Snapshot.Derive(written, nil, nil), result.Admitted.Derive(written, nil, nil)
	return result
}

func withGuards(host *ir.VirtualHost, guards map[snapshot.Ref][]*ir.Feature) *ir.VirtualHost {
	host = new(*host)
	host.Routes = ir.Replace(host.Routes, func(route *ir.Route) *ir.Route {
		if unknown := guards[cmp.Or(route.Origins...)]; unknown != nil && route.Forward != nil {
			route = new(*route)
			route.Features = slices.Concat(route.Features, unknown)
		}
		return route
	})
	return host
}

// sharedGuard names the unknown guard that an Ingress shares with others, and hostAnnotation matches the annotations that set one.
const sharedGuard = "of the host or Service"

var hostAnnotation = regexp.MustCompile(`/(server-snippets?|auth-tls-secret|router\.tls\.options)$`)

// unknownGuards returns a guard for each part of a route and of its policies that Chancery does not apply. A guard has only a name,
// so the comparison finds the requests that lose it. An edit of its content is reported as not compared.
func (c *Comparison) unknownGuards(s *side, route *snapshot.Object) (guards []*ir.Feature) {
	add := func(o *snapshot.Object, name string) {
		filter := &ir.CustomFilter{Name: strings.TrimSpace(name) + " (an unknown guard)", Guard: true}
		guards = append(guards, &ir.Feature{Custom: filter, Origins: []ir.Origin{o.Ref}})
	}
	for _, o := range append(s.written().policiesOf(route), route) {
		for _, part := range slices.Compact(slices.Sorted(slices.Values(c.omitted[o.Ref]))) {
			switch {
			case !mayGuard(o, part):
			case hostAnnotation.MatchString(part):
				add(o, sharedGuard)
			default:
				add(o, strings.TrimPrefix(o.Kind+" "+part, o.Kind+" "+annotationPath))
			}
		}
	}
	if policy := s.written().ignoredGuard(route); policy != nil && c.omitted[policy.Ref] == nil {
		add(policy, policy.Kind)
	}
	// Another Ingress can close this one, as with a server-snippet.
	isClosedByPeer := func(d snapshot.Diagnostic) bool {
		isAboutHost := overlaps(d.Path, "spec.rules") || d.Path == ingressTLS
		return d.Object == route.Ref && d.Severity == snapshot.Error && d.Code.Class == snapshot.Closed && isAboutHost
	}
	hasSharedGuard := slices.ContainsFunc(guards, func(f *ir.Feature) bool { return strings.HasPrefix(f.Custom.Name, sharedGuard) })
	if route.GroupKind() == ingress.Kind && !hasSharedGuard && slices.ContainsFunc(s.compilerDiagnostics, isClosedByPeer) {
		add(route, sharedGuard)
	}
	return guards
}

// mayGuard reports whether an object has a part, and that part may reject a request.
func mayGuard(o *snapshot.Object, part string) bool {
	return slices.ContainsFunc(classify.Edits(nil, o), func(field classify.Edit) bool {
		if part == customFilters {
			return slices.Contains(field.Keys, "extensionRef")
		}
		isOff := field.New == "false" || field.New == ""
		isInPart := part == wholeObject || overlaps(field.Path, part)
		return isInPart && !isOff && !field.IsHarmless()
	})
}
