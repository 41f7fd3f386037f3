package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// origin has the facts from which a setting's Source is computed on demand.
type origin struct {
	describer *Describer
	// field is Setting.Field without the name of a backend.
	field string
	// serverField is set for the connection of a mirror or filter. It is the name that the setting has for a route's backend.
	serverField string
	// object is set if the node names its own origin, as a guard does. at is then the node's field in that object, or "".
	object snapshot.Ref
	at     string
	// The nodes that hold the setting; each can be nil.
	route   *ir.Route
	cluster *ir.Cluster
	global  *ir.HTTPSettings
	// listener and chain are set for the settings of a listener.
	listener *ir.Listener
	chain    *ir.FilterChain
	// isDefault is set for a value that the back end or Envoy adds.
	isDefault bool
	// translator is set for a patch.
	translator string
}

// from returns the place of a node with these origins. A node without any belongs to the enclosing one.
func (p place) from(origins []ir.Origin) place {
	if len(origins) > 0 {
		p.origin = origin{describer: p.origin.describer, object: origins[0]}
	}
	return p
}

// usualValues are the values that the front ends give a field that no object sets.
var usualValues = map[string][]string{
	"timeouts.request":                   {"0s (no limit)", "3s", "3s" + untilHeaders},
	"statPrefix":                         {"ingress_http", "ingress_https"},
	"filters.cors":                       {"true"},
	"upgrades":                           {"websocket"},
	"urlRewrite.path.replacePrefixMatch": {"/"},
	"requestRedirect.statusCode":         {"301"},
	"loadBalancer.type":                  {"RoundRobin"},
	"backend.connectTimeout":             {"3s"},
	"backend.httpVersion":                {"HTTP1"},
	"backend.ipFamilies":                 {"IPv4"},
	"backend.routing":                    {"Service", "Endpoints", "Address"},
}

func isUsual(field, value string) bool { return slices.Contains(usualValues[field], value) }

// sourceIndex holds the parts of a result that sources are looked up in.
type sourceIndex struct {
	documents map[*snapshot.Object]any
	mutations map[snapshot.Ref][]snapshot.Diagnostic
	// translators has the name of the last translator that wrote an object's routes.
	translators map[snapshot.Ref]string
	// merges has the name of the policy that merged other objects into an object.
	merges map[snapshot.Ref]string
}

func (d *Describer) index() *sourceIndex {
	x := &d.sources
	if x.documents != nil {
		return x
	}
	*x = sourceIndex{map[*snapshot.Object]any{}, map[snapshot.Ref][]snapshot.Diagnostic{}, map[snapshot.Ref]string{}, map[snapshot.Ref]string{}}
	for _, diagnostic := range d.result.Diagnostics {
		switch {
		case diagnostic.Code == nil:
		case problem.IsFieldSetByPolicy(diagnostic.Code):
			x.mutations[diagnostic.Object] = append(x.mutations[diagnostic.Object], diagnostic)
		case problem.IsMerged(diagnostic.Code):
			x.merges[diagnostic.Related] = "policy " + diagnostic.Policy
		}
	}
	for _, written := range slices.Concat(d.result.Written...) {
		if written.Phase == "xds" { // It writes no field of the IR.
			continue
		}
		for _, ref := range written.Objects {
			x.translators[ref] = "translator " + written.Module
		}
	}
	return x
}

// object returns the version of an object that the front ends have read, or nil.
func (d *Describer) object(ref snapshot.Ref) *snapshot.Object {
	for _, s := range []*snapshot.Snapshot{d.result.Admitted, d.result.Snapshot} {
		if s == nil {
			continue
		}
		if o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
			return o
		}
	}
	return nil
}

// document returns the decoded JSON of an object, or nil.
func (d *Describer) document(ref snapshot.Ref) any {
	o := d.object(ref)
	document, isKnown := d.index().documents[o]
	if o != nil && !isKnown {
		_ = json.Unmarshal(o.Raw, &document) // A Secret has no JSON, and so no fields.
		d.index().documents[o] = document
	}
	return document
}

