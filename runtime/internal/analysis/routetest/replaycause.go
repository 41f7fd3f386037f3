package routetest

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file finds the object that is responsible for a change.

// changeKey is equal for the changes that have one cause.
type changeKey struct {
	effect Effect
	// rule is the responsible field. cause is set if that is known from an error.
	rule  ruleID
	cause *snapshot.Diagnostic
	// result is the new backend or guard. If no object is responsible, it is the old backend or the host.
	result string
}

// changeOf returns the group of a changed line.
func (r *Replay) changeOf(d difference) *Change {
	key := r.keyOf(d)
	c := r.changes.group(key, func() Change { return r.describe(key, d) })
	// A scanner's request that got 404 would make the change look harmless.
	if isSuccess(d.line.Status) && !isSuccess(c.Before.Status) {
		count := c.Count
		*c = r.describe(key, d)
		c.Count = count
	}
	return c
}

func (r *Replay) keyOf(d difference) changeKey {
	if d.now.byRequestLine {
		return changeKey{effect: d.effect, result: d.now.reason}
	}
	key := changeKey{effect: d.effect, cause: r.now.errorBehind(d)}
	if key.cause != nil {
		key.rule = ruleID{key.cause.Object, key.cause.Path}
	} else {
		key.rule, key.result = d.responsible(), cmp.Or(d.now.backend, d.now.rejectedBy)
	}
	const maxGroups = 1000 // A log can have endless hosts.
	if key.rule.object.Name == "" && len(r.changes.groups) < maxGroups {
		key.result = cmp.Or(d.line.Upstream, d.line.Cluster, d.request.hostname())
	}
	return key
}

// oldRule returns the rule that has served a line. It is empty if neither the base nor the log shows it.
func (d difference) oldRule() ruleID {
	if d.was != nil {
		return ruleID{d.was.route, d.was.rule}
	}
	parts := strings.Split(d.line.Route, "/")
	if len(parts) != 3 {
		return ruleID{}
	}
	return ruleID{object: snapshot.Ref{Kind: parts[0], Namespace: parts[1], Name: parts[2]}}
}

// responsible returns the guard that decides or has decided, or else the new rule, or else the old one.
func (d difference) responsible() ruleID {
	switch {
	case d.now.by.Name != "":
		return ruleID{d.now.by, d.now.at}
	case d.effect == Admitted && d.was != nil && d.was.by.Name != "":
		return ruleID{d.was.by, d.was.at}
	case d.now.route.Name != "":
		return ruleID{d.now.route, d.now.rule}
	}
	return d.oldRule()
}

// errorBehind returns the error that has closed or removed the route of a request, or nil.
func (s *Side) errorBehind(d difference) *snapshot.Diagnostic {
	if d.now.outcome() == failing {
		if cause := cmp.Or(s.errorOf(d.now.by), s.errorOf(d.now.route)); cause != nil {
			return cause
		}
	}
	if d.effect == Admitted {
		return nil
	}
	old := d.oldRule().object
	if o := s.object(old); o != nil {
		old = o.Root().Ref
	}
	path, _, _ := strings.Cut(cmp.Or(d.request.Trace.Path, d.request.request.Path), "?")
	for _, o := range s.routesWithErrors.Find(d.request.hostname(), path) {
		mayHaveServed := old.Name == "" || old.String() == o.Ref.String()
		if mayHaveServed && !s.isRoute(d.now.route, o.Ref.String()) {
			return s.errors[o.Ref]
		}
	}
	return nil
}

// errorOf also finds the error of the object from which a Wasm module has generated this one.
func (s *Side) errorOf(ref snapshot.Ref) *snapshot.Diagnostic {
	o := s.object(ref)
	if o == nil {
		return nil
	}
	return cmp.Or(s.errors[ref], s.errors[o.Root().Ref])
}

// describe returns the group that starts with a line.
func (r *Replay) describe(key changeKey, d difference) Change {
	request := d.request.request
	c := Change{Effect: d.effect, Reason: r.reasonOf(d), DecidedBy: r.sourceOf(key.rule, d),
		Example: Example{Method: request.Method, URL: request.Scheme + "://" + request.Host + withoutQuery(request.Path)}}
	c.Before.Status = d.line.Status
	if d.was != nil {
		c.Before.Backend = d.was.backend
	} else if d.line.Handling == accesslog.Forwarded {
		c.Before.Backend = cmp.Or(d.line.Upstream, d.line.Cluster)
	}
	if cause := key.cause; cause != nil {
		c.Reason, c.Code, c.Policy, c.PolicyPosition = cause.Message, cause.Code.ID, cause.Policy, cause.Rule.String()
	}
	return c
}

func (r *Replay) sourceOf(rule ruleID, d difference) *Source {
	if rule.object.Name == "" {
		return r.now.decidingObject(&d.request.Trace, d.now)
	}
	for _, kind := range r.now.result.Snapshot.Kinds() { // A log names no API group.
		if rule.object.Group == "" && kind.Kind == rule.object.Kind {
			rule.object.Group = kind.Group
		}
	}
	source := r.now.locate(rule.object, rule.field)
	if source == nil && r.base != nil {
		source = r.base.locate(rule.object, rule.field)
	}
	return cmp.Or(source, &Source{Object: rule.object.String()})
}

// reasonOf describes the new outcome. The simulator's own reasons can quote the query.
func (r *Replay) reasonOf(d difference) string {
	now, was := d.now, cmp.Or(d.was, &share{})
	switch {
	case now.backend != "" && d.effect == Fails:
		return "the Service of " + now.backend + " is not in the input"
	case now.backend != "" && now.backend == was.backend:
		return fmt.Sprintf("%s receives %s instead of %s", now.backend, withoutQuery(now.path), withoutQuery(was.path))
	case now.backend != "" && d.effect == Admitted:
		return fmt.Sprintf("reaches %s instead of getting %d", now.backend, d.line.Status)
	case now.backend != "":
		return "reaches " + now.backend
	case now.rejectedBy != "" && now.rejectedBy != "closed":
		return now.rejectedBy + ": " + now.reason
	case d.request.redirectsToHTTPS(now) && !d.wasRedirectToHTTPS():
		return fmt.Sprintf("redirects with %d to %s, which loops behind a proxy that terminates TLS and is not in trustedProxies",
			now.status, withoutQuery(now.location))
	case now.location != "":
		return fmt.Sprintf("redirects with %d to %s", now.status, withoutQuery(now.location))
	case now.status == http.StatusNotFound && now.route.Name == "":
		return "no route matches"
	case now.status == 0:
		return "no response: " + now.reason
	}
	return strings.TrimSuffix(fmt.Sprintf("status %d: %s", now.status, withoutQuery(now.reason)), ": ")
}

// wasRedirectToHTTPS assumes that for every logged redirect if there is no base.
func (d difference) wasRedirectToHTTPS() bool {
	if d.was != nil {
		return d.request.redirectsToHTTPS(d.was)
	}
	return d.line.Handling == accesslog.Answered && d.line.Status/100 == 3
}

func withoutQuery(target string) string {
	path, _, _ := strings.Cut(target, "?")
	return path
}
