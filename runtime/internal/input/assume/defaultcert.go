package assume

import (
	"slices"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// NeedsDefaultCertificate reports whether an Ingress of the classes relies on its controller's default certificate. The result is
// the same for all revisions, because that certificate opens HTTPS for every host. Beside a Host, it must be configured:
// the setting would also serve the Ingresses of Emissary's classes that have no Host.
func (r *Revision) NeedsDefaultCertificate(classes []string, isConfigured bool) (needs bool) {
	if len(classes) == 0 {
		return false
	}
	for _, revision := range r.all {
		for range revision.read.List(v3alpha1.KindHost) {
			if !isConfigured {
				return false
			}
		}
		for o := range revision.read.List(ingress.Kind) {
			if slices.Contains(classes, ingress.ClassOf(o)) && reliesOnDefaultCertificate(o) {
				needs = true
			}
		}
	}
	return needs
}

func reliesOnDefaultCertificate(o *snapshot.Object) bool {
	entries := ingress.Spec(o).TLS
	if len(entries) == 0 {
		return ingress.MayServeOnlyHTTPS(o)
	}
	return slices.ContainsFunc(entries, func(e networking.IngressTLS) bool { return e.SecretName == "" })
}

// AssumeSecret adds a placeholder for a Secret, unless the revision has it.
func (r *Revision) AssumeSecret(ref snapshot.Ref) error {
	if objects.Get(r.Snapshot, ref) != nil {
		return nil
	}
	doc, err := placeholder(ref, "")
	if err == nil {
		r.Snapshot = objects.Derive(r.Snapshot, appendAssumed(nil, doc), nil, slices.Clone(r.Findings()))
	}
	return err
}
