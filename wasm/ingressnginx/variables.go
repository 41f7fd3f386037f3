package main

import (
	"fmt"
	"strings"
)

const (
	clientAddress = "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"
	// Envoy 1.36 has no command for the query. Chancery's simulator knows exactly these two expressions.
	query     = "%CEL(request.query)%"
	queryMark = "%CEL(request.query == '' ? '' : '?')%"
)

var variableHeaders = map[string]string{
	"host": ":authority", "http_host": ":authority", "best_http_host": ":authority", "request_uri": ":path",
	"request_method": ":method", "scheme": "x-forwarded-proto", "req_id": "x-request-id", "request_id": "x-request-id",
}

// headerOf returns the request header that holds the value of an nginx variable, or "".
func headerOf(variable string) string {
	if name, ok := strings.CutPrefix(variable, "http_"); ok && variable != "http_host" {
		return strings.ToLower(strings.ReplaceAll(name, "_", "-"))
	}
	return variableHeaders[variable]
}

// headerValue translates text with nginx variables to a header value with Envoy's %COMMANDS%.
func headerValue(text string) (string, error) { return commands(text, nil) }

// locationValue is headerValue for the target of a redirect, which can also have the request's query.
func locationValue(text string) (string, error) {
	return commands(text, map[string]string{"is_args": queryMark, "args": query, "query_string": query})
}

func commands(text string, further map[string]string) (string, error) {
	return expandFunc(strings.ReplaceAll(text, "%", "%%"), func(variable string) (string, bool) {
		if command, ok := further[variable]; ok {
			return command, true
		}
		if variable == "remote_addr" {
			return clientAddress, true
		}
		return "%REQ(" + headerOf(variable) + ")%", headerOf(variable) != ""
	})
}

func expand(text string, variables map[string]string) (string, error) {
	return expandFunc(text, func(name string) (string, bool) {
		value, ok := variables[name]
		return value, ok
	})
}

// expandFunc replaces $name, ${name} and $1 to $9.
func expandFunc(text string, lookup func(string) (string, bool)) (string, error) {
	if !strings.Contains(text, "$") {
		return text, nil
	}
	parts := strings.Split(text, "$")
	for i, part := range parts[1:] {
		rest := strings.TrimLeftFunc(part, isNameCharacter)
		name := part[:len(part)-len(rest)]
		if strings.HasPrefix(part, "{") {
			name, rest, _ = strings.Cut(part[1:], "}")
		} else if name != "" && name[0] <= '9' {
			name, rest = part[:1], part[1:]
		}
		value, ok := lookup(name)
		if !ok || strings.TrimLeftFunc(name, isNameCharacter) != "" {
			return "", fmt.Errorf("uses the unsupported variable $%s", name)
		}
		parts[i+1] = value + rest
	}
	return strings.Join(parts, ""), nil
}

func isNameCharacter(c rune) bool {
	return c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}
