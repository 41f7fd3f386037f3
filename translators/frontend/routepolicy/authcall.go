package routepolicy

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file translates the fields of externalAuth that shape the call to the server, and the handling of its response.

// callFields returns the names of the fields that are set and that only an HTTP call has.
func callFields(c *v1alpha1.ExternalAuth) (names []string) {
	fields := map[string]bool{"exactUrl": c.ExactURL, "keepMethodAndHost": c.KeepMethodAndHost, "pathPrefix": c.PathPrefix != "", "require200": c.Require200}
	for name, isSet := range fields {
		if isSet {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (t *translation) authCall(path string, c *v1alpha1.ExternalAuth, out *ir.ExternalAuth) {
	out.PathPrefix, out.Require200 = c.PathPrefix, c.Require200
	out.KeepMethodAndHost = c.KeepMethodAndHost && c.ExactURL // Other calls keep both anyway.
	u, err := url.Parse(c.HTTP.URL)
	if err != nil {
		return // The server has this error.
	}
	losesSlash := !c.ExactURL && u.Path != "/" && strings.HasSuffix(u.EscapedPath(), "/")
	switch field := path + ".pathPrefix"; {
	case c.PathPrefix == "" && losesSlash:
		t.noEffect(path+".http.url", "the final slash is dropped before the request's path is appended",
			fmt.Sprintf("remove the slash; or, if the server needs it as Authelia does, move the path to pathPrefix: %q", u.EscapedPath()))
	case c.PathPrefix == "":
	case c.ExactURL:
		t.invalid(field, "exactUrl does not append the request's path to a prefix", "remove one of the two fields")
	case u.RequestURI() != "/":
		t.invalid(field, "http.url has a path or query too", "end the URL after the port")
	case c.PathPrefix[0] != '/' || needsEncoding(c.PathPrefix):
		t.invalid(field, fmt.Sprintf("%q is not a valid path", c.PathPrefix), "start with a slash, and "+helpEncode)
	}
}

const helpEncode = `percent-encode spaces, "#" and characters outside ASCII`

func needsEncoding(text string) bool {
	return strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' || c == '#' })
}

// statusOnError returns 0, which means 403, for an invalid status. The guard admits the same requests without it.
func (t *translation) statusOnError(path string, status *int64) uint32 {
	if status == nil {
		return 0
	}
	isStandardError := *status >= http.StatusBadRequest && http.StatusText(int(*status)) != ""
	unknownToEnvoy := []int64{http.StatusTeapot, http.StatusTooEarly, http.StatusUnavailableForLegalReasons}
	if isStandardError && !slices.Contains(unknownToEnvoy, *status) {
		return uint32(*status)
	}
	t.dispensable(func() {
		t.omitted(path, fmt.Sprintf("%d is not an error status that Envoy supports; 403 is used", *status), "use a status such as 500 or 503")
	})
	return 0
}

// signIn turns the call into a subrequest, because Envoy's ext_authz filter cannot redirect.
func (t *translation) signIn(path string, c *v1alpha1.ExternalAuth, out *ir.ExternalAuth) {
	startsWith := func(prefix string) bool { return strings.HasPrefix(c.SignInURL, prefix) }
	isURL := slices.ContainsFunc([]string{"https://", "http://", "$scheme://", "/"}, startsWith)
	switch {
	case c.HTTP == nil || !c.ExactURL:
		t.invalid(path, "the field requires http and exactUrl", "set exactUrl: true, and write the whole URL of the check in http.url")
	case c.MaxBodyBytes != nil || c.KeepMethodAndHost || c.Require200:
		t.invalid(path, "the field cannot be combined with maxBodyBytes, keepMethodAndHost or require200", "remove those fields, or let the server redirect")
	case !isURL || needsEncoding(c.SignInURL):
		t.invalid(path, fmt.Sprintf("%q is not a valid URL", c.SignInURL), "start with https:// or a slash, and "+helpEncode)
	}
	out.Subrequest, out.SignInURL = true, c.SignInURL
	out.ForwardAuth, out.ExactURL = false, false
	// A subrequest sets the other four X-Forwarded headers itself.
	out.RequestHeaders = append(out.RequestHeaders, "x-forwarded-proto")
	// It copies every listed header, and these would control Envoy's router.
	out.ResponseHeaders = slices.DeleteFunc(out.ResponseHeaders, func(name string) bool { return strings.HasPrefix(name, "x-envoy-") })
}
