package server

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// manifestSequence delivers one snapshot for each text.
type manifestSequence struct {
	gateway.Source
	texts []string
}

func (m manifestSequence) Run(_ context.Context, deliver func(*snapshot.Snapshot)) error {
	for _, text := range m.texts {
		s, err := files.Load([]string{"-"}, strings.NewReader("apiVersion: chancery.dev/v1alpha1\n"+text))
		if err != nil {
			return err
		}
		deliver(s)
	}
	return nil
}

func TestNamelessPolicyObjectHoldsOnlyTheStart(t *testing.T) {
	for text, want := range map[string]int{
		"kind: Tenant\nmetadata: {nme: a}\n":         2,
		"kind: Tenant\n\"\n":                         2,
		"kind: Policy\n\"\n":                         2,
		"kind: Policy\nmetadata: {namespace: edge\n": 2,
		"kind: Policy\nmetadata: {namespace: red\n":  3,
		"kind: PolicyException\n\"\n":                3,
	} {
		source, delivered := manifestSequence{texts: []string{text, "kind: Tenant\nmetadata: {name: a}\n", text}}, 0
		err := startHold{source, policyHold{[]string{"edge"}, slog.New(slog.DiscardHandler)}}.Run(t.Context(), func(*snapshot.Snapshot) { delivered++ })
		if err != nil || delivered != want {
			t.Errorf("%q: %d snapshots, want %d; error %v", text, delivered, want, err)
		}
	}
}
