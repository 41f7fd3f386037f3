package status

import (
	"cmp"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

const previousNotice = "the previous version is served"

// previousServed returns the objects whose previous version is served, except those whose error already reports that.
func previousServed(diagnostics []snapshot.Diagnostic) map[snapshot.Ref]bool {
	refs := map[snapshot.Ref]bool{}
	for i := range diagnostics {
		if d := &diagnostics[i]; d.Code == evaluate.CodePreviousServed || d.Code.Class == snapshot.Retained {
			refs[d.Object] = true
		}
	}
	return refs
}

// fallbackErrors returns a message with the errors of each object whose previous version is served.
func fallbackErrors(diagnostics []snapshot.Diagnostic) map[snapshot.Ref]string {
	served, messages := previousServed(diagnostics), map[snapshot.Ref]string{}
	for i := range diagnostics {
		if d := &diagnostics[i]; d.Severity == snapshot.Error && (served[d.Object] || d.Code == evaluate.CodeEnvoyRejected) {
			messages[d.Object] = join(cmp.Or(messages[d.Object], previousNotice), serving.Sentence(d))
		}
	}
	return messages
}

// addPolicyErrors adds the errors of the routes that are closed for a RoutePolicy.
func addPolicyErrors(messages map[snapshot.Ref]string, diagnostics []snapshot.Diagnostic) {
	served := previousServed(diagnostics) // fallbackErrors has all their errors
	for i := range diagnostics {
		if d := &diagnostics[i]; d.Severity == snapshot.Error && problem.InFamily(d.Code, "ATTACH") && !served[d.Object] {
			messages[d.Object] = join(messages[d.Object], serving.Sentence(d))
		}
	}
}

// previousSecrets returns a warning for each object that serves the previous version of a certificate, because a Secret has no status.
func previousSecrets(o Observation) map[snapshot.Ref]string {
	var ofSecrets []snapshot.Diagnostic
	for i := range o.Findings {
		if o.Findings[i].Object.Kind == snapshot.KindSecret.Kind {
			ofSecrets = append(ofSecrets, o.Findings[i])
		}
	}
	messages := fallbackErrors(ofSecrets)
	if len(messages) == 0 || o.Program == nil {
		return nil
	}
	warnings := map[snapshot.Ref]string{}
	warned := map[[2]snapshot.Ref]bool{} // One Secret can hold both the certificate and the CA of a user.
	for _, s := range o.Program.Secrets {
		for _, secret := range s.Sources {
			for _, user := range s.Origins {
				if use := [2]snapshot.Ref{user, secret}; messages[secret] != "" && !warned[use] {
					warned[use] = true
					warnings[user] = join(warnings[user], secret.String()+": "+messages[secret])
				}
			}
		}
	}
	return warnings
}