// sourceOf accepts a nil Describer, which a Setting has that this package did not make.
func (d *Describer) sourceOf(s Setting) Source {
	if d == nil || s.origin.isDefault {
		return Source{}
	}
	if s.origin.translator != "" {
		return d.patchSource(s.origin.translator)
	}
	if source, exists := d.clientSource(s.origin); exists {
		return d.located(source)
	}
	if source, exists := d.backendTLSSource(s.origin); exists {
		return d.located(source)
	}
	var source Source
	switch o := s.origin; {
	case o.global != nil:
		source = d.globalSource(o)
	case o.hasCeiling(), o.isMirrorFilter():
		source = d.routeSource(s)
	case o.at != "":
		source = d.featureSource(o)
	case o.route == nil && isUsual(o.field, s.Value):
	case isBelow(o.field, "customFilter") && o.object != snapshot.Ref{}:
		source = Source{Object: o.object, By: d.index().translators[o.object]}
	case o.object != snapshot.Ref{}:
		source = Source{Object: o.object}
	case o.route != nil:
		source = d.routeSource(s)
	}
	return d.located(source)
}

// located adds the position of a source's field, and the policy that has set that field.
func (d *Describer) located(source Source) Source {
	o := d.object(source.Object)
	if o == nil {
		return source
	}
	for _, mutation := range d.index().mutations[o.Ref] {
		if source.By == "" && overlaps(mutation.Path, source.Field) {
			source.By = "policy " + mutation.Policy
		}
	}
	if written := api.SourceOf(o); written != o { // The user cannot edit a generated object.
		o = written
		source.Object = o.Ref
		source.Field = ""
		source.By = cmp.Or(source.By, d.index().translators[o.Ref])
	}
	at := snapshot.Diagnostic{Path: source.Field}
	manifest.Resolve(o.Source, &at)
	source.Position = at.Position.String()
	return source
}

