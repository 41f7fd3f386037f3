package envoy

import (
	"bytes"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSaltedHashesGoOnlyToTheVerifier(t *testing.T) {
	const salted = "$apr1$examples$9SzhCmJLMmQprp/Ix72Lc0"
	ref := ir.SecretRef{Name: "file", Key: "k"}
	for file, want := range map[string]string{
		"ann:{SHA}" + passwordHash:                     "",
		"bob:" + salted + " # comment":                 "bob:" + salted + "\n",
		"ann:{SHA}" + passwordHash + "\nbob:" + salted: "bob:" + salted + "\nann:{SHA}" + passwordHash + "\n",
	} {
		prog := featureProgram(featureRoute(t, "login", `{"basicAuth": {"users": {"name": "file", "key": "k"}}}`))
		prog.Secrets = append(prog.Secrets, &ir.Secret{Name: ref.ID(), Data: map[string][]byte{"k": []byte(file)}})
		set := new(guards.Credentials).Inline(emit(t, prog).Resources)
		if got := PasswordFiles(set)[ref.ID()]; got != want {
			t.Errorf("%q: the verifier gets %q, want %q", file, got, want)
		}
		for _, list := range guards.WithoutPasswordFiles(set) {
			for _, r := range list {
				if bytes.Contains(r.Value, []byte(salted)) || bytes.Contains(r.Value, []byte(guards.PasswordFilePrefix)) {
					t.Errorf("%q: %s has the hash or subscribes to its file", file, r.Name)
				}
			}
		}
	}
}

func TestNoRouteReachesTheVerifier(t *testing.T) {
	direct := featureRoute(t, "direct", "")
	direct.Forward = forward(checks.VerifierCluster)
	prog := featureProgram(direct, featureRoute(t, "guard", `{"externalAuth": {"service": {"cluster": "`+checks.VerifierCluster+`", "grpc": true}}}`))
	namesake := *prog.Clusters[0]
	namesake.Name = checks.VerifierCluster
	prog.Clusters = append(prog.Clusters, &namesake)
	out := NewEmitter(Options{}).Emit(prog)
	reserved := slices.ContainsFunc(out.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == checks.CodeReserved })
	if closed := closedRoutes(t, out.Resources[ir.TypeRouteConfig][0]); !reserved || closed != "direct guard" {
		t.Errorf("closed routes: %q; diagnostics: %v", closed, out.Diagnostics)
	}
}
