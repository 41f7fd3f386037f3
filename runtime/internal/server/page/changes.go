package page

import (
	"net/url"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
)

// The overview has the first settings of a change. The section's view has all, and folds the end of each long list.
const settingsShown, unfoldedItems = 5, 10

// changeLine is a text, followed by a list of routes or other items. Only routes have a link.
type changeLine struct {
	Text   string
	Items  someLinks
	Widens bool
}

// ChangeLines returns the edited objects of a change, followed by its effects.
func (v *view) ChangeLines(c recent.Change) (lines []changeLine) {
	objects := recent.Effect{Excerpt: c.Objects}
	if len(c.Objects.First) == 0 {
		objects.Text = c.Title()
	}
	settings := settingsShown
	if v.isPaged("changes") {
		settings = len(c.Settings.First)
	}
	for _, effect := range append([]recent.Effect{objects}, c.Effects(settings)...) {
		items := make([]source, len(effect.First))
		for i, item := range effect.First {
			items[i].Name = item.Text
			if effect.ListsRoutes {
				items[i].Link = link(url.Values{"object": {item.Text}}) + "#object"
			}
		}
		list := v.someLinks("changes", items)
		if v.isPaged("changes") {
			list.Shown = head(items, unfoldedItems)
			list.Folded = items[len(list.Shown):]
			list.More = len(list.Folded)
		}
		lines = append(lines, changeLine{effect.Text, list, effect.Widens})
	}
	return lines
}
