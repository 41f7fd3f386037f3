package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// snippet is the effect of nginx configuration text. An unknown directive could restrict access, so it closes the Ingress.
type snippet struct {
	request, response sdk.HeaderChanges
	responses         []response
	guards            []sdk.Feature
}

var errUnsupported = errors.New("is not supported in this form")

// read adds the directives of an annotation.
func (s *snippet) read(in *ingress, name string) {
	const help = "see docs/guides/ingress-nginx-migration.md for the supported directives"
	block, _, err := parseBlock(in.text(name), 0)
	if err != nil {
		in.fail(name, err.Error(), help)
	}
	var access []directive
	for _, d := range in.withoutHarmless(name, block) {
		if d.name == "allow" || d.name == "deny" {
			access = append(access, d)
		} else if d.name == "location" && name != "server-snippet" {
			in.fail(name, "has a nested location, which is not supported", "move it to server-snippet")
		} else if err := s.add(d, in.isPeer()); err != nil {
			in.fail(name, fmt.Sprintf("directive %q %s", d.name, err), help)
		}
	}
	if rules, ok := addressRules(access); !ok {
		in.fail(name, "has allow and deny directives that are not supported", `write "deny RANGE" lines, then "allow RANGE" lines, then "deny all"`)
	} else if len(rules.Allow)+len(rules.Deny) > 0 {
		s.guards = append(s.guards, sdk.Feature{Addresses: &rules, At: fieldOf(name)})
	}
}

// addressRules translates allow and deny directives, of which nginx uses the first that matches.
func addressRules(access []directive) (rules sdk.AddressRules, ok bool) {
	var allowed []sdk.AddressRange
	for _, d := range access {
		argument := strings.Join(d.args, " ")
		switch r, valid := parseRange(argument); {
		case argument == "all" && d.name == "allow":
			return rules, true
		case argument == "all" && allowed == nil:
			return sdk.AddressRules{Deny: []sdk.AddressRange{{Prefix: "0.0.0.0"}, {Prefix: "::"}}}, true
		case argument == "all":
			rules.Allow = allowed
			return rules, true
		case !valid || d.name == "deny" && allowed != nil:
			return rules, false
		case d.name == "deny":
			rules.Deny = append(rules.Deny, r)
		default:
			allowed = append(allowed, r)
		}
	}
	return rules, true
}

func (s *snippet) add(d directive, fromPeer bool) error {
	switch n := len(d.args); {
	case d.name == "if" && len(d.block) == 1 && d.block[0].block == nil:
		return s.addIf(d)
	case d.block != nil:
	case d.name == "add_header" && (n == 2 || n == 3 && d.args[2] == "always"):
		return changeHeader(&s.response, d.args[0], d.args[1], true)
	case d.name == "proxy_set_header" && n == 2:
		if name := strings.ToLower(d.args[0]); name == "upgrade" && d.args[1] != "" || name == "connection" {
			return nil // Envoy sets both for a WebSocket.
		}
		return changeHeader(&s.request, d.args[0], d.args[1], false)
	case d.name == "more_set_headers", d.name == "more_clear_headers", d.name == "proxy_hide_header":
		for _, argument := range d.args {
			name, value, _ := strings.Cut(argument, ":")
			if err := changeHeader(&s.response, name, strings.TrimSpace(value), false); err != nil {
				return err
			}
		}
		return nil
	}
	a, err := parseResponse(d)
	if err == nil {
		a.fromPeer = fromPeer
		s.responses = append(s.responses, a)
	}
	return err
}

func (s *snippet) addIf(d directive) error {
	a, err := parseResponse(d.block[0])
	if err != nil {
		return err
	}
	alternatives, err := parseCondition(d.args)
	for _, condition := range alternatives {
		one := a
		one.conditions = append(slices.Clip(a.conditions), condition)
		s.responses = append(s.responses, one)
	}
	return err
}

func changeHeader(h *sdk.HeaderChanges, name, text string, keep bool) error {
	if name = strings.ToLower(name); !isToken(name) || name[0] == '-' || name == "host" {
		return errUnsupported
	}
	value, err := headerValue(text)
	// Envoy skips a header whose variables are empty, which must not leave the client's value in place.
	if !keep && !strings.Contains(value, "%REQ("+name+")%") {
		h.Delete(name)
	}
	if value != "" {
		h.Add = append(h.Add, sdk.HeaderValue{Name: name, Value: value, Append: keep})
	}
	return err
}

