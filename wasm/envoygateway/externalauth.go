package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// serverTimeout is Envoy Gateway's default for the servers of guards.
const serverTimeout = "10s"

// defaultAuthBodyBytes is Envoy Gateway's default for bodyToExtAuth.maxRequestBytes.
const defaultAuthBodyBytes = 32768

func (t *translation) externalAuth(f *sdk.Field) object {
	requestHeaders := t.headerNames(f.At("headersToExtAuth"))
	http, grpc := f.At("http"), f.At("grpc")
	if http.IsSet() == grpc.IsSet() {
		t.unsupported(f, "exactly one of http and grpc must be set", "name one auth server")
		return nil
	}
	if http.IsSet() && len(requestHeaders) == 0 {
		// The server gets this header anyway. Without a list, Chancery would also send Cookie.
		requestHeaders = []string{"authorization"}
	}
	server := object{"timeout": cmp.Or(f.At("timeout").Text(), serverTimeout)}
	guard := object{
		"requestHeaders": requestHeaders,
		"failOpen":       f.At("failOpen").Bool(),
		"statusOnError":  numberOr(f.At("statusOnError"), nil),
	}
	if body := f.At("bodyToExtAuth"); body.IsSet() {
		guard["maxBodyBytes"] = numberOr(body.At("maxRequestBytes"), defaultAuthBodyBytes)
	}
	if http.IsSet() {
		path, isExact := t.authPath(f)
		url := t.authServerURL(http)
		if isExact {
			url += path
		} else {
			guard["pathPrefix"] = path
		}
		server["url"] = url
		guard["http"] = server
		guard["exactUrl"], guard["keepMethodAndHost"] = isExact, isExact
		guard["require200"] = true
		guard["responseHeaders"] = t.headerNames(http.At("headersToBackend"))
		t.dropUnless(f.At("contextExtensions"), "[]") // Envoy sends them only over gRPC.
	} else {
		server["url"] = t.authServerURL(grpc)
		guard["grpc"] = server
		guard["contextExtensions"] = ifSet(f.At("contextExtensions"), t.contextExtensions)
	}
	return compact(guard)
}

func (t *translation) authServerURL(server *sdk.Field) string {
	s, _ := t.service(server, "name one Service, or give each route a RoutePolicy with the server's URL in externalAuth")
	// Without the suffix, a missing Service such as auth.dev would resolve in public DNS.
	return fmt.Sprintf("http://%s.%s.svc:%d", s.name, s.namespace, s.port)
}

// authPath returns the path of an HTTP server, and whether it replaces the request's path instead of preceding it.
func (t *translation) authPath(extAuth *sdk.Field) (path string, isExact bool) {
	prefix, override := extAuth.At("http", "path"), extAuth.At("http", "pathOverride")
	path, isExact = cmp.Or(prefix.Text(), override.Text()), override.Text() != ""
	switch {
	case isExact && prefix.Text() != "":
		t.unsupported(override, "path is set too", "remove one of the two fields")
	case path != "" && path[0] != '/':
		t.unsupported(extAuth.At("http"), fmt.Sprintf("%q is not a valid path", path), "start the path with a slash")
	}
	return path, isExact
}

// headerNames leaves out the entries that have no effect in Envoy Gateway, and would make a RoutePolicy invalid. Envoy compares a
// pattern literally, always sends the request's host, method and path, and accepts no response that has such a pseudo-header.
func (t *translation) headerNames(list *sdk.Field) (names []string) {
	for _, f := range list.List() {
		name := f.Text()
		if strings.ContainsAny(name, ":*") {
			t.warn(f, fmt.Sprintf("not applied: %q is not a valid header name", name), "list each header by its full name")
			continue
		}
		names = append(names, name)
	}
	return names
}

func (t *translation) contextExtensions(list *sdk.Field) object {
	values := object{}
	for _, f := range list.List() {
		if cmp.Or(f.At("type").Text(), "Value") != "Value" {
			t.unsupported(f, "the Wasm module reads no ConfigMap or Secret", "write the text in value, with the type Value")
			continue
		}
		values[t.required(f.At("name"))] = f.At("value").Text()
	}
	return values
}
