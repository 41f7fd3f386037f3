package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// tuning lists the directives that cannot restrict access, each with the annotation that replaces it, or "". ingress-nginx writes
// those with an annotation into each location, where they override a server snippet.
var tuning = map[string]string{
	"server_tokens": "", "error_log": "", "log_not_found": "", "etag": "",
	"gzip": "", "gzip_types": "", "gzip_vary": "", "gzip_proxied": "", "gzip_comp_level": "", "gzip_min_length": "",
	"sendfile": "", "tcp_nodelay": "", "tcp_nopush": "", "keepalive_timeout": "", "keepalive_requests": "",
	"client_body_buffer_size": "", "client_header_buffer_size": "", "large_client_header_buffers": "",
	"client_body_timeout": "", "send_timeout": "", "chunked_transfer_encoding": "",

	"access_log":              "enable-access-log",
	"client_max_body_size":    "proxy-body-size",
	"proxy_http_version":      "proxy-http-version",
	"proxy_buffering":         "proxy-buffering",
	"proxy_request_buffering": "proxy-request-buffering",
	"proxy_buffers":           "proxy-buffers-number",
	"proxy_buffer_size":       "proxy-buffer-size",
	"proxy_busy_buffers_size": "proxy-busy-buffers-size",
	"proxy_connect_timeout":   "proxy-connect-timeout",
	"proxy_read_timeout":      "proxy-read-timeout",
	"proxy_send_timeout":      "proxy-send-timeout",
	"grpc_connect_timeout":    "proxy-connect-timeout",
	"grpc_read_timeout":       "proxy-read-timeout",
	"grpc_send_timeout":       "proxy-send-timeout",
}

// withoutHarmless removes the directives that need no translation from a block of the annotation, and from the blocks inside it.
func (in *ingress) withoutHarmless(annotation string, block []directive) (kept []directive) {
	for _, d := range withReturnSettings(block) {
		switch {
		case d.is("proxy_set_header", "X-Forwarded-For", "$proxy_add_x_forwarded_for"):
			// The backend already gets the client's address, and the variable starts with whatever the client claims.
		case d.isTuning(), d.is("proxy_ssl_verify", "off"):
			help := "remove it"
			if replacement := tuning[d.name]; replacement != "" {
				help += "; the value belongs in the annotation " + annotationPrefix + replacement
			}
			in.warn(annotation, fmt.Sprintf("directive %q is ignored", d.name), help)
		case d.name == "if" && len(d.block) > 0:
			d.block = in.withoutHarmless(annotation, d.block)
			if len(d.block) > 0 {
				kept = append(kept, d)
			}
		case d.name == "location" && len(d.block) > 0:
			d.block = in.withoutHarmless(annotation, d.block)
			if len(d.block) == 0 { // Without proxy_pass, nginx looks for a file.
				in.warn(annotation, "has a location without a response, so its requests get 404", "remove the location, or add a return")
				d.block, d.isEmptied = []directive{{name: "return", args: []string{"404"}}}, true
			}
			kept = append(kept, d)
		default:
			kept = append(kept, d)
		}
	}
	return kept
}

// is ignores the case of arguments.
func (d directive) is(name string, args ...string) bool {
	return d.name == name && d.block == nil && slices.EqualFunc(d.args, args, strings.EqualFold)
}

// isTuning also checks the arguments, because a missing semicolon must not hide a guard, as in "gzip on deny all;".
func (d directive) isTuning() bool {
	if _, isListed := tuning[d.name]; !isListed || d.block != nil || len(d.args) == 0 {
		return false
	}
	for i := 1; i < len(d.args); i++ {
		if !d.takesArgument(i) {
			return false
		}
	}
	return true
}

// takesArgument reports whether a further argument of a tuning directive has a form that nginx documents.
func (d directive) takesArgument(i int) bool {
	word := d.args[i]
	switch d.name {
	case "gzip_types":
		return strings.ContainsAny(word, "/*")
	case "gzip_proxied":
		return slices.Contains(strings.Fields("off expired no-cache no-store private no_last_modified no_etag auth any"), word)
	case "access_log", "error_log":
		isFormatOrLevel := i == 1 && d.args[0] != "off" && word != "internal"
		return isFormatOrLevel || word == "gzip" || strings.Contains(word, "=")
	}
	return strings.IndexAny(word, "0123456789") == 0 // a size or a time
}

// withReturnSettings moves the content type of a block to its return, if it has one.
func withReturnSettings(block []directive) (kept []directive) {
	isReturn := func(d directive) bool { return d.name == "return" }
	if !slices.ContainsFunc(block, isReturn) {
		return block
	}
	var defaultType, header string
	for _, d := range block {
		switch first, second := d.literal(0), d.literal(1); {
		case d.is("auth_basic", "off"): // nginx returns before it checks passwords.
		case d.is("default_type", first):
			defaultType = first
		case d.is("add_header", "Content-Type", second), d.is("add_header", "Content-Type", second, "always"):
			header = second
		default:
			kept = append(kept, d)
		}
	}
	kept[slices.IndexFunc(kept, isReturn)].contentType = cmp.Or(header, defaultType)
	return kept
}

// literal returns an argument, or "" if it is missing or has a variable.
func (d directive) literal(i int) string {
	if i >= len(d.args) || strings.Contains(d.args[i], "$") {
		return ""
	}
	return d.args[i]
}
