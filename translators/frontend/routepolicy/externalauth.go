package routepolicy

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxAuthBody bounds the memory that one request can take in the shared Envoy.
const maxAuthBody = 1 << 20

func (t *translation) externalAuth(path string, c *v1alpha1.ExternalAuth) *ir.ExternalAuth {
	t.ExactlyOne(path, "http and grpc", c.HTTP != nil, c.GRPC != nil)
	out := &ir.ExternalAuth{
		RequestHeaders:  slices.Concat(policyfield.Each(t.Checker, path+".requestHeaders", c.RequestHeaders, t.requestHeader)...),
		ResponseHeaders: slices.Concat(policyfield.Each(t.Checker, path+".responseHeaders", c.ResponseHeaders, t.authHeader)...),
		FailOpen:        c.FailOpen,
		StatusOnError:   t.statusOnError(path+".statusOnError", c.StatusOnError),
	}
	if c.HTTP != nil {
		out.Service, out.ForwardAuth, out.ExactURL = t.server(path+".http", c.HTTP, forwardAuth), true, c.ExactURL
		t.authCall(path, c, out)
		if c.RequestHeaders == nil {
			out.RequestHeaders = []string{"cookie"}
		}
		if len(c.ContextExtensions) > 0 {
			// The server could allow more without its context, so the field is not just ignored.
			t.invalid(path+".contextExtensions", "only a gRPC server receives context extensions", "pass the values in the query of the URL")
		}
	} else if c.GRPC != nil {
		out.Service = t.server(path+".grpc", c.GRPC, grpc)
		out.Context = c.ContextExtensions
		for _, field := range callFields(c) {
			t.noEffect(path+"."+field, "the field applies only to http", "remove the field")
		}
	}
	// The client's value of a response header is removed, which would break the request in the case of these.
	isFraming := func(name string) bool { return slices.Contains(ir.FramingHeaders(), name) }
	out.ResponseHeaders = slices.DeleteFunc(out.ResponseHeaders, isFraming)
	for i, name := range c.ResponseHeaders {
		if name = strings.ToLower(name); isFraming(name) || strings.HasPrefix(name, "x-envoy-") {
			t.noEffect(index(path+".responseHeaders", i), "an auth server cannot set "+name, "remove the entry")
		}
	}
	if n := t.Number(path+".maxBodyBytes", c.MaxBodyBytes, 1, maxAuthBody); n != nil {
		out.Body = &ir.ExtAuthzBody{MaxBytes: *n}
	}
	if c.SignInURL != "" {
		t.signIn(path+".signInUrl", c, out)
	}
	return out
}

// requestHeader reports a pattern without closing the route: the server still decides, with fewer headers.
func (t *translation) requestHeader(path, name string) []string {
	if err := allowlist.CheckLiteralHeader(name); err != nil {
		t.dispensable(func() { t.omitted(path, err.Error()+"; the entry is ignored", "name each header") })
		return []string{"authorization"} // It is always sent. With an empty list, a gRPC server would get every header.
	}
	return t.authHeader(path, name)
}

// authHeader replaces an invalid name with those that it could mean. If there are none, the guard is invalid.
func (t *translation) authHeader(path, name string) []string {
	intended := allowlist.IntendedHeaders(name)
	if len(intended) == 0 || httptext.CheckHeaderName(name) == nil {
		return []string{t.Header(path, name)}
	}
	t.dispensable(func() { t.Header(path, name) })
	t.out.Diagnostics[len(t.out.Diagnostics)-1].EntryOnly = true
	return intended
}
