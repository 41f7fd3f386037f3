package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/exp/apidiff"
)

// The Go module of these tests has the documented package runtime/report, and the package model that it imports.
const (
	reportSource = `package report
import "example.com/m/old/model"
const Limit = model.Limit
type Options struct { Width int; private *model.Cache }
func List() map[string][]*model.Item { return nil }
`
	modelSource = `package model
const Limit = 1
type Item struct { Level Level }
func (Item) Owner() Owner { return Owner{} }
type Owner struct { Name string }
type Level int
const High Level = 2
type Cache struct { Size int }
func Helper() {}
`
)

// editedAPI returns the API after the replacements of text, which also apply to the files' paths.
func editedAPI(t *testing.T, replacements ...string) *apidiff.Module {
	t.Helper()
	edit := strings.NewReplacer(replacements...).Replace
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":                         {Data: []byte("module example.com/m\ngo 1.27\n")},
		edit("runtime/report/report.go"): {Data: []byte(edit(reportSource))},
		edit("old/model/model.go"):       {Data: []byte(edit(modelSource))},
		"wasm/abi/abi.go":                {Data: []byte("package abi")},
	})
	if err != nil {
		t.Fatal(err)
	}
	module, err := newLoader().load(dir)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

func TestOnlyIncompatibleChangesOfTheAPIAreReported(t *testing.T) {
	for name, c := range map[string]struct {
		replacements []string
		want         string
	}{
		"new field":                   {[]string{"Width int", "Width, Height int"}, ""},
		"undocumented function":       {[]string{"func Helper() {}", ""}, ""},
		"type of an unexported field": {[]string{"Size int", ""}, ""},
		"moved type":                  {[]string{"old/", "new/"}, ""},
		"removed field":               {[]string{"Width int;", ""}, "./runtime/report.Options.Width: removed"},
		"unexported slice":            {[]string{"*model.Cache", "[]int"}, "./runtime/report.Options: old is comparable, new is not"},
		"imported value":              {[]string{"Limit = 1", "Limit = 3"}, "./runtime/report.Limit: value changed from 1 to 3"},
		"field of an exposed type":    {[]string{"Name string", ""}, "./model.Owner.Name: removed"},
		"field of a moved type":       {[]string{"old/", "new/", "Name string", ""}, "./model.Owner.Name: removed"},
		"constant of an exposed type": {[]string{"const High Level = 2", ""}, "./model.High: removed"},
		"moved documented package": {[]string{"runtime/", "other/"},
			"package example.com/m/model: removed\npackage example.com/m/runtime/report: removed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			changes := incompatibleChanges(editedAPI(t), editedAPI(t, c.replacements...))
			if got := strings.Join(changes, "\n"); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
