package guidetest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Example is the content of the directory manifests at one step of a page.
type Example struct {
	Page      string
	Manifests string
}

// editsManifests matches the commands that Examples runs. A script creates certificates.
var editsManifests = regexp.MustCompile(`^(sed -i|rm |mv |echo ).*manifests/|^sh \S+$`)

// Examples returns each version of the manifests in the guides, transcripts and reference pages of the repository at root.
// It starts no gateway.
func Examples(t *testing.T, root string) (examples []Example) {
	guides := ReadAll(t, root)
	for _, page := range slices.Concat(guides, Read(t, filepath.Join(root, "docs/reference"))) {
		if page.NeedsCluster() || page.NeedsDemo() {
			continue
		}
		s := NewShell(t, guides, nil)
		s.edit(page, func() {
			text := s.manifests()
			if text != "" && !slices.ContainsFunc(examples, func(e Example) bool { return e.Manifests == text }) {
				examples = append(examples, Example{page.Name, text})
			}
		})
	}
	return examples
}

// edit is like Follow, but only changes files. It calls use where the page uses the result.
func (s *Shell) edit(g *Guide, use func()) {
	if slices.Contains(s.followed, g) {
		return
	}
	s.followed = append(s.followed, g)
	for _, name := range g.Needs {
		s.edit(Find(s.t, s.guides, name), func() {})
	}
	for _, each := range g.steps {
		switch {
		case each.file != "":
			s.write(filepath.Join(s.Dir, each.file), each.content)
		case editsManifests.MatchString(each.command):
			s.expect(each.command, "...", false)
		case strings.Contains(each.command, "curl "), strings.HasPrefix(each.command, "chancery "):
			use()
		}
	}
	use()
}

func (s *Shell) manifests() string {
	paths, err := filepath.Glob(filepath.Join(s.Dir, "manifests", "*.yaml"))
	s.check(err)
	var files []string
	for _, path := range paths {
		text, err := os.ReadFile(path)
		s.check(err)
		files = append(files, string(text))
	}
	return strings.Join(files, "---\n")
}
