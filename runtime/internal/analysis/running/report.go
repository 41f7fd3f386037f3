package running

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Report is the result of a comparison. It has no value that can be a credential.
type Report struct {
	// Routes and Listeners count those that change, and Teams own the routes.
	Routes    int      `json:"routes"`
	Listeners int      `json:"listeners"`
	Teams     []string `json:"teams"`
	// Changes start with the changed actions.
	Changes     []Change `json:"changes"`
	Drains      []Drain  `json:"drains"`
	NotCompared []string `json:"notCompared"`
	// Unread describes the parts of the input that could not be read. The caller sets it.
	Unread []string `json:"unread,omitempty"`
}

// Change is one difference, with all objects that have it.
type Change struct {
	Field string `json:"field"`
	// Setting names the settings behind one of Chancery's own filters or metadata.
	Setting string `json:"setting,omitempty"`
	Before  string `json:"before"`
	After   string `json:"after"`
	// Partial means that only some of a route's requests are affected.
	Partial bool     `json:"partial,omitempty"`
	Objects []string `json:"objects"`
	Teams   []string `json:"teams,omitempty"`
	// Errors are those of the objects and their policies. A gateway may still serve a previous version of such an object.
	Errors []string `json:"errors,omitempty"`
}

// Drain is a listener on which Envoy drains some or all connections.
type Drain struct {
	Listener string   `json:"listener"`
	Objects  []string `json:"objects"`
}

// settingOf has the settings behind Chancery's filters and metadata.
var settingOf = map[string]string{
	"chancery.addresses": "ipAllow, ipDeny", "chancery.ranges": "ipAllow, ipDeny",
	"chancery.body_limit": "bodyLimit", "chancery.body_length": "bodyLimit",
	"chancery.login": "oidc", "chancery.slot/session": "oidc",
	"chancery.slot/jwt": "jwt, oidc", "chancery.claims": "required claims, authorization",
	"chancery.slot/step0": stepGuards, "chancery.slot/step1": stepGuards, "chancery.slot/step2": stepGuards,
	"chancery.slot/client": "localRateLimit", "chancery.slot/client_count": "localRateLimit",
	"chancery.slot/limit": "localRateLimit", "chancery.slot/limit_count": "localRateLimit",
	"chancery.limit_headers": "localRateLimit", "chancery.buckets": "localRateLimit", "chancery.limited": "localRateLimit",
	"chancery.identity": "identity headers", "chancery.credentials": "removal of credentials",
	"chancery.session": "session affinity", "chancery.kept": "errorPages", "chancery.fixed_cors": "cors",
	"chancery.compress": "compression", "chancery.log": "accessLog",
	"chancery.route": "--route-metrics, --traffic-attribution", "chancery.rejections": "--route-metrics, --traffic-attribution",
}

const stepGuards = "apiKey, basicAuth, externalAuth, authorization"

// settingBehind looks up the start of a field such as "chancery.slot/jwt.providers" or "metadata[chancery.log]".
func settingBehind(field string) string {
	if strings.HasPrefix(field, ir.AmbiguousRouteName) {
		return "other spellings of a guarded request"
	}
	name, isOwn := strings.CutPrefix(strings.TrimPrefix(field, "metadata["), chanceryPrefix)
	if !isOwn {
		return ""
	}
	if end := strings.IndexAny(name, ".[]"); end >= 0 {
		name = name[:end]
	}
	return settingOf[chanceryPrefix+name]
}

// findings groups equal differences.
type findings struct {
	ownerIndex
	tenant func(namespace string) string
	// errors has the first error of each object.
	errors  map[snapshot.Ref]string
	groups  map[groupKey]*group
	drained []Drain
	// routes and listeners identify the owners that change.
	routes, listeners textSet
}

type groupKey struct {
	difference
	isPart bool
}

type group struct{ objects, teams, errors textSet }

type textSet map[string]bool

// sorted never returns nil, so that JSON has a list.
func (s textSet) sorted() []string {
	texts := slices.AppendSeq([]string{}, maps.Keys(s))
	slices.Sort(texts)
	return texts
}

func newFindings(r *translators.Result, tenant func(string) string) *findings {
	f := &findings{
		ownerIndex: ownerIndex{result: r}, tenant: tenant,
		errors: map[snapshot.Ref]string{}, groups: map[groupKey]*group{}, drained: []Drain{}, routes: textSet{}, listeners: textSet{},
	}
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error && f.errors[d.Object] == "" {
			f.errors[d.Object] = fmt.Sprintf("%s: %s", d.Object, snapshot.RedactURLs(d.Message))
		}
	}
	return f
}

func (f *findings) objectsOf(o *owner) (names []string) {
	for _, ref := range routetable.WrittenOrigins(f.result.Snapshot, o.origins) {
		if !f.isSynthesized(ref) {
			names = append(names, ref.String())
		}
	}
	if names == nil {
		return []string{o.name}
	}
	return names
}

// isSynthesized reports whether an origin is one of the defaults for which no object exists, such as a default listener.
func (f *findings) isSynthesized(ref snapshot.Ref) bool {
	isIn := func(s *snapshot.Snapshot) bool { return s.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil }
	return ref.Group == snapshot.EmissaryGroup && !isIn(f.result.Snapshot) && !isIn(f.result.Admitted)
}

