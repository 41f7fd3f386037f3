package ir

import "strings"

// RedirectTarget describes a redirect action, or a fixed response with a Location header. A link leads to a fixed page of a named
// host. Its address can be confidential, whereas any other redirect leads to a route of the same host or follows from the request.
func (r *Route) RedirectTarget() (toHTTPS, isLink bool) {
	if to := r.Redirect; to != nil {
		return to.HTTPS || to.Scheme == "https", to.Host != "" && to.Path != "" && to.Path != "/"
	}
	if r.Direct == nil || r.Direct.Status/100 != 3 {
		return false, false
	}
	for _, h := range r.ResponseHeaders.Add {
		if rest, ok := strings.CutPrefix(h.Value, "https://"); ok && strings.EqualFold(h.Name, "location") {
			rest = strings.TrimSuffix(strings.TrimSuffix(rest, "%REQ(:path)%"), "/")
			hasPathOrQuery := !strings.HasPrefix(rest, "%") && strings.ContainsAny(rest, "/?")
			return true, hasPathOrQuery || r.Direct.Body != ""
		}
	}
	return false, false
}
