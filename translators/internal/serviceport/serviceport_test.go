package serviceport

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestExternalServerName(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{"a.test": "a.test", "a.test.": "a.test", "192.0.2.1": ""} {
		t.Run(target, func(t *testing.T) {
			t.Parallel()
			if got := ExternalServerName(&snapshot.Object{Spec: &snapshot.Service{Type: "ExternalName", ExternalName: target}}); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestServiceWithoutASpecHasNoPortsOrTarget(t *testing.T) {
	t.Parallel()
	service := &snapshot.Object{}
	if got := ExternalName(service); got != "" {
		t.Errorf("got the external name %q", got)
	}
	if Has(service, "http") {
		t.Error("got the port http")
	}
	slice := &snapshot.Object{Ref: snapshot.Ref{Group: snapshot.KindEndpointSlice.Group, Kind: snapshot.KindEndpointSlice.Kind, Name: "a"}}
	view := snapshot.NewView(snapshot.Empty().Derive([]*snapshot.Object{slice}, nil, nil))
	if message, _ := IgnoredEndpoints(view, service); message != "" {
		t.Errorf("got %q, want no message", message)
	}
}