// parseResponse translates return, rewrite and location.
func parseResponse(d directive) (a response, err error) {
	switch n := len(d.args); {
	case n == 0:
	case d.name == "location" && n <= 2:
		return parseLocation(d)
	case d.block != nil:
	case d.name == "return" && n <= 2:
		status, _ := strconv.Atoi(d.args[0])
		a.status, a.body = uint32(status), strings.Join(d.args[1:], "")
		a.contentType = d.contentType
		if slices.Contains([]int{301, 302, 303, 307, 308}, status) {
			a.url, err = locationValue(a.body)
			a.body = ""
		}
		if status >= 200 && status <= 599 && !strings.Contains(a.body, "$") {
			return a, err
		}
	case d.name == "rewrite" && n == 3 && (d.args[2] == "redirect" || d.args[2] == "permanent"):
		to, err := parseRewrite("^.*?(?:"+d.args[0]+").*", d.args[1])
		if d.args[2] == "permanent" {
			to.Code = 301
		}
		return response{conditions: []sdk.ValueMatch{pathCondition(d.args[0])}, rewrite: &to}, err
	}
	return a, errUnsupported
}

// parseLocation accepts a block that responds to all its requests: with "deny all", return, or both.
func parseLocation(d directive) (a response, err error) {
	others := slices.DeleteFunc(slices.Clone(d.block), func(d directive) bool { return d.name == "deny" && slices.Equal(d.args, []string{"all"}) })
	switch {
	case len(others) == 0 && len(d.block) > 0:
		a.status = 403
	case len(others) == 1 && others[0].name == "return":
		if a, err = parseResponse(others[0]); err != nil {
			return a, err
		}
	default:
		return a, errUnsupported
	}
	modifier, pattern := strings.Join(d.args[:len(d.args)-1], ""), d.args[len(d.args)-1]
	switch literal := strings.HasPrefix(pattern, "/"); {
	case modifier == "~":
	case modifier == "~*":
		pattern = "(?i)" + pattern
	case literal && modifier == "=":
		a.match, pattern = &sdk.Match{PathKind: "exact", Path: pattern}, "^"+regexp.QuoteMeta(pattern)+"$"
	case literal && (modifier == "" || modifier == "^~"):
		a.match, pattern = &sdk.Match{PathKind: "prefix", Path: pattern}, "^"+regexp.QuoteMeta(pattern)
	default:
		return a, errUnsupported
	}
	a.conditions = []sdk.ValueMatch{pathCondition(pattern)}
	a.modifier, a.isEmptied = modifier, d.isEmptied
	_, err = compile(pattern)
	return a, err
}

// parseCondition translates ($variable OPERATOR value) to matches of which one must hold.
func parseCondition(args []string) (m []sdk.ValueMatch, err error) {
	text := strings.TrimSuffix(strings.TrimPrefix(strings.Join(args, "\x00"), "("), ")")
	words := strings.Split(strings.TrimSuffix(strings.TrimPrefix(text, "\x00"), "\x00"), "\x00")
	if len(words) != 3 || !strings.HasPrefix(words[0], "$") || headerOf(words[0][1:]) == "" {
		return m, errUnsupported
	}
	operator, negated := strings.CutPrefix(words[1], "!")
	pattern := words[2]
	switch {
	case operator == "=" && !strings.Contains(pattern, "$"):
		pattern = "^" + regexp.QuoteMeta(pattern) + "$"
	case operator == "~*":
		pattern = "(?i)" + pattern
	case operator != "~":
		return m, errUnsupported
	}
	if words[0] == "$host" { // in lower case, without the port
		pattern = "(?i)" + strings.ReplaceAll(pattern, "$", `\.?(?::\d*)?$`)
	}
	compiled, err := compile(pattern)
	if err != nil {
		return nil, err
	}
	name := headerOf(words[0][1:])
	m = []sdk.ValueMatch{{Name: name, Kind: "regex", Value: ".*(?:" + pattern + ").*", Invert: negated}}
	// nginx reads a missing header as empty. In Envoy, it matches neither a pattern nor its inverse.
	if name[0] != ':' && compiled.MatchString("") != negated {
		m = append(m, sdk.ValueMatch{Name: name, Kind: "present", Invert: true})
	}
	return m, nil
}
