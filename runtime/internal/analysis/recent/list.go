package recent

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// These bound the texts of one change. JSON and the diagnostics page have all items.
const maxItems, maxItemLength, maxLoggedRoutes = 5, 300, 20

// List holds the changes that a replica has seen since its start, the newest first.
type List struct {
	Since   time.Time `json:"since"`
	Changes []Change  `json:"changes"`
}

// Change is one step of the configuration. Edits that arrive together are one step.
type Change struct {
	Time time.Time `json:"time"`
	// Cause is Team if only teams have edited something, and otherwise Platform. Teams are those that have.
	Cause string   `json:"cause"`
	Teams []string `json:"teams,omitempty"`

	Objects Excerpt `json:"objects,omitzero"`
	Stopped Excerpt `json:"stopped,omitzero"`
	Started Excerpt `json:"started,omitzero"`
	Drains  Excerpt `json:"drains,omitzero"`
	// LostHosts are the served hosts that their certificates no longer name.
	LostHosts Excerpt `json:"lost_hosts,omitzero"`
	// PublicHosts had no public route before. The items of these three lists have Routes.
	PublicHosts Excerpt `json:"public_hosts,omitzero"`
	Guards      Excerpt `json:"guards,omitzero"`
	Settings    Excerpt `json:"settings,omitzero"`
	// Only a change of the platform has Resources.
	Resources []string `json:"resources,omitempty"`

	// Restores marks the first later change of a lost or weakened guard. Only List.Newest sets it.
	Restores bool `json:"-"`
}

// Excerpt is a list, of which a text shows only the first items.
type Excerpt struct {
	First []Item `json:"first"`
}

// Item is an object or an effect. Team is the owner of the object that Text names, or "" for the platform.
type Item struct {
	Text   string `json:"text"`
	Team   string `json:"team,omitempty"`
	Routes []Item `json:"routes,omitempty"`
	// SameRoutes stands for the Routes of the previous item. One RoutePolicy can change many settings of thousands of routes.
	SameRoutes bool `json:"same_routes,omitempty"`
	// Widens marks an effect that admits more clients, such as a lost guard.
	Widens bool `json:"widens,omitempty"`

	// WithoutCounts is the Text of a setting for a tenant.
	WithoutCounts string `json:"-"`
	// Guard is the name of the guard in an item of Change.Guards.
	Guard string `json:"-"`
}

func (e *Excerpt) add(item Item) {
	item.Text = shorten(item.Text)
	e.First = append(e.First, item)
}

func shorten(text string) string {
	return abbreviate.Text(reportformat.SingleLine(text), maxItemLength)
}

// String returns a text such as "HTTPRoute/shop/web, HTTPRoute/shop/api and 3 more".
func (e Excerpt) String() string { return e.abridge(maxItems) }

func (e Excerpt) abridge(most int) string {
	var texts []string
	for _, item := range e.First[:min(most, len(e.First))] {
		texts = append(texts, item.Text)
	}
	switch more := len(e.First) - len(texts); {
	case more == 0:
		return strings.Join(texts, ", ")
	case texts == nil:
		return fmt.Sprint(more, " more")
	default:
		return fmt.Sprintf("%s and %d more", strings.Join(texts, ", "), more)
	}
}

// forTenant returns the items of the tenant and of the platform.
func (e Excerpt) forTenant(tenant string) Excerpt {
	isForeign := func(item Item) bool { return item.Team != "" && item.Team != tenant }
	return Excerpt{First: slices.DeleteFunc(slices.Clone(e.First), isForeign)}
}

// onRoutesOf returns the items that have a route of the tenant or of the platform, with only those routes.
func (e Excerpt) onRoutesOf(tenant string) (own Excerpt) {
	hasRoutes := false
	for _, item := range e.First {
		item.Text = cmp.Or(item.WithoutCounts, item.Text)
		if !item.SameRoutes {
			item.Routes = Excerpt{First: item.Routes}.forTenant(tenant).First
			hasRoutes = len(item.Routes) > 0
		}
		if hasRoutes {
			own.First = append(own.First, item)
		}
	}
	return own
}

// Authors returns a text such as "platform", "shop" or "platform and 12 teams".
func (c Change) Authors() string {
	var authors []string
	switch {
	case len(c.Objects.First) == 0:
		return "unknown"
	case c.Cause == Platform:
		authors = append(authors, Platform)
	}
	if len(c.Teams) > 2 {
		authors = append(authors, fmt.Sprint(len(c.Teams), " teams"))
	} else {
		authors = append(authors, c.Teams...)
	}
	return reportformat.SingleLine(strings.Join(authors, " and "))
}

// Title names the edited objects.
func (c Change) Title() string {
	if len(c.Objects.First) == 0 {
		return "no edit is known"
	}
	return c.Objects.String()
}

// Widens reports whether an effect of the change admits more clients.
func (c Change) Widens() bool {
	return slices.ContainsFunc(c.Guards.First, func(item Item) bool { return item.Widens })
}

// Effect is one line of a change: a text, and the list that follows it.
type Effect struct {
	Text string
	Excerpt
	ListsRoutes bool
	// Widens is that of the line's Item.
	Widens bool
}

