package confine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// referrer checks the references of one object outside the platform namespaces.
type referrer struct {
	grants *tenancy.Grants
	view   *snapshot.View
	from   snapshot.Ref
	// tenant is nil for a namespace without a Tenant, which may use everything that is not a tenant's.
	tenant *tenancy.Tenant
}

func listed(list []string, namespace, name string) bool {
	return slices.Contains(list, namespace+"/"+name) || slices.Contains(list, namespace+"/*")
}

// allows reports whether the target is the tenant's own, is in the list, or has a ReferenceGrant.
func (r referrer) allows(to snapshot.Ref, list []string) bool {
	if readOwner(r.grants, r.view, to.Namespace).Tenant == r.tenant || listed(list, to.Namespace, to.Name) {
		return true
	}
	return gatewayapi.MayRefer(r.view, &snapshot.Object{Ref: r.from}, to)
}

func (r referrer) forbid(to snapshot.Ref, field string) *violation {
	grant := strings.TrimPrefix(to.Namespace+"/"+to.Name, "/")
	return &violation{code: codeReference, message: fmt.Sprintf("%s %s is not granted to %s", to.Kind, grant, r.tenant),
		help: fmt.Sprintf("add %q to %s of the Tenant", grant, field)}
}

// checkUnassigned returns the violation of a namespace without a Tenant that refers to a tenant's object, or nil.
func (r referrer) checkUnassigned(to snapshot.Ref) *violation {
	if to.Name == "" || readOwner(r.grants, r.view, to.Namespace).Tenant == nil || r.allows(to, nil) {
		return nil
	}
	return &violation{code: codeReference,
		message: fmt.Sprintf("%s %s/%s belongs to a tenant, and namespace %s has no Tenant", to.Kind, to.Namespace, to.Name, r.from.Namespace),
		help:    fmt.Sprintf("create a ReferenceGrant in namespace %s from kind %s of namespace %s", to.Namespace, r.from.Kind, r.from.Namespace)}
}

func (r referrer) checkSecret(s *ir.Secret) *violation {
	if r.tenant == nil {
		var first *violation
		for _, to := range s.Origins {
			if to.GroupKind() == snapshot.KindSecret {
				first = cmp.Or(first, r.checkUnassigned(to))
			}
		}
		return first
	}
	if s.KeyFile != "" {
		if namespace, name := irname.ParseFileSecret(s.Name); !listed(r.tenant.Secrets, namespace, name) {
			return r.forbid(snapshot.Ref{Kind: "the key file of", Namespace: namespace, Name: name}, "spec.secrets")
		}
	}
	for _, to := range s.Origins {
		if to.GroupKind() == snapshot.KindSecret && !r.allows(to, r.tenant.Secrets) {
			return r.forbid(to, "spec.secrets")
		}
	}
	return nil
}
