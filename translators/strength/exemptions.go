package strength

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares the requests that pass an authentication guard without credentials.

// newlySkipping returns the address of a client that skips now but not was, if one exists.
func newlySkipping(was, now *ir.Feature) Client {
	if len(now.SkipFrom) == 0 {
		return Client{}
	}
	return newlyAllowed(only(was.SkipFrom), only(now.SkipFrom))
}

// becomesOptional reports whether only now admits a request without any token.
func becomesOptional(was, now *ir.Feature) bool {
	return now.Traits().Anonymous && !was.Traits().Anonymous
}

// exemptsMore reports whether a request needs credentials for was, but not for now.
func exemptsMore(was, now *ir.Feature) bool {
	return becomesOptional(was, now) || newlySkipping(was, now).Exists()
}

// admitsOnlySkipping reports whether the IP lists of now reject every client that had to pass the guard. The guard can then go:
// "only the office" is stricter than "a login, except from the office".
func (c *Comparison) admitsOnlySkipping(was *ir.Feature, now ir.Guards) bool {
	if len(was.SkipFrom) == 0 || c.ClientAddressDiffers() {
		return false
	}
	return !newlyAllowed(only(was.SkipFrom), withoutAwaitedLists(now).AddressRules()).Exists()
}

// describeExemption makes w more exact if a successor checks the same credentials as was, but for fewer requests.
func (c *Comparison) describeExemption(w *Weakening, was *ir.Feature, successors []*ir.Feature) {
	i := slices.IndexFunc(successors, func(x *ir.Feature) bool { return c.acceptsFewerCredentials(x, was) })
	if i < 0 {
		return
	}
	w.Client = newlySkipping(was, successors[i])
	switch {
	case becomesOptional(was, successors[i]):
		w.Detail = was.String() + " becomes optional"
	case w.Client.Exists():
		w.Detail = "client address " + w.Client.String() + " no longer needs " + was.String()
	default:
		w.Detail = differentHop
		w.Origins = slices.Concat(w.Origins, c.Base.Chain.Origins, c.Next.Chain.Origins)
	}
}