// Effects returns one line for each kind of effect, for each guard, and for each of the first settings.
func (c Change) Effects(settings int) (lines []Effect) {
	add := func(verb string, e Excerpt, listsRoutes bool) {
		if len(e.First) > 0 {
			lines = append(lines, Effect{Text: verb, Excerpt: e, ListsRoutes: listsRoutes})
		}
	}
	addEach := func(items []Item) {
		for _, item := range items {
			line := Effect{Text: item.Text, Widens: item.Widens}
			switch {
			case item.SameRoutes:
				line.Text += ": the same routes"
			case len(item.Routes) > 0: // A setting of listeners has none.
				line.Text += ":"
				line.First = item.Routes
				line.ListsRoutes = true
			}
			lines = append(lines, line)
		}
	}
	addEach(c.Guards.First)
	add("new public hosts"+withoutAllowList+":", c.PublicHosts, false)
	add("the certificate no longer names", c.LostHosts, false)
	add("stops", c.Stopped, true)
	add("starts", c.Started, true)
	settings = min(settings, len(c.Settings.First))
	addEach(c.Settings.First[:settings])
	if more := len(c.Settings.First) - settings; more > 0 {
		lines = append(lines, Effect{Text: "and " + report.Count(more, "more setting")})
	}
	if len(lines) == 0 && len(c.Resources) > 0 {
		lines = append(lines, Effect{Text: "changes " + strings.Join(c.Resources, ", ")})
	}
	add("drains", c.Drains, false)
	return lines
}

// Lines returns the texts of the effects, each with at most the given number of items. All lines together name at most 20 routes.
func (c Change) Lines(items int) (lines []string) {
	isNamed := map[string]bool{}
	for _, effect := range c.Effects(maxItems) {
		shown := 0
		for _, item := range effect.First[:min(items, len(effect.First))] {
			if effect.ListsRoutes && !isNamed[item.Text] {
				if len(isNamed) == maxLoggedRoutes {
					break
				}
				isNamed[item.Text] = true
			}
			shown++
		}
		lines = append(lines, strings.TrimSpace(effect.Text+" "+effect.abridge(shown)))
	}
	return lines
}

// Age returns a text such as "2m ago".
func (c Change) Age() string {
	age := max(0, time.Since(c.Time))
	switch {
	case age < time.Minute:
		return fmt.Sprintf("%ds ago", age/time.Second)
	case age < 2*time.Hour:
		return fmt.Sprintf("%dm ago", age/time.Minute)
	}
	return fmt.Sprintf("%dh ago", age/time.Hour)
}

// ForTenant returns the changes of the tenant and of the platform, without the names and settings of other teams.
func (l List) ForTenant(tenant string) List {
	var changes []Change
	for _, c := range l.Changes {
		isAuthor := slices.Contains(c.Teams, tenant)
		if !isAuthor && c.Cause != Platform {
			continue
		}
		own := Change{Time: c.Time, Cause: c.Cause, Objects: c.Objects.forTenant(tenant), Stopped: c.Stopped.forTenant(tenant), Started: c.Started.forTenant(tenant)}
		own.LostHosts = c.LostHosts.forTenant(tenant)
		own.PublicHosts = c.PublicHosts.onRoutesOf(tenant)
		own.Guards = c.Guards.onRoutesOf(tenant)
		own.Settings = c.Settings.onRoutesOf(tenant)
		if isAuthor {
			own.Teams = []string{tenant}
		}
		if isAuthor && len(c.Teams) == 1 && c.Cause == Team {
			own.Drains = c.Drains
		}
		if len(own.Objects.First) > 0 || own.Widens() {
			changes = append(changes, own)
		}
	}
	return List{Since: l.Since, Changes: changes}
}

// Newest returns n changes, and every older one that widens access or restores a guard. The n include the newest one of the
// platform, however many changes of teams follow it.
func (l List) Newest(n int) (newest []Change) {
	ofPlatform := slices.IndexFunc(l.Changes, func(c Change) bool { return c.Cause == Platform })
	if ofPlatform >= n {
		n-- // The platform's change takes the last place.
	}
	restores := l.restoring()
	for i, c := range l.Changes {
		c.Restores = restores[i]
		if i < n || i == ofPlatform || c.Widens() || c.Restores {
			newest = append(newest, c)
		}
	}
	return newest
}

// restoring returns the positions of the changes that first add or change a guard after a route has lost or weakened it.
func (l List) restoring() map[int]bool {
	type routeGuard struct{ route, guard string }
	restores, isLost := map[int]bool{}, map[routeGuard]bool{}
	for i, c := range slices.Backward(l.Changes) {
		// One change can weaken a guard on one rule, and change it on another. The widening items are first, and must count last.
		for _, item := range slices.Backward(c.Guards.First) {
			for _, route := range item.Routes {
				key := routeGuard{route.Text, item.Guard}
				if isLost[key] && !item.Widens {
					restores[i] = true
				}
				isLost[key] = item.Widens
			}
		}
	}
	return restores
}

// Write prints the ten newest changes, and the older ones that widen access or restore a guard.
func (l List) Write(out io.Writer) error {
	fmt.Fprintf(out, "recent changes (this replica, since %s)\n", l.Since.UTC().Format("2006-01-02 15:04 MST"))
	if len(l.Changes) == 0 {
		fmt.Fprintln(out, "  none; earlier changes are in the log of an earlier process, unless none was running")
	}
	// A line without tabs would end the alignment, so the table is made first.
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	changes := l.Newest(10)
	for _, c := range changes {
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", c.Time.UTC().Format(time.DateTime), c.Age(), c.Authors(), c.Title())
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for i, row := range slices.Collect(strings.Lines(table.String())) {
		fmt.Fprint(out, row)
		for _, effect := range changes[i].Lines(maxItems) {
			fmt.Fprintf(out, "      %s\n", effect)
		}
	}
	return nil
}
