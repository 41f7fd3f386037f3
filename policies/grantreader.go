package policies

import (
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// GrantReader derives the same grants as an Admitter without loading policies, for sources that run before admission.
// It is not safe for concurrent use.
type GrantReader struct {
	admitter *Admitter
	state    *policyState
	// The inputs from which state was built.
	supply  *Supply
	objects []*snapshot.Object
	diags   []snapshot.Diagnostic
}

// NewGrantReader returns a reader that uses the Supply, Namespaces and Tenancy of the options.
func NewGrantReader(o Options) *GrantReader {
	return &GrantReader{admitter: New(o), state: &policyState{}}
}

// Read returns the grants for the snapshot, or nil without Tenants. The pointer changes only when the grants do.
func (r *GrantReader) Read(s *snapshot.Snapshot) *tenancy.Grants {
	var supply *Supply
	if current := r.admitter.options.Supply; current != nil {
		supply = current()
	}
	objects := slices.AppendSeq(slices.Collect(s.List(api.KindTenant)), s.List(snapshot.KindNamespace))
	unchanged := supply == r.supply && slices.Equal(objects, r.objects) && slices.Equal(s.Findings(), r.diags)
	if unchanged {
		return r.state.grants
	}

	var supplied []*snapshot.Object
	if supply != nil {
		supplied = supply.Objects
	}
	l := r.admitter.newObjectLoader(&policyState{}, supplied, r.state)
	l.loadTenants(append(api.Read(snapshotWith(supplied)).Tenants, api.Read(s).Tenants...), s)
	l.loadGrants(r.state)
	r.state = l.into
	r.supply, r.objects, r.diags = supply, objects, s.Findings()
	return r.state.grants
}
