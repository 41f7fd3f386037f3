package routepolicy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// readSecretHeaders adds the Secrets of requestHeaders.fromSecret to the fragments. An unusable Secret does not close the policy,
// whose other routes may be in other namespaces. The attach stage closes the routes that need it.
func (t *translation) readSecretHeaders(spec *v1alpha1.RoutePolicySpec) {
	if t.policy.Settings.RequestHeaders == nil {
		return
	}
	for i, h := range spec.RequestHeaders.FromSecret {
		path, name := index("spec.requestHeaders.fromSecret", i), strings.ToLower(h.Name)
		t.secret(path+".secretRef", h.SecretRef, v1alpha1.KeyHeaderValue)
		if revealsHeader(&t.emissary.Frame(t.object, t.view).Chain, name) {
			t.report(snapshot.Warning, traffic.CodeIneffective, path+".name",
				"the access log, a trace or an error page of the installation reveals the value of "+name, "use another header, or remove it from that format")
		}
	}
}

// checkHeaderSecret rejects a value that Envoy cannot send. The error contains no part of it.
func checkHeaderSecret(ref ir.SecretRef, s *ir.Secret) error {
	value := string(bytes.TrimSpace(s.Data[ref.Key]))
	if value == "" || len(value) > traffic.MaxHeaderBytes || httptext.CheckHeaderText(value) != nil {
		return fmt.Errorf("the key %q of the Secret %s/%s must be one line of up to %d bytes", ref.Key, ref.Namespace, ref.Name, traffic.MaxHeaderBytes)
	}
	return nil
}

// revealsHeader reports whether the logs, traces or error pages of a chain have a request header. They see it as the backend does.
func revealsHeader(chain *ir.HTTPChain, name string) bool {
	isName := func(other string) bool { return strings.EqualFold(other, name) }
	isLogged := slices.ContainsFunc(chain.AccessLogs, func(log ir.AccessLog) bool { return slices.ContainsFunc(log.RequestHeaders, isName) })
	isTag := func(tag ir.TracingTag) bool { return tag.Kind == "request_header" && isName(tag.Source) }
	isTraced := chain.Tracing != nil && slices.ContainsFunc(chain.Tracing.Tags, isTag)
	return isLogged || isTraced || traffic.PrintsHeader(chain, name)
}
