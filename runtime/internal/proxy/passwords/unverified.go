package passwords

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeNoVerifier = snapshot.Notice.Code("CH-RUN-040", "Envoy has no password verifier",
	"Envoy checks only {SHA} hashes itself. Without a Chancery process next to it, users with other hashes get 503, "+
		"or 401 if the file also has {SHA} users. That applies to the output of chancery compile, and to an older chancery proxy.",
	"Run Envoy with chancery serve or chancery proxy of this version, or create the hashes with htpasswd -s.")

// Unverified returns a warning for each guard of a result that needs a verifier. subject names the Envoy that has none.
func Unverified(r *translators.Result, subject string) (found []snapshot.Diagnostic) {
	files := envoy.PasswordFiles(r.Resources)
	if len(files) == 0 {
		return nil
	}
	seen := map[*ir.Feature]bool{}
	report := func(f *ir.Feature, route *ir.Route) {
		origins := f.Origins
		if len(origins) == 0 {
			origins = route.Origins
		}
		users := f.BasicAuth.Users
		message := fmt.Sprintf("%s has no password verifier, so it rejects the users of Secret %s/%s that have apr1, bcrypt or other salted hashes",
			subject, users.Namespace, users.Name)
		for _, ref := range origins {
			if o := r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
				found = append(found, o.About(snapshot.Warning, codeNoVerifier, f.At, message, codeNoVerifier.Cure))
			}
		}
	}
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				for _, f := range route.Features {
					if f != nil && f.BasicAuth != nil && !seen[f] && files[f.BasicAuth.Users.ID()] != "" {
						seen[f] = true
						report(f, route)
					}
				}
			}
		}
	}
	return snapshot.SortDiagnostics(found)
}
