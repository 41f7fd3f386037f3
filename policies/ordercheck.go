package policies

import (
	"fmt"
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/snapshot"
)

// checkOrderIndependence evaluates a merge policy on synthetic claims in every order, and marks it broken if the results
// differ.
func (ps *policyState) checkOrderIndependence(p *engine.Policy) {
	if p.Broken != nil {
		return
	}
	for _, kind := range claimKinds {
		objectKind := kind
		if kind == kindDefaults {
			objectKind = "Module"
		}
		if !p.Spec.Match.TakesKind(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: objectKind}) {
			continue
		}
		claims := syntheticClaims(objectKind)
		key := claimkey.Key{Kind: kind, Target: "rehearsal"}
		first := ""
		for i, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
			permuted := []*objectState{claims[order[0]], claims[order[1]], claims[order[2]]}
			answer, _, failure := ps.evaluateInOrder(p, key, claims, permuted)
			result := ""
			switch {
			case failure != nil && failure.Code != engine.CodeFailed: // synthetic claims can make a correct policy fail with CodeFailed
				result = failure.Code.ID
			case failure == nil && answer != nil:
				result = withSortedRejections(answer.Value)
			}
			if i == 0 {
				first = result
			}
			if result != first {
				message := fmt.Sprintf("merge policy %s returns different results for the same %s claims in different orders", p.ID, kind)
				d := p.About(engine.CodeOrder, "", message, "decide by age, tenant or fields, not by the position in the list")
				if ps.enforcement(p) != api.EnforceDeny {
					d.Severity = snapshot.Warning
				}
				p.Broken = &d
				ps.diags = append(ps.diags, d)
				return
			}
		}
	}
}

// syntheticClaims returns three competing objects of a kind.
func syntheticClaims(kind string) (claims []*objectState) {
	for i, tenant := range []string{"", "one", "two"} {
		text := fmt.Sprintf(`{"apiVersion":"getambassador.io/v3alpha1","kind":%q,"metadata":{"name":"n%d","namespace":"ns%d","labels":{"owner":"o%d"}},`+
			`"spec":{"hostname":"a.example.com","prefix":"/a/","service":"s%d","port":%d,"protocol":"HTTP","securityModel":"XFP",`+
			`"timeout_ms":%d,"weight":%d,"auth_service":"s%d"}}`, kind, i, i, i, i, 8080, 1000*(3-i), 10*i, i)
		o := &snapshot.Object{
			Ref:     snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: kind, Namespace: fmt.Sprintf("ns%d", i), Name: fmt.Sprintf("n%d", i)},
			Raw:     []byte(text),
			Created: time.Unix(int64(1_700_000_000+i), 0),
		}
		claims = append(claims, &objectState{object: o, candidate: o, selection: &policySelection{owner: tenant}})
	}
	return claims
}
