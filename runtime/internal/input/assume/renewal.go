package assume

import (
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeNotRenewed = snapshot.Notice.Code("CH-RUN-024", "An edit would end the renewal of a certificate",
	"The change removes the last object that supplies a Secret in use, such as an Ingress with cert-manager's annotation. "+
		"cert-manager reads kubernetes.io/tls-acme only on an Ingress, and skips a listener that has no hostname or is listed in "+
		"cert-manager.io/ignore-tls-listeners. A ListenerSet without an issuer has that of its Gateway. "+
		"The Secret usually stays, and is served until it expires. Only `chancery review` reports this.",
	"Add a Certificate, or give the ListenerSet or Gateway the annotation cert-manager.io/cluster-issuer, and its listener a hostname and "+
		"no entry in cert-manager.io/ignore-tls-listeners. If another repository has a supplier, pass it with --with.")

// EndedRenewals returns a warning for each certificate of the program whose Secret had a supplier in the previous revision, and
// has none in r.
func (r *Revision) EndedRenewals(previous *Revision, served *ir.Program) (found []snapshot.Diagnostic) {
	orphans, stillSupplied := suppliedIn(previous.read), suppliedIn(r.read)
	for _, d := range r.read.Findings() {
		if d.Code == files.PendingSecret { // An encrypted file has taken over.
			stillSupplied[d.Object] = true
		}
	}
	isServed := map[snapshot.Ref]bool{}
	for _, secret := range served.Secrets {
		for _, ref := range secret.Sources {
			isServed[ref] = isServed[ref] || len(secret.Certificate) > 0
		}
	}
	for ref := range orphans {
		isNewlyWritten := objects.Get(r.read, ref) != nil && objects.Get(previous.read, ref) == nil
		if stillSupplied[ref] || isNewlyWritten || !isServed[ref] {
			delete(orphans, ref)
		}
	}
	if len(orphans) == 0 {
		return nil
	}
	for _, kind := range secretUsers {
		for o := range r.read.List(kind) {
			for _, use := range references.Of(o) {
				if orphans[use.To] {
					delete(orphans, use.To)
					message := "nothing renews the certificate in " + use.To.String() + " any more, because the change removes its last supplier"
					found = append(found, o.About(snapshot.Warning, codeNotRenewed, use.Path, message, codeNotRenewed.Cure))
				}
			}
		}
	}
	return snapshot.SortDiagnostics(found)
}

// suppliedIn returns the Secrets that a controller writes for an object of the snapshot.
func suppliedIn(s *snapshot.Snapshot) map[snapshot.Ref]bool {
	used, _ := usedReferences(s)
	supplied := issuedSecrets(s)
	for _, d := range suppliedSecrets(s, used) {
		supplied[d.Object] = true
	}
	return supplied
}
