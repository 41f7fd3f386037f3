package demo

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestTourIsTheReadme compares the commands and files. TestReadme in runtime/command runs them.
func TestTourIsTheReadme(t *testing.T) {
	page, err := os.ReadFile("../../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	readme, dir := string(page), t.TempDir()
	if err := WriteTour(dir); err != nil {
		t.Fatal(err)
	}
	find := func(pattern, text string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			found = append(found, match[1])
		}
		return found
	}

	want := slices.Concat(find(`(?m)^(export .*)`, readme), []string{`cd "DIR"`}, find(`(?m)^\$ (.*)`, readme))
	want = slices.DeleteFunc(want, func(command string) bool { return command == "echo $?" })
	if got := find(`(?m)^  (.*)`, TourGuide("DIR")); !slices.Equal(got, want) {
		t.Errorf("the demo prints:\n%s\nbut the README has:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	files := find("(?s)```\\w+\n(# .*?)```", readme)
	if len(files) == 0 {
		t.Error("found no file in the README")
	}
	for _, want := range files {
		name := strings.Fields(want)[1]
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want {
			t.Errorf("the demo's %s is %q (error: %v), but the README has %q", name, got, err, want)
		}
	}
}
