package main

import "testing"

// A redirect keeps the request's host or has a fixed one. It cannot build a host from variables.
func TestRewriteAcceptsHostVariableOnlyAsWholeHost(t *testing.T) {
	for target, isValid := range map[string]bool{
		"https://$host":             true,
		"https://$host/new":         true,
		"https://$host:8443/new":    true,
		"https://$host$1":           true,
		"https://$host$request_uri": true,
		"https://$hostname/new":     false,
		"https://$host.cdn.test$1":  false,
		"https://$host-old/new":     false,
		"https://www.$host/new":     false,
	} {
		t.Run(target, func(t *testing.T) {
			to, err := parseRewrite("^/old(.*)", target)
			switch {
			case isValid && (err != nil || to.Host != ""):
				t.Errorf("got the host %q and the error %v, want the request's host", to.Host, err)
			case !isValid && err == nil:
				t.Errorf("got a redirect to the host %q, want an error", to.Host)
			}
		})
	}
}
