package access

import (
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// The weakenings that only Comparer.PolicyChanges reports.
const (
	// MissingChange means that the route lacks the baseline's rewrite, or one of its changes of request headers.
	MissingChange strength.Guard = "missingChange"
	// RemovedChange means that the route has a rewrite, or writes a request header, and the baseline does not.
	RemovedChange strength.Guard = "removedChange"
)

// policyChanges compares the requests that two versions of a route with RoutePolicies send to the backend. A rewrite can confine
// clients to one directory, and a header change can overwrite a header that the backend trusts.
func policyChanges(was, now *ir.Route) []strength.Weakening {
	if len(was.Policies)+len(now.Policies) == 0 {
		return nil
	}
	found := func(guard strength.Guard, detail string) []strength.Weakening {
		return []strength.Weakening{{Guard: guard, Detail: detail, Origins: slices.Concat(was.Policies, now.Policies)}}
	}
	rewriteDiffers := !reflect.DeepEqual(was.Forward.RegexRewrite, now.Forward.RegexRewrite)
	wanted, served := was.RequestHeaders, now.RequestHeaders
	lacksRewrite := rewriteDiffers && was.Forward.RegexRewrite != nil
	lacksHeaderChange := !listutil.Subset(wanted.Add, served.Add) || !listutil.Subset(wanted.Remove, served.Remove)
	writesFurtherHeader := !listutil.Subset(served.Add, wanted.Add)
	switch {
	case lacksRewrite:
		// GET /secrets should reach the backend as /public/secrets.
		return found(MissingChange, "the new rewrite does not apply")
	case lacksHeaderChange:
		// A client's "X-Role: admin" should be overwritten or removed.
		return found(MissingChange, "a new change of request headers does not apply")
	case rewriteDiffers || writesFurtherHeader:
		// Envoy should no longer add "X-Role: admin". Removing a further header is harmless.
		return found(RemovedChange, "a removed rewrite or request header still applies")
	}
	return nil
}

// secretHeaderWeakening reports the headers from Secrets that only now sends. Every admitted client then acts with that credential.
func secretHeaderWeakening(was, now *ir.Route) *strength.Weakening {
	var added []string
	for _, h := range now.RequestHeaders.Add {
		if h.FromSecret() && !slices.Contains(was.RequestHeaders.Add, h) {
			added = append(added, h.Name+" from Secret "+h.SecretRef.Namespace+"/"+h.SecretRef.Name)
		}
	}
	if len(added) == 0 {
		return nil
	}
	return &strength.Weakening{Guard: strength.RequestHeaders, Replaced: true, Origins: slices.Concat(now.Policies, now.Origins),
		Detail: "the requests of all allowed clients get the header " + strings.Join(added, ", ")}
}
