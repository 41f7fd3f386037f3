package server

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

func TestArchitecturePageListsTheSourceStages(t *testing.T) {
	page, err := os.ReadFile("../../../../runtime/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Source stages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var listed, names []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|").FindAllStringSubmatch(section, -1) {
		listed = append(listed, row[1])
	}
	for _, stage := range new(process).sourceStages(&gateway.Options{}) {
		names = append(names, stage.name)
	}
	if !slices.Equal(listed, names) {
		t.Errorf("the page lists %v, but the server runs %v", listed, names)
	}
}

func TestStageThatLosesTheWatcherStopsTheStart(t *testing.T) {
	// With a second source, the join is a wrapper too.
	srv := &process{Env: &cli.Env{Settings: &settings.Settings{AcceptSnapshots: true}}}
	srv.modules = new(modules.Modules)
	o := &gateway.Options{Source: &kube.Source{}, Snapshots: true}
	stages := srv.sourceStages(o)
	last := slices.IndexFunc(stages, func(s sourceStage) bool { return s.name == "wasm-modules" })
	stages = stages[:last+1]
	if _, err := chainSources(o.Source, stages); err != nil {
		t.Fatal(err)
	}
	plain := sourceStage{name: "plain", wrap: func(s gateway.Source) (gateway.Source, error) {
		return struct{ gateway.Source }{s}, nil
	}}
	for i, next := range stages {
		_, err := chainSources(o.Source, slices.Insert(slices.Clone(stages), i, plain))
		if err == nil || !strings.Contains(err.Error(), "cannot watch custom kinds") {
			t.Errorf("a plain wrapper before %s: got %v", next.name, err)
		}
	}
}