// overlaps reports whether one of two fields contains the other. The path of a mutation has dots around an index.
func overlaps(mutated, field string) bool {
	dotted := strings.NewReplacer("[", ".", "]", "")
	a := dotted.Replace(mutated) + "."
	b := dotted.Replace(field) + "."
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

func (d *Describer) featureSource(o origin) Source {
	if o.object == (snapshot.Ref{}) && o.route != nil {
		o.object = first(o.route.Origins)
	}
	document := d.document(o.object)
	if path, exists := find(document, o.at); !exists && strings.HasPrefix(path, "metadata") {
		// A translator's default names the annotation that would replace it.
		return Source{By: strings.TrimSuffix("default of "+d.index().translators[o.object], " of ")}
	}
	return Source{Object: o.object, Field: refined(document, o.at, o.field)}
}

// refined returns the path of a setting's field in a RoutePolicy, if that is below at, and else at.
func refined(document any, at, field string) string {
	path, _ := find(document, "spec."+field)
	isBesideGuard := path == "spec.skipAuthenticationFrom"
	if strings.HasPrefix(path, at) || isBesideGuard {
		return path
	}
	return at
}

// globalSource returns the source of a listener's setting that the Module resource or chancery-defaults can set.
func (d *Describer) globalSource(o origin) Source {
	module := first(o.global.Origins)
	i := slices.IndexFunc(moduleFields, func(row moduleField) bool { return isBelow(o.field, row.field) })
	if i < 0 {
		return Source{Object: module}
	}
	if path, exists := findAny(d.document(module), "spec.config.", moduleFields[i].keys); exists {
		return Source{Object: module, Field: path}
	}
	// Each record names the active ConfigMap, whether or not that has the record's key.
	for _, row := range moduleFields {
		record, isRecorded := o.global.Sources.Of(row.field)
		if key := moduleFields[i].field; isRecorded && d.settingsFile(record.Object, api.KeyDefaults)[key] != nil {
			return Source{Object: record.Object, Field: "data." + api.KeyDefaults + "." + key}
		}
	}
	return Source{}
}

// hasCeiling reports whether a merge policy or a Tenant has replaced the value, which can be that of a feature, such as a body limit.
func (o origin) hasCeiling() bool {
	if o.route == nil {
		return false
	}
	record, _ := o.route.Sources.Of(o.field)
	return record.Ceiling != "" || record.Asked != 0
}

// isMirrorFilter is false for a shadow Mapping, and for the connection and header changes of a mirror.
func (o origin) isMirrorFilter() bool {
	isIndirect := o.serverField != "" || strings.Contains(o.field, ".requestHeaders")
	return isBelow(o.field, "requestMirror") && !isIndirect && o.object == first(o.route.Origins)
}

func (d *Describer) routeSource(s Setting) Source {
	o := s.origin
	own := first(o.route.Origins)
	record, isRecorded := o.route.Sources.Of(strings.Replace(o.field, ".highPriority", "", 1))
	if isRecorded {
		source := Source{Object: record.Object, Field: refined(d.document(record.Object), record.At, o.field)}
		if record.Ceiling != "" {
			source.By = "policy " + record.Ceiling
		}
		if o.hasCeiling() {
			source.Asked = askedText(record)
		}
		return source
	}
	if source, exists := d.defaultLabelSource(s); exists {
		return source
	}
	if path, exists := d.ownField(o.route, o.field); exists {
		return Source{Object: own, Field: path, By: d.mergedBy(own, o.field)}
	}
	if source, exists := d.policySource(o.route, o.field, s.Value); exists {
		return source
	}
	if isUsual(o.field, s.Value) {
		return Source{}
	}
	return Source{Object: own, By: cmp.Or(d.index().translators[own], d.mergedBy(own, o.field))}
}

func askedText(record ir.Source) string {
	switch {
	case record.Asked < 0:
		return ""
	case strings.Contains(strings.ToLower(record.Field), "timeout"):
		return durationText(time.Duration(record.Asked) * time.Millisecond)
	}
	return strconv.FormatInt(record.Asked, 10)
}

// ownField returns the field of a route's object that sets a setting.
func (d *Describer) ownField(r *ir.Route, field string) (path string, exists bool) {
	own := first(r.Origins)
	// The redirect to HTTPS has only the match of its object, and does not record whether that is an Ingress's default backend.
	isKnownMatch := isBelow(field, "matches") && own.Kind != "Ingress"
	if r.Own && r.Redirect != nil && !isKnownMatch {
		return "", false
	}
	document := d.document(own)
	for _, row := range routeFields {
		switch {
		case !isBelow(field, row.field):
			continue
		case own.Group == snapshot.EmissaryGroup:
			return findAny(document, "spec.", row.mapping)
		case row.ingress != "" && ingress.IsDefaultBackend(r):
			return findAny(document, "spec.", "defaultBackend backend")
		case own.Kind == "Ingress" && row.ingress != "":
			return findAny(document, "spec.", row.ingress)
		case own.Kind == "Ingress" && d.index().translators[own] != "":
			return findAny(document, nginxAnnotation, row.nginx)
		case r.Rule > 0:
			return ruleField(document, r, row.rule, field)
		}
		break
	}
	return "", false
}

// isBelow reports whether a field is the parent or a part of it.
func isBelow(field, parent string) bool {
	rest, hasPrefix := strings.CutPrefix(field, parent)
	return hasPrefix && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// findAny returns the first field of a space-separated list that a document has.
func findAny(document any, prefix, fields string) (path string, exists bool) {
	for field := range strings.FieldsSeq(fields) {
		if path, exists = find(document, prefix+field); exists {
			return path, true
		}
	}
	return "", false
}

// find returns the longest start of a path that a decoded JSON value has, and whether that is all of it. Keys can contain dots.
// If the path has no index for a list, find takes the first element that has the rest, and adds its index.
func find(value any, path string) (found string, exists bool) {
	path = strings.TrimPrefix(path, ".")
	if path == "" {
		return "", value != nil
	}
	join := func(step string, child any, rest string) (string, bool) {
		tail, exists := find(child, rest)
		if tail != "" && tail[0] != '[' {
			step += "."
		}
		return step + tail, exists
	}
	switch value := value.(type) {
	case map[string]any:
		for end := len(path); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
			if child := value[path[:end]]; child != nil {
				return join(path[:end], child, path[end:])
			}
		}
	case []any:
		for i, child := range value {
			step := "[" + strconv.Itoa(i) + "]"
			if rest, hasIndex := strings.CutPrefix(path, step); hasIndex {
				return join(step, child, rest)
			}
			if found, exists := join(step, child, path); exists {
				return found, true
			}
		}
	}
	return "", false
}
