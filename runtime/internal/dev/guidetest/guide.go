// Package guidetest follows the pages of docs/guides, the transcripts of testdata/guides and the READMEs of wasm/sdk/examples, as a
// reader would. It relies on these conventions:
//
//   - A code block whose first line is "# NAME" or "// NAME", or whose fence has title="NAME", is a file.
//   - A console block has commands after "$ ", each with its output, in which "..." matches any text.
//   - A command must succeed, unless its output has an error or the next command is "echo $?".
//   - A line that begins with "Start from" links to the pages that the following steps need. A page can have several.
//   - Other blocks, such as sh, are not run.
package guidetest

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Install is the guide that all guides with a cluster start from.
const Install = "install"

// Guide is a page, or the part of a page from one "Start from" line to the next.
type Guide struct {
	// Name is the page's file name without ".md", or the directory of an example.
	Name string
	// Needs names the pages whose first parts must run before this guide.
	Needs []string
	steps []step
}

// step writes a file or runs a command.
type step struct {
	file, content   string
	command, output string
}

var (
	blockOrStart = regexp.MustCompile("(?ms)^```([^\n]*)\n(.*?)^```|^Start from [^\n]*")
	linkedPage   = regexp.MustCompile(`\]\((?:[./a-z]*/guides/)?([a-z-]+)\.md(#[\w-]+)?\)`)
	fileName     = regexp.MustCompile(`^\w+(?: title="(\S+)"|\n(?:#|//) (\S*\.\S+))\n`)
	// A backslash continues a command on the next line.
	commandLines = regexp.MustCompile(`^(?:.*\\\n)*.*`)
)

// ReadAll returns the guides, transcripts and examples of the repository at root, in the order of their names.
func ReadAll(t testing.TB, root string) []*Guide {
	t.Helper()
	pages := Read(t, filepath.Join(root, "docs/guides"))
	transcripts := Read(t, filepath.Join(root, "testdata/guides"))
	for _, transcript := range transcripts {
		if slices.ContainsFunc(pages, func(page *Guide) bool { return page.Name == transcript.Name }) {
			t.Fatalf("a guide and a transcript have the name %s; rename the transcript", transcript.Name)
		}
	}
	all := slices.Concat(pages, transcripts)
	for readme, text := range readFiles(t, filepath.Join(root, "wasm/sdk/examples/*/README.md")) {
		all = append(all, parse(filepath.Base(filepath.Dir(readme)), text)...)
	}
	slices.SortStableFunc(all, func(a, b *Guide) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Read returns the guides in dir, in the order of their names.
func Read(t testing.TB, dir string) []*Guide {
	t.Helper()
	var all []*Guide
	pages := readFiles(t, filepath.Join(dir, "*.md"))
	for _, page := range slices.Sorted(maps.Keys(pages)) {
		all = append(all, parse(strings.TrimSuffix(filepath.Base(page), ".md"), pages[page])...)
	}
	return all
}

// readFiles returns the text of each file that matches pattern, by its path.
func readFiles(t testing.TB, pattern string) map[string]string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no guides at %s: %v", pattern, err)
	}
	texts := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		texts[path] = string(text)
	}
	return texts
}

func parse(name, page string) []*Guide {
	guide := &Guide{Name: name}
	parts := []*Guide{guide}
	for _, match := range blockOrStart.FindAllStringSubmatch(page, -1) {
		if strings.HasPrefix(match[0], "```") {
			guide.steps = append(guide.steps, parseBlock(match[1], match[2])...)
			continue
		}
		if len(guide.steps) > 0 {
			guide = &Guide{Name: name}
			parts = append(parts, guide)
		}
		for _, link := range linkedPage.FindAllStringSubmatch(match[0], -1) {
			// A link to a section of another page is only a reference, such as install.md#build-the-image.
			if linked, anchor := link[1], link[2]; anchor == "" || linked == name {
				guide.Needs = append(guide.Needs, linked)
			}
		}
	}
	return parts
}

func parseBlock(fence, content string) []step {
	if name := fileName.FindStringSubmatch(fence + "\n" + content); name != nil {
		return []step{{file: name[1] + name[2], content: content}}
	}
	if fence != "console" {
		return nil
	}
	var steps []step
	for _, text := range strings.Split("\n"+content, "\n$ ")[1:] {
		command := commandLines.FindString(text)
		steps = append(steps, step{command: command, output: normalize(text[len(command):])})
	}
	return steps
}

// Find returns the first part of the named page.
func Find(t testing.TB, all []*Guide, name string) *Guide {
	t.Helper()
	i := slices.IndexFunc(all, func(g *Guide) bool { return g.Name == name })
	if i < 0 {
		t.Fatalf("the guide %s does not exist", name)
	}
	return all[i]
}

// NeedsCluster reports whether the guide is the installation or starts from it.
func (g *Guide) NeedsCluster() bool { return g.Name == Install || slices.Contains(g.Needs, Install) }

// SyncsRepository reports whether the guide starts from the repository of its own page, and prepares it for a GitOps tool.
func (g *Guide) SyncsRepository() bool { return slices.Contains(g.Needs, g.Name) }

// IncidentGuide is the name of the guide that edits the manifests of the README's demo.
const IncidentGuide = "respond-to-an-incident"

// NeedsDemo reports whether the guide runs in the README's demo.
func (g *Guide) NeedsDemo() bool { return g.Name == IncidentGuide }

// File returns the first version of a file that the guide writes.
func (g *Guide) File(t testing.TB, name string) string {
	t.Helper()
	i := slices.IndexFunc(g.steps, func(s step) bool { return s.file == name })
	if i < 0 {
		t.Fatalf("the guide %s has no file %s", g.Name, name)
	}
	return g.steps[i].content
}

var trailingSpace = regexp.MustCompile(`[ \r]+\n`)

// normalize removes the white space that a page does not show.
func normalize(output string) string {
	return strings.TrimSpace(trailingSpace.ReplaceAllString(output, "\n"))
}

// columnGap separates two cells of a table. Its width depends on the other rows, including those that a page leaves out.
var columnGap = regexp.MustCompile(`(\S)  +`)

// matches reports whether a command printed the output that the page shows.
func matches(got, want string) bool {
	pattern := columnGap.ReplaceAllString(regexp.QuoteMeta(want), "$1  +")
	pattern = strings.NewReplacer(`\.\.\.`+"\n", ".*", `\.\.\.`, ".*").Replace(pattern)
	return regexp.MustCompile(`(?s)^` + pattern + `\n?$`).MatchString(normalize(got) + "\n")
}
