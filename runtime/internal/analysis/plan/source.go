package plan

import "github.com/chancery-gateway/chancery/snapshot"

// origin has the facts from which a setting's Source is computed on demand.
type origin struct{ object snapshot.Ref }

func (o origin) resolve() Source { return Source{Object: o.object} }
