package api

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// This file reads spec.except of a Tenant. A dropped exception would give its requests to the wider Tenant, so an invalid entry
// applies as far as it is readable, unlike an invalid grant.

var (
	// exceptEntry is a wildcard, or a host with an optional path. The CRD uses the same expression.
	exceptEntry = regexp.MustCompile(`^([*]([.][a-z0-9_-]+)+|[a-z0-9_-]+([.][a-z0-9_-]+)*((/[.]?[A-Za-z0-9_~-][A-Za-z0-9_.~-]*)+/?)?)$`)
	// exceptParts finds the host and the path in an entry such as "https://WWW.test:443/blog/*".
	exceptParts = regexp.MustCompile(`^\s*(?:[a-z]+://)?([^/]*?)[.]?(?::[0-9]+)?(/.*?)??[/*\s]*$`)
)

// parseException also accepts the misspellings that exceptParts removes.
func parseException(entry string) (_ tenancy.Path, isReadable bool) {
	parts := exceptParts.FindStringSubmatch(entry)
	if parts == nil {
		return tenancy.Path{}, false
	}
	p := tenancy.Path{Host: strings.ToLower(parts[1]), Prefix: parts[2]}
	return p, exceptEntry.MatchString(p.String())
}

// Exceptions returns the readable entries of Except.
func (s *TenantSpec) Exceptions() (all []tenancy.Path) {
	for _, entry := range s.Except {
		if p, isReadable := parseException(entry); isReadable {
			all = append(all, p)
		}
	}
	return all
}

// grants returns the readable paths and hosts.
func (s *TenantSpec) grants() (all []tenancy.Path) {
	for _, p := range filter(s.Paths, validPath) {
		all = append(all, tenancy.Path{Host: p.Host, Prefix: strings.TrimSuffix(p.Prefix, "/")})
	}
	for _, host := range s.Hosts {
		all = append(all, tenancy.Path{Host: canonicalHost(host)})
	}
	return all
}

func canonicalHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

func scopeSet(paths []tenancy.Path) map[string]bool {
	set := make(map[string]bool, len(paths))
	for _, p := range paths {
		set[scopeOf(p)] = true
	}
	return set
}

// isInside reports whether the narrowest entry around p, other than p itself, is a grant.
func isInside(p tenancy.Path, grants, exceptions map[string]bool) bool {
	for _, scope := range scopesOf(p)[1:] {
		if exceptions[scope] {
			return false
		}
		if grants[scope] {
			return true
		}
	}
	return false
}

// effectiveExceptions returns the exceptions that take something from the grants, sorted. Any other one must not reserve its
// name, which can be another tenant's.
func effectiveExceptions(grants, exceptions []tenancy.Path) []tenancy.Path {
	if len(exceptions) == 0 {
		return nil
	}
	granted := scopeSet(grants)
	exceptions = filter(exceptions, func(e tenancy.Path) bool { return isInside(e, granted, nil) })
	excepted := scopeSet(exceptions)
	exceptions = filter(exceptions, func(e tenancy.Path) bool { return isInside(e, granted, excepted) })
	slices.SortFunc(exceptions, func(a, b tenancy.Path) int { return strings.Compare(a.String(), b.String()) })
	return slices.CompactFunc(exceptions, func(a, b tenancy.Path) bool { return scopeOf(a) == scopeOf(b) })
}

// exceptionError is an invalid entry of spec.except.
type exceptionError struct{ path, message, help string }

func (s *TenantSpec) exceptionErrors() (found []exceptionError) {
	if len(s.Except) == 0 {
		return nil
	}
	granted := scopeSet(s.grants())
	for i, entry := range s.Except {
		path := fmt.Sprintf("spec.except[%d]", i)
		switch p, _ := parseException(entry); {
		case !exceptEntry.MatchString(entry):
			found = append(found, exceptionError{path, fmt.Sprintf("%q is not valid", entry),
				"use a lower-case host, a wildcard or a path of a host, such as blog.example.com, *.team.example.com or www.example.com/blog"})
		case isInside(p, granted, nil):
		case granted[scopeOf(p)]:
			found = append(found, exceptionError{path, fmt.Sprintf("%q is a whole grant of this Tenant", entry),
				"remove the entry; to give up the grant, remove it from spec.hosts or spec.paths too"})
		default:
			found = append(found, exceptionError{path, fmt.Sprintf("%q is not inside spec.hosts or spec.paths of this Tenant", entry),
				"correct the entry, or remove it"})
		}
	}
	return found
}

// retainExceptions returns the exceptions of s, and those of previous that an invalid entry may have replaced.
func (s *TenantSpec) retainExceptions(previous *TenantSpec, retained *[]string) []string {
	if len(s.exceptionErrors()) == 0 {
		return s.Except
	}
	all, listed := slices.Clip(s.Except), scopeSet(s.Exceptions())
	for _, e := range effectiveExceptions(previous.grants(), previous.Exceptions()) {
		if !listed[scopeOf(e)] {
			all = append(all, e.String())
			*retained = append(*retained, e.String()+" stays excepted")
		}
	}
	return all
}

var (
	// exceptList also matches a field name such as "exceptions".
	exceptList = regexp.MustCompile(`\bexcept\w*["']?:\s*(\[[^\]]*|(?:-.*\s*)+)`)
	// prefixKey separates the two parts of an entry that has the form of spec.paths: {host: www.test, prefix: /blog}.
	prefixKey  = regexp.MustCompile(`["']?,?\s*["']?\bprefix["']?:\s*["']?`)
	dottedWord = regexp.MustCompile(`[^\s,"'\[\]{}]+[.][^\s,"'\[\]{}]+`)
)

// appendExceptions adds the exceptions in the text of an invalid Tenant.
func appendExceptions(known []string, text string) []string {
	text = prefixKey.ReplaceAllString(comment.ReplaceAllString(text, ""), "")
	listed := scopeSet((&TenantSpec{Except: known}).Exceptions())
	for _, list := range exceptList.FindAllStringSubmatch(text, -1) {
		for _, entry := range dottedWord.FindAllString(list[1], -1) {
			if p, isReadable := parseException(entry); isReadable && !listed[scopeOf(p)] {
				known = append(known, p.String())
			}
		}
	}
	return known
}
