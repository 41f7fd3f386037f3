package status

import (
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// The reasons of the Events for an object that is valid, but whose requests fail or are at risk.
const (
	reasonKeysNotFetched     = "KeysNotFetched"
	reasonCertificateExpired = "CertificateExpired"
)

func addExpiredCertificates(outcomes map[snapshot.Ref]Outcome, diagnostics []snapshot.Diagnostic) {
	for i := range diagnostics {
		d := &diagnostics[i]
		if !problem.IsExpiredCertificate(d.Code) {
			continue
		}
		if outcome, ok := outcomes[d.Object]; ok && !outcome.Foreign {
			outcome.expiredCertificates = join(outcome.expiredCertificates, serving.Sentence(d))
			outcomes[d.Object] = outcome
		}
	}
}

// newWarnings returns the Events for the problems that do not change whether an object is accepted, and that are new since stored.
func newWarnings(stored, want Outcome) (notices []notice) {
	if want.missingParents != "" && want.missingParents != stored.missingParents {
		notices = append(notices, notice{serving.NotAttached, want.missingParents})
	}
	if want.policyWarnings != "" && want.policyWarnings != stored.policyWarnings {
		notices = append(notices, notice{reasonPolicyWarning, want.policyWarnings})
	}
	// The message changes with the age of the keys, which is not a new failure.
	if want.staleKeys != "" && stored.staleKeys == "" {
		notices = append(notices, notice{reasonKeysNotFetched, want.staleKeys})
	}
	// The renewal of one of two certificates is not a new failure either.
	if !strings.Contains(stored.expiredCertificates, want.expiredCertificates) {
		notices = append(notices, notice{reasonCertificateExpired, want.expiredCertificates})
	}
	return notices
}
