package runtime_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// TestLinksResolve checks the relative links of all Markdown files, and the paths of manual pages in all text files, which include
// help texts, diagnostics and the chart.
func TestLinksResolve(t *testing.T) {
	t.Parallel()
	for _, link := range brokenLinks(t, os.DirFS("..")) {
		t.Errorf("broken link in %s", link)
	}
}

func TestIndexLinksToEveryPage(t *testing.T) {
	t.Parallel()
	files := textFiles(t, os.DirFS("../docs"))
	links, _ := parseMarkdown(files["README.md"])
	for name := range files {
		if path.Ext(name) == ".md" && name != "README.md" && !slices.Contains(links, name) {
			t.Errorf("docs/README.md does not link to %s", name)
		}
	}
}

// The index has a heading for each reader, from which the site takes its tabs, and numbers the pages to read first.
func TestIndexGivesEachReaderAtMostSixFirstPages(t *testing.T) {
	t.Parallel()
	index, err := os.ReadFile("../docs/README.md")
	if err != nil {
		t.Fatal(err)
	}
	firstPage := regexp.MustCompile(`(?m)^\d+\. \[`)
	for _, reader := range []string{"Application teams", "Platform teams", "On call", "Translator authors", "Migration"} {
		_, section, _ := strings.Cut(string(index), "\n## "+reader+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if count := len(firstPage.FindAllString(section, -1)); count < 1 || count > 6 {
			t.Errorf("%q has %d pages to read first, want 1 to 6", reader, count)
		}
	}
}

func TestManualDoesNotLinkToInternalPackages(t *testing.T) {
	t.Parallel()
	for name, content := range textFiles(t, os.DirFS("../docs")) {
		links, _ := parseMarkdown(content)
		for _, link := range links {
			if strings.HasPrefix(link, "../") && strings.Contains(link, "/internal/") {
				t.Errorf("%s links to %s; put the facts on a page of the manual", name, link)
			}
		}
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	t.Parallel()
	const page = "docs" + "/a.md" // TestLinksResolve reads this file too.
	got := brokenLinks(t, fstest.MapFS{
		page: {Data: []byte("# The `--a_b` [flag](a.md)\n# Twice\n# Twice\n```\n# Code\n[x](ignored.md)\n```\n" +
			"[x](#the---a_b-flag) [x](a.md#twice-1) [x](../help.go) [x](https://example.com/b.md) [x](#code) ![x](b.png)")},
		"help.go": {Data: fmt.Appendf(nil, `See %[1]s#twice, %[1]s#gone, "Twice" in %[1]s and \"Old name\" in %[1]s.`, page)},
	})
	want := []string{page + ": #code", page + ": b.png", "help.go: /" + page + "#gone", "help.go: /" + page + "#old-name"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

var (
	// manualPath matches a page's path, with a quoted heading before it or an anchor after it. It skips the URLs of other projects.
	manualPath = regexp.MustCompile(`(?:"([A-Z][\w ]+)\\?" in)?(?:^|[^\w/]|\.\./|/chancery/blob/\w+/)(docs/[\w/-]+\.(?:md|png))(#[\w-]+)?`)
	// GitHub removes these characters from the anchor of a heading.
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// brokenLinks returns "FILE: LINK" for each link to a missing file or heading.
func brokenLinks(t *testing.T, root fs.FS) (broken []string) {
	links, anchors := map[string][]string{}, map[string][]string{}
	for name, content := range textFiles(t, root) {
		if path.Ext(name) == ".md" {
			links[name], anchors[name] = parseMarkdown(content)
		}
		links[name] = append(links[name], manualPaths(content)...)
	}
	for name := range links {
		for _, link := range links[name] {
			if !linkResolves(root, anchors, name, link) {
				broken = append(broken, name+": "+link)
			}
		}
	}
	slices.Sort(broken)
	return broken
}

func linkResolves(root fs.FS, anchors map[string][]string, from, link string) bool {
	target, err := url.Parse(link)
	if err != nil {
		return false
	}
	file := from
	switch {
	case target.IsAbs():
		return true
	case path.IsAbs(target.Path):
		file = path.Clean(target.Path[1:])
	case target.Path != "":
		file = path.Join(path.Dir(from), target.Path)
	}
	if target.Fragment != "" {
		return slices.Contains(anchors[file], target.Fragment)
	}
	_, err = fs.Stat(root, file)
	return err == nil
}

// manualPaths returns the pages that a file names, as links from the repository's root.
func manualPaths(content []byte) (links []string) {
	for line := range strings.Lines(string(content)) {
		if !strings.Contains(line, "docs/") { // The regular expression is much slower.
			continue
		}
		for _, match := range manualPath.FindAllStringSubmatch(line, -1) {
			heading, page, anchor := match[1], match[2], match[3]
			if heading != "" {
				anchor = "#" + headingAnchor(heading)
			}
			links = append(links, "/"+page+anchor)
		}
	}
	return links
}

func parseMarkdown(source []byte) (links, anchors []string) {
	parser := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser()
	for _, node := range descendants(parser.Parse(text.NewReader(source))) {
		switch node := node.(type) {
		case *ast.Link:
			links = append(links, string(node.Destination))
		case *ast.Image:
			links = append(links, string(node.Destination))
		case *ast.RawHTML:
			if id, isAnchor := strings.CutPrefix(string(node.Segments.Value(source)), `<a id="`); isAnchor {
				anchors = append(anchors, strings.TrimSuffix(id, `">`))
			}
		case *ast.Heading:
			base := headingAnchor(plainText(node, source))
			anchor := base
			for n := 1; slices.Contains(anchors, anchor); n++ {
				anchor = fmt.Sprintf("%s-%d", base, n)
			}
			anchors = append(anchors, anchor)
		}
	}
	return links, anchors
}

func descendants(parent ast.Node) (nodes []ast.Node) {
	for child := parent.FirstChild(); child != nil; child = child.NextSibling() {
		nodes = append(nodes, child)
		nodes = append(nodes, descendants(child)...)
	}
	return nodes
}

func plainText(parent ast.Node, source []byte) (plain string) {
	for _, node := range descendants(parent) {
		if part, ok := node.(*ast.Text); ok {
			plain += string(part.Value(source))
		}
	}
	return plain
}

func headingAnchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// textFiles returns the content of each file by its path, without binary files, downloads and build output.
func textFiles(t *testing.T, root fs.FS) map[string][]byte {
	skipped := []string{".git", ".cache", "bin", "out", "node_modules", "target"}
	files := map[string][]byte{}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		content, err := fs.ReadFile(root, name)
		if bytes.IndexByte(content, 0) < 0 {
			files[name] = content
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
