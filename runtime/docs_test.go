package runtime_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestDocumentationLinks(t *testing.T) {
	top, _ := filepath.Glob("../*.md")
	below, _ := filepath.Glob("../*/*.md")
	deeper, _ := filepath.Glob("../[a-z]*/*/README.md")
	link, checked := regexp.MustCompile(`\]\(([\w./-]*)(?:#([\w-]+))?\)`), 0
	for _, page := range slices.Concat(top, below, deeper) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			checked++
			target := filepath.Join(filepath.Dir(page), cmp.Or(m[1], filepath.Base(page)))
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, m[1])
			} else if m[2] != "" && !slices.Contains(anchors(t, target), m[2]) {
				t.Errorf("%s links to #%s, which is not a heading of %s", page, m[2], target)
			}
		}
	}
	if checked < 30 {
		t.Errorf("found only %d links", checked)
	}
}

// anchors returns the link targets that GitHub derives from the headings of a page.
func anchors(t *testing.T, page string) (names []string) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	punctuation := regexp.MustCompile(`[^\w -]`)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			title := strings.TrimSpace(punctuation.ReplaceAllString(line, ""))
			names = append(names, strings.ReplaceAll(strings.ToLower(title), " ", "-"))
		}
	}
	return names
}
