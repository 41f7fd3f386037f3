package jwks

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// CodeNotFetched is a warning for a failed fetch, and information for a source that is left to Envoy.
var CodeNotFetched = snapshot.Notice.Code("CH-RUN-020", "Chancery cannot fetch a JWKS",
	"The remote key set of a JWT or OIDC guard is unreachable or invalid. Chancery keeps trying, and serves the last keys that it or "+
		"another replica fetched. With such keys, this warning appears after two minutes. Without any, Envoy fetches them, and requests to "+
		"the guarded routes get 401 if that fails too. With the severity info, Envoy fetches the keys because Chancery cannot reproduce a "+
		"translator's cluster for the key server. Either the cluster has settings for HTTP/2, ALPN, cipher suites, curves, a revocation list "+
		"or certificate files, or the phase xds has changed more than its limits, health checks, load balancing or statistics. "+
		"The warning also covers an issuer's discovery document. Without an earlier document, the guard has the error CH-ATTACH-065. "+
		"A fetch fails after a timeout, an untrusted certificate, a redirect or another status than 200, a response above 1 "+
		"MiB, or keys above 128 KiB. Unusable keys among usable ones are ignored. Chancery retries after a second, and "+
		"doubles the pause up to about 30 seconds.",
	"Check the URL, the server's certificate, and that Chancery can connect to the server.")

// diagnostics reports the sources of the result that have no current keys.
func (c *Cache) diagnostics(r *translators.Result) (found []snapshot.Diagnostic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range r.Intermediate.KeySources {
		report := func(severity snapshot.Severity, message, help string) {
			for _, ref := range s.Origins {
				o := r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
				if o == nil && r.Admitted != nil { // a Wasm module generated the policy
					o = r.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
				}
				if o != nil {
					found = append(found, o.About(severity, CodeNotFetched, s.At, message, help))
				}
			}
		}
		address := withoutQuery(s.URL)
		subject := "JWKS"
		if s.Issuer != "" {
			subject = "discovery document"
		}
		_, err := newRequest(r.Program, s)
		switch set := c.sets[setID(s)]; {
		case err != nil && s.Issuer != "":
			report(snapshot.Warning, fmt.Sprintf("cannot fetch the %s at %s, because %v", subject, address, err), "write the URLs in the policy")
		case err != nil:
			report(snapshot.Info, fmt.Sprintf("Envoy fetches the JWKS at %s itself, because %v", address, err), "")
		case set.needsWarning():
			message := fmt.Sprintf("cannot fetch the %s at %s: %v; %s", subject, address, set.failure, set.effectOfFailure())
			report(snapshot.Warning, message+set.request.proxy.hint(), CodeNotFetched.Cure)
		}
	}
	return snapshot.SortDiagnostics(found)
}

// withoutQuery removes the part of a URL that can hold a credential.
func withoutQuery(url string) string {
	address, _, _ := strings.Cut(url, "?")
	return address
}

// needsWarning ignores a short series of failures while there are keys, because the status would flap.
func (s *keySet) needsWarning() bool {
	if s.failure == nil {
		return false
	}
	return s.Keys == nil || time.Since(s.failingSince) >= failureGrace
}

func (s *keySet) effectOfFailure() string {
	if s.request.issuer != "" && s.Keys == nil {
		return "there is no earlier document"
	}
	if s.request.issuer != "" {
		return "the document in use was fetched at " + s.Fetched.UTC().Format(time.RFC3339)
	}
	if s.Keys == nil {
		return "there are no earlier keys, so tokens get 401 unless Envoy can fetch it"
	}
	if s.borrowed {
		return "the keys in use come from another replica, which first fetched them at " + s.Fetched.UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("the keys in use are %s old (fetched at %s)", roughAge(time.Since(s.Fetched)), s.Fetched.UTC().Format(time.RFC3339))
}

// roughAge changes seldom, because each new message is logged and written to a status.
func roughAge(age time.Duration) string {
	for _, step := range []time.Duration{24 * time.Hour, time.Hour, 10 * time.Minute} {
		if age >= step {
			return "over " + duration.ShortHumanDuration(age.Truncate(step))
		}
	}
	return "under 10m"
}