func (f *findings) add(o *owner, differences ...difference) {
	if len(differences) == 0 {
		return
	}
	objects := f.objectsOf(o)
	team := ""
	if o.isRoute {
		f.routes[o.name+" "+objects[0]] = true
		namespace := cmp.Or(o.origins...).Namespace
		team = cmp.Or(f.tenant(namespace), namespace)
	} else {
		f.listeners[o.name] = true
	}
	for _, d := range differences {
		d.field = strings.TrimPrefix(d.field, ".")
		key := groupKey{d, o.isPart}
		g := f.groups[key]
		if g == nil {
			g = &group{textSet{}, textSet{}, textSet{}}
			f.groups[key] = g
		}
		for _, name := range objects {
			g.objects[name] = true
		}
		if team != "" {
			g.teams[team] = true
		}
		for _, ref := range slices.Concat(o.origins, o.policies) {
			if text := f.errors[ref]; text != "" {
				g.errors[text] = true
			}
		}
	}
}

func (f *findings) addDrain(listener string, o *owner) {
	f.drained = append(f.drained, Drain{listener, f.objectsOf(o)})
}

func (f *findings) report(sides ...*Config) *Report {
	r := &Report{Routes: len(f.routes), Listeners: len(f.listeners), Changes: []Change{}, Drains: f.drained}
	teams := textSet{}
	for d, g := range f.groups {
		maps.Copy(teams, g.teams)
		r.Changes = append(r.Changes, Change{
			Field: d.field, Setting: settingBehind(d.field), Before: d.before, After: d.after, Partial: d.isPart,
			Objects: g.objects.sorted(), Teams: g.teams.sorted(), Errors: g.errors.sorted(),
		})
	}
	r.Teams = teams.sorted()
	slices.SortFunc(r.Changes, func(a, b Change) int { return slices.Compare(a.sortKey(), b.sortKey()) })
	r.NotCompared = []string{"Secrets", "fetched keys"}
	for _, kind := range []unknown{redacted, undiscovered, closedByHistory} {
		if slices.ContainsFunc(sides, func(side *Config) bool { return side.unknown[kind] }) {
			r.NotCompared = append(r.NotCompared, string(kind))
		}
	}
	r.NotCompared = append(r.NotCompared, "endpoints", "the bootstrap", "Envoy itself")
	return r
}

func (c Change) sortKey() []string {
	if c.Field == actionField {
		return []string{"", c.Before, c.After, c.scope()}
	}
	return []string{c.Field, c.Before, c.After, c.scope()}
}

// Headline has no text from the input.
func (r *Report) Headline() string {
	switch {
	case len(r.Unread) == 0:
		return r.summary()
	case r.Routes+r.Listeners+len(r.Drains) == 0:
		return "Routing may change: a part of the input could not be compared."
	}
	return r.summary() + " A part of the input could not be compared."
}

func (r *Report) summary() string {
	var parts []string
	if r.Routes > 0 {
		parts = append(parts, report.Count(r.Routes, "route"))
	}
	if len(r.Teams) > 0 {
		parts[0] += " of " + report.Count(len(r.Teams), "team")
	}
	if r.Listeners > 0 {
		parts = append(parts, report.Count(r.Listeners, "listener"))
	}
	switch {
	case len(parts) > 0:
		return "This version changes " + strings.Join(parts, ", and ") + "."
	case len(r.Drains) > 0:
		return "This version changes only generated names, and connections would drain."
	}
	return "There is no difference."
}

// maxAligned is the width up to which the objects of all lines start in one column.
const maxAligned = 60

// Details returns a line for each change and for the drains, and a last one with the parts that were not compared.
func (r *Report) Details() string {
	width := 0
	for _, c := range r.Changes {
		if n := len(c.text()); n <= maxAligned {
			width = max(width, n)
		}
	}
	var b strings.Builder
	for _, c := range r.Changes {
		reportformat.Linef(&b, "  ~ %-*s    %s", width, c.text(), abbreviate.List(c.Objects, ", ", maxNames))
		for _, text := range c.Errors[:min(len(c.Errors), maxNames)] {
			reportformat.Linef(&b, "      error in %s", text)
		}
	}
	if len(r.Drains) > 0 {
		var names []string
		for _, d := range r.Drains {
			names = append(names, d.Listener)
		}
		reportformat.Linef(&b, "  ! connections drain on %s: %s", report.Count(len(names), "listener"), abbreviate.List(names, ", ", maxNames))
	}
	for _, text := range r.Unread[:min(len(r.Unread), maxNames)] {
		reportformat.Linef(&b, "  ! not read: %s", text)
	}
	if more := len(r.Unread) - maxNames; more > 0 {
		reportformat.Linef(&b, "  ! not read: %d more; --format json lists all", more)
	}
	last := len(r.NotCompared) - 1
	fmt.Fprintf(&b, "Not compared: %s, and %s.\n", strings.Join(r.NotCompared[:last], ", "), r.NotCompared[last])
	return b.String()
}

func (c Change) text() string { return c.values() + c.scope() }

func (c Change) scope() string {
	if c.Partial {
		return ", for some requests"
	}
	return ""
}

func (c Change) values() string {
	field := c.Field
	if c.Setting != "" {
		field += " (" + c.Setting + ")"
	}
	switch {
	case c.Field == actionField && c.Before == unset:
		return "new route: " + c.After
	case c.Field == actionField && c.After == unset:
		return "removed route: " + c.Before
	case c.Field == actionField:
		return c.Before + " -> " + c.After
	case c.Before == c.After && (c.After == matchtext.HiddenValue || c.After == isSet):
		return field + ": changed, value hidden"
	}
	return field + ": " + c.Before + " -> " + c.After
}

const maxNames = 3
