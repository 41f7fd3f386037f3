package files

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

var (
	nameKey = regexp.MustCompile(`\bname["']?\s*:\s*["']?[a-z0-9]`)
	word    = regexp.MustCompile(`[A-Za-z0-9.-]+`)
)

// retainFrom retains the missing objects of the file's earlier content that a broken document may still hold. Other missing
// objects were deleted. The evaluator decides whether a retained version is served.
func (c *fileContent) retainFrom(before *fileContent) {
	if before == nil || !c.broken() {
		return
	}
	damage := c.assessDamage()
	present := map[snapshot.Ref]bool{}
	for i := range c.documents {
		for _, p := range c.documents[i].objects {
			present[p.object.Ref] = true
		}
	}
	// If the last document is broken, the file may be cut short, and everything after the last readable object is unknown.
	earlier := slices.Collect(before.all())
	tail := len(earlier)
	for damage.truncated && tail > 0 && !present[earlier[tail-1].object.Ref] {
		tail--
	}
	for i, p := range earlier {
		mayStillExist := i >= tail || damage.mayHide(p.object)
		if mayStillExist && !present[p.object.Ref] {
			present[p.object.Ref] = true
			c.retained = append(c.retained, p)
		}
	}
}

// damage describes which objects the broken documents of a file may hold.
type damage struct {
	// unknown is set if they may hold any object.
	unknown bool
	// named are the objects whose names could be decoded. words are the words of the other broken documents.
	named map[snapshot.Ref]bool
	words map[string]bool
	// truncated is set if the last document is broken and names no object.
	truncated bool
}

func (c *fileContent) assessDamage() damage {
	d := damage{unknown: c.failed != nil, named: map[snapshot.Ref]bool{}, words: map[string]bool{}}
	for i := range c.documents {
		doc := &c.documents[i]
		for _, r := range doc.refs {
			d.named[r] = true
		}
		isAnonymous := doc.unreadable && len(doc.refs) == 0
		if isAnonymous {
			d.addText(doc)
		}
		d.truncated = isAnonymous // the last document decides
	}
	return d
}

// addText records the text of a broken document that names no object.
func (d *damage) addText(doc *document) {
	var b strings.Builder
	for _, diagnostic := range doc.diagnostics {
		b.WriteString(diagnostic.Document + "\n")
	}
	text := b.String()
	lostItsName := !nameKey.MatchString(text)
	mayBeList := strings.Contains(text, "items")
	isExcerpt := len(text) >= 1<<16 // a diagnostic holds no more of a document
	if lostItsName || mayBeList || isExcerpt {
		d.unknown = true
	}
	for _, w := range word.FindAllString(text, -1) {
		d.words[w] = true
	}
}

// mayHide reports whether a broken document may hold the object.
func (d *damage) mayHide(o *snapshot.Object) bool {
	parentIsNamed := o.Parent != nil && d.named[o.Parent.Ref]
	isMentioned := d.words[o.Name] && d.words[o.Kind]
	return d.unknown || d.named[o.Ref] || parentIsNamed || isMentioned
}
