package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares the requests that pass an authentication guard without credentials.

// skippingClients returns rules that allow only the clients that skip the guard.
func skippingClients(f *ir.Feature) []*ir.AddressRules {
	if len(f.SkipFrom) == 0 {
		return noClient
	}
	return []*ir.AddressRules{{Allow: f.SkipFrom}}
}

// newlySkipping returns the address of a client that skips now but not was, if one exists.
func newlySkipping(was, now *ir.Feature) clientAddress {
	if len(now.SkipFrom) == 0 {
		return clientAddress{}
	}
	return newlyAllowed(skippingClients(was), skippingClients(now))
}

// becomesOptional reports whether only now admits a request without any token.
func becomesOptional(was, now *ir.Feature) bool {
	return now.Traits().Anonymous && !was.Traits().Anonymous
}

// exemptsMore reports whether a request needs credentials for was, but not for now.
func exemptsMore(was, now *ir.Feature) bool {
	return becomesOptional(was, now) || newlySkipping(was, now).exists()
}

// admitsOnlySkipping reports whether the IP lists of now reject every client that had to pass the guard. The guard can then go:
// "only the office" is stricter than "a login, except from the office".
func (c *connection) admitsOnlySkipping(was *ir.Feature, now ir.Guards) bool {
	if len(was.SkipFrom) == 0 || c.clientAddressDiffers() {
		return false
	}
	return !newlyAllowed(skippingClients(was), withoutAwaitedLists(now).AddressRules()).exists()
}

// describeExemption makes w more exact if a successor checks the same credentials as was, but for fewer requests.
func (c *connection) describeExemption(w *Weakening, was *ir.Feature, successors []*ir.Feature) {
	i := slices.IndexFunc(successors, func(x *ir.Feature) bool { return c.acceptsFewerCredentials(x, was) })
	if i < 0 {
		return
	}
	w.client = newlySkipping(was, successors[i])
	switch {
	case becomesOptional(was, successors[i]):
		w.Detail = was.String() + " becomes optional"
	case w.client.exists():
		w.Detail = "client address " + w.client.String() + " no longer needs " + was.String()
	default:
		w.Detail = differentHop
		w.Origins = slices.Concat(w.Origins, c.base.chain.Origins, c.next.chain.Origins)
	}
}

// needsCredentialsOrAddress reports whether the feature authenticates all clients, apart from those with a listed address.
func needsCredentialsOrAddress(f *ir.Feature) bool {
	traits := f.Traits()
	return traits.Guard == ir.GuardAuthentication && !traits.Anonymous
}
