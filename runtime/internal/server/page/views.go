package page

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// section bounds a list. The overview has its first rows, and its own view has pages, whose number is in the parameter pageKey.
type section struct {
	first, pageSize int
	pageKey         string
}

// sections has the sections by their anchor, which is also the name of their view. The first rows keep the summary within two
// screens, and the overview within six.
var sections = map[string]section{
	"incidents":  {4, 20, "p"},
	"changes":    {3, 100, "p"},
	"backends":   {3, 50, "p"},
	"grid":       {6, 100, "p"},
	"summary":    {5, 100, "p"},
	"failing":    {10, 100, "p"},
	"tenants":    {4, 100, "p"},
	"findings":   {4, 20, "fp"},
	"policies":   {4, 50, "p"},
	"exceptions": {3, 100, "p"},
	"modules":    {3, 100, "p"},
	"routes":     {8, 100, "rp"},
	"envoys":     {2, 100, "p"},
	"matched":    {0, 100, "mp"},
	"object":     {0, 10, "p"},
}

// viewOf returns the section that a query selects, or "" for the overview. Links from before the views had no parameter "view".
func viewOf(q url.Values) string {
	switch {
	case strings.TrimSpace(q.Get("object")) != "":
		return "object"
	case q.Get("policy") != "":
		return "matched"
	case sections[q.Get("view")].first > 0: // The other sections need an object or a policy.
		return q.Get("view")
	case q.Has("rp") == q.Has("fp"):
		return ""
	case q.Has("rp"):
		return "routes"
	}
	return "findings"
}

// Shows reports whether the section is on the page.
func (v *view) Shows(name string) bool { return v.View == "" || v.View == name }

// Link returns the URL of a section's view with the page's filters. The name "" is the overview.
func (v *view) Link(name string) string { return link(v.filters(name)) }

func (v *view) filters(view string) url.Values {
	q := url.Values{"view": {view}, "tenant": {v.Tenant}, "q": {v.Query}, "host": {v.Host}}
	if v.OnlyPublic {
		q.Set("access", "public")
	}
	return q
}

// WithoutTenant returns the URL of this page for all tenants.
func (v *view) WithoutTenant() string {
	q := maps.Clone(v.query)
	q.Del("tenant")
	return link(q)
}

// menuItem is a link in the navigation bar.
type menuItem struct {
	Name, Link string
	Current    bool
}

// Menu returns the views that have content.
func (v *view) Menu() (menu []menuItem) {
	add := func(name, section string, hasContent bool) {
		if hasContent {
			menu = append(menu, menuItem{name, v.Link(section), v.View == section})
		}
	}
	overview := ""
	if v.View != "" {
		overview = v.Link("")
	}
	add("Overview", "", true)
	menu = append(menu, menuItem{Name: "Explain a request", Link: overview + "#ask"}, menuItem{Name: "Filter", Link: overview + "#search"})
	add("Recent changes", "changes", true)
	add("Teams and rules", "grid", v.Grid.Total > 0)
	add("Tenants", "tenants", len(v.AllTenants) > 0)
	add("Diagnostics", "findings", true)
	add("Policies", "policies", v.PolicyRows.Total > 0)
	add("Exceptions", "exceptions", v.Exceptions.Total > 0)
	add("Translators", "modules", v.ModuleRows.Total > 0)
	add("Routes", "routes", true)
	add("Envoy proxies", "envoys", true)
	return menu
}

// link returns a relative URL without the empty parameters.
func link(q url.Values) string {
	maps.DeleteFunc(q, func(_ string, values []string) bool { return slices.Equal(values, []string{""}) })
	return "?" + q.Encode()
}

// isPaged reports whether the section has pages, and not only its first rows. The results of a search have them in the overview too.
func (v *view) isPaged(name string) bool {
	searchesFindings := name == "findings" && v.Query != ""
	searchesRoutes := name == "routes" && v.hasRouteFilter()
	return v.View != "" || searchesFindings || searchesRoutes || v.query.Has(sections[name].pageKey)
}

func (v *view) hasRouteFilter() bool { return v.Query+v.Host != "" || v.OnlyPublic }

// Matches counts the results of a search on the overview, with links to their sections, which are far down the page.
func (v *view) Matches() []source {
	if v.View != "" || !v.hasRouteFilter() {
		return nil
	}
	matches := []source{{count{"route", v.Routes.Selected}.String(), "#routes"}}
	if v.Query != "" { // The other filters do not apply to diagnostics.
		matches = append(matches, source{count{"diagnostic", v.foundDiagnostics}.String(), "#findings"})
	}
	return matches
}

// pager leads through a long list.
type pager struct {
	// From and To count from 1; Total is what the search left.
	From, To, Total int
	// Before and After are the links to the pages beside this one, "" for none.
	Before, After string
	// Full is the link to the section's view, if the overview omits rows.
	Full string
}

// listing is the part of a list that is on the page.
type listing[T any] struct {
	Rows []T
	pager
}

// cut returns the first rows of a section, or the page that the query asks for.
func cut[T any](v *view, name string, all []T) listing[T] {
	s, total := sections[name], len(all)
	if !v.isPaged(name) {
		l := listing[T]{Rows: head(all, s.first), pager: pager{Total: total}}
		if total > s.first {
			l.Full = v.Link(name)
		}
		return l
	}
	n, _ := strconv.Atoi(v.query.Get(s.pageKey)) // An invalid number selects the first page.
	n = max(1, min(n, (total+s.pageSize-1)/s.pageSize))
	low := (n - 1) * s.pageSize
	high := min(total, low+s.pageSize)
	linkTo := func(n int) string {
		to := maps.Clone(v.query)
		to.Set(s.pageKey, strconv.Itoa(n))
		return "?" + to.Encode() + "#" + name
	}
	p := pager{From: min(low+1, total), To: high, Total: total}
	if n > 1 {
		p.Before = linkTo(n - 1)
	}
	if high < total {
		p.After = linkTo(n + 1)
	}
	return listing[T]{all[low:high], p}
}

func head[T any](all []T, n int) []T { return all[:min(n, len(all))] }

// moveToEnd returns a copy of a list that ends with the selected items, so that the overview has the others.
func moveToEnd[T any](all []T, selects func(T) bool) []T {
	selected := slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !selects(item) })
	return append(slices.DeleteFunc(slices.Clone(all), selects), selected...)
}

// linksShown is the length of a list of objects within a row.
const linksShown = 3

// someLinks is such a list. The overview counts the other objects, with a link to Full, and a section's view folds them.
type someLinks struct {
	Shown, Folded []source
	More          int
	Full          string
}

func (v *view) someLinks(section string, all []source) someLinks {
	l := someLinks{Shown: head(all, linksShown), Full: v.Link(section)}
	l.More = len(all) - len(l.Shown)
	if v.isPaged(section) {
		l.Folded = all[len(l.Shown):]
	}
	return l
}

// firstNames returns the first names, and a count of the others.
func firstNames(all []string) []string {
	if more := len(all) - linksShown; more > 1 {
		return append(slices.Clone(all[:linksShown]), strconv.Itoa(more)+" more")
	}
	return all
}

// Names returns a list of names, which the overview abbreviates.
func (v *view) Names(all []string) []string {
	if v.View == "" {
		return firstNames(all)
	}
	return all
}

// briefLength is the number of bytes in about two lines.
const briefLength = 200

// Brief returns a message, which the overview abbreviates.
func (v *view) Brief(text string) string {
	if v.View == "" {
		return abbreviate.Text(text, briefLength)
	}
	return text
}
