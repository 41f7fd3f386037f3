// Package routepolicy is the front end for RoutePolicy. It validates a policy, resolves its references and emits one
// ir.Attachment for each entry of targetRefs. The compiler adds the routes that name the policy or that it selects, and applies the
// attachments to the linked routes of every API.
package routepolicy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeInvalid = snapshot.Invalid.Code("CH-ATTACH-001", "Invalid RoutePolicy",
		"A field of a RoutePolicy is missing or has an invalid value. The previous version stays active unless it is more open. "+
			"Otherwise an invalid guard or strict setting ("+strings.Join(strictSettings, ", ")+") makes the targeted routes respond with 503, "+
			"and any other invalid setting is ignored. One invalid entry among valid ones is ignored by itself in ipAllow, allowOrigins, "+
			"audiences, a claim's values, skipFrom, skipGuards, optionalGuards, API keys and htpasswd. A guard's field inside a traffic "+
			"setting counts as an invalid guard, because it may be indented too far. Of an invalid target or selector, the readable part "+
			"applies. A wildcard or regular expression in a header name makes its guard invalid, but in externalAuth.requestHeaders only "+
			"that entry is ignored. In an issuer, audience, claim, query parameter or cookie name, it is compared literally, and makes a "+
			"deny rule invalid. Put a backslash before a literal * or ^.",
		"Correct the field that the message names.")
	codeUnresolved = snapshot.Unresolved.Code("CH-ATTACH-002", "RoutePolicy reference cannot be resolved",
		"A Secret or the rate limit server that a RoutePolicy needs is missing or unusable. The routes that need the guard respond with 503. "+
			"A JWT guard that is optional or has skipAuthenticationFrom only rejects tokens. "+
			"An invalid API key among valid ones is only ignored.",
		"Create or correct the object that the message names.")
	codeClosed = snapshot.Closed.Code("CH-ATTACH-005", "Targets of a rejected RoutePolicy are closed",
		"A RoutePolicy has a guard that cannot be applied, because the policy is invalid, unreadable, denied or over its tenant's limit. "+
			"The targeted routes respond with 503.",
		"Fix the error that is reported for the policy, or delete the policy if its protection is not wanted.")
	codeEmbedded = snapshot.Forbidden.Code("CH-ATTACH-006", "RoutePolicy is embedded in another namespace",
		"An annotation defines a RoutePolicy outside the namespace of the annotated object. The policy is ignored.",
		"Create the RoutePolicy as an object in the namespace of its targets.")
	codeNoEffect = snapshot.Notice.Code("CH-ATTACH-060", "Part of a guard has no effect",
		"A field of a guard, or a part of a URL, cannot be used in this combination. The guard works without it.",
		"Remove the part that the message names.")
	codeAnyToken = snapshot.Notice.Code("CH-ATTACH-061", "JWT provider checks neither issuer nor audience",
		"Identity providers sign the tokens of many applications, and often of many customers, with the same keys. All of those tokens pass.",
		"Set issuer and audiences.")
)

// FrontEnd implements translators.FrontEnd.
type FrontEnd struct {
	emissary *emissary.FrontEnd
	options  emissary.Options
}

// New returns the front end for the installation that f describes.
func New(f *emissary.FrontEnd) *FrontEnd { return &FrontEnd{f, f.Options()} }

// Name returns "routepolicy".
func (*FrontEnd) Name() string { return "routepolicy" }

// Kinds returns RoutePolicy and the policies of other gateways.
func (*FrontEnd) Kinds() []snapshot.GroupKind {
	return []snapshot.GroupKind{v1alpha1.KindRoutePolicy, api.KindSecurityPolicy, api.KindTrafficPolicy, api.KindAuthorizationPolicy}
}

// Ambient returns nothing.
func (*FrontEnd) Ambient(*snapshot.View) *ir.Fragments { return nil }

// translation is the work on one policy.
type translation struct {
	*FrontEnd
	policyfield.Checker
	object *snapshot.Object
	view   *snapshot.View
	policy *ir.RoutePolicy
	out    *ir.Fragments
	errors int
}

// Lower translates the valid parts of a policy. It closes the targets if a guard has an error, or if the policy has a guard and is
// marked as Withheld. Strict settings count as guards here.
func (f *FrontEnd) Lower(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
	if f.options.SingleNamespace && o.Namespace != f.options.Namespace {
		return nil
	}
	if api.IsForeignPolicy(o.GroupKind()) {
		return f.foreignPolicy(o, v)
	}
	spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec)
	if !ok {
		return nil
	}
	t := &translation{FrontEnd: f, object: o, view: v, policy: &ir.RoutePolicy{Origin: o}, out: &ir.Fragments{}}
	t.Checker = policyfield.Checker{Policy: o.Ref, Invalid: t.invalid, Omitted: t.omitted}
	if root := o.Root(); targets.SourceNamespace(o) != o.Namespace {
		t.report(snapshot.Error, codeEmbedded, "metadata.namespace", root.Ref.String()+" cannot define a RoutePolicy in another namespace", codeEmbedded.Cure)
		return t.out
	}
	switch t.translate(spec) {
	case applied:
	case dropped:
		t.replaceWith(&ir.RoutePolicy{Origin: o})
	case closesTargets:
		t.replaceWith(&ir.RoutePolicy{Origin: o, Closed: true, Unapplied: t.policy.Guards})
		t.reportClosure(spec)
	case closesUnlessSkipped:
		t.policy.Closed = true
		t.report(snapshot.Warning, codeClosed, "", "a guard cannot be applied, so the routes that do not skip it respond with 503", codeClosed.Cure)
	}
	t.attach(spec)
	if !targets.IsStandIn(o) {
		t.status(spec)
	}
	return t.out
}

// outcome is the effect of a policy on its targets.
type outcome uint8

const (
	// applied gives the targets the policy's guards and its valid settings.
	applied outcome = iota
	// dropped leaves the targets as they are, because a withheld policy has nothing that protects them.
	dropped
	// closesTargets makes all targets respond with 503.
	closesTargets
	// closesUnlessSkipped closes the routes that do not skip an unusable guard, and applies to the others.
	closesUnlessSkipped
)

// translate fills t.policy, and decides whether it can be used.
func (t *translation) translate(spec *v1alpha1.RoutePolicySpec) outcome {
	hasValidGuards := t.guards(spec)
	if t.object.Withheld {
		t.out.Diagnostics = nil // The reason for withholding the policy is reported instead.
		if !hasValidGuards || len(t.policy.Guards) > 0 || hasStrictSetting(spec) {
			return closesTargets
		}
		return dropped
	}
	t.exemptions(spec)
	t.skipAuthentication(spec.SkipAuthenticationFrom)
	t.skipLimit(spec.LocalRateLimit)
	t.settings(spec)
	if !hasValidGuards || slices.ContainsFunc(t.out.Diagnostics, invalidatesStrictSetting) {
		return closesTargets
	}
	t.readSecretHeaders(spec)
	if t.policy.HasUnusableGuard() {
		return closesUnlessSkipped
	}
	return applied
}

// settings translates the traffic settings, and checks them against the guards and the installation.
func (t *translation) settings(spec *v1alpha1.RoutePolicySpec) {
	t.policy.Settings = traffic.Translate(t.Checker, spec)
	t.checkBodyLimit()
	t.checkLogLevel()
	t.addBackendCA()
	t.checkRewriteSize()
	t.checkIdentityHeaders()
	t.checkServerHeader()
	t.checkNginxVariables("requestHeaders", spec.RequestHeaders)
	t.checkNginxVariables("responseHeaders", spec.ResponseHeaders)
	t.noteZstd()
}

// replaceWith discards the translated policy with its clusters and Secrets, and keeps the diagnostics.
func (t *translation) replaceWith(empty *ir.RoutePolicy) {
	t.policy = empty
	t.out = &ir.Fragments{Diagnostics: t.out.Diagnostics}
}

func (t *translation) reportClosure(spec *v1alpha1.RoutePolicySpec) {
	message, help := describeClosure(spec), codeClosed.Cure
	if isGenerated := t.object.Root().Spec == nil; targets.IsStandIn(t.object) || isGenerated {
		message, help = "the routes that this object guards fail closed (503 for HTTP)", "fix the error that is reported for the object"
	}
	t.report(snapshot.Warning, codeClosed, "", message, help)
}

// checkBodyLimit warns if the global buffer rejects bodies that the policy allows.
func (t *translation) checkBodyLimit() {
	limit := t.policy.Settings.BodyLimit
	if limit == nil {
		return
	}
	for _, f := range t.emissary.Frame(t.object, t.view).Chain.Filters {
		if global, ok := f.Config.(*ir.Buffer); ok && int64(global.MaxRequestBytes) < limit.BodyLimit.MaxBytes {
			t.report(snapshot.Warning, traffic.CodeIneffective, limit.At+".maxBytes",
				"the Module resource limits every request body to "+strconv.Itoa(int(global.MaxRequestBytes))+" bytes", "raise or remove its buffer.max_request_bytes")
		}
	}
}

const closedMessage = "the policy is rejected, so its targets respond with 503"

// describeClosure states which routes a rejected policy closes. The spec of an unreadable policy has only the targets that could
// be recovered, and the front end does not know which routes a selector matches.
func describeClosure(spec *v1alpha1.RoutePolicySpec) string {
	const onlyAnnotated = "only routes that name it in " + v1alpha1.AnnotationRoutePolicies
	switch {
	case len(spec.TargetRefs) > 0:
		return closedMessage
	case len(spec.TargetSelectors) > 0:
		return "the policy is rejected; " + onlyAnnotated + " or match its readable selectors, if any, respond with 503"
	}
	return "the policy is rejected and no target was found in it; " + onlyAnnotated + " respond with 503, and it protects no other route"
}

func (t *translation) report(s snapshot.Severity, code *snapshot.Code, path, message, help string) {
	t.add(t.object.About(s, code, path, message, help))
}

func (t *translation) invalid(path, message, help string) {
	t.report(snapshot.Error, codeInvalid, path, message, help)
}

func (t *translation) omitted(path, message, help string) {
	d := t.object.About(snapshot.Error, codeInvalid, path, message, help)
	d.EntryOnly = true
	t.add(d)
}

func (t *translation) noEffect(path, reason, help string) {
	t.report(snapshot.Warning, codeNoEffect, path, "ignored: "+reason, help)
}

func index(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

func (t *translation) add(diagnostics ...snapshot.Diagnostic) {
	for _, d := range diagnostics {
		if d.Severity == snapshot.Error {
			t.errors++
		}
	}
	t.out.Diagnostics = append(t.out.Diagnostics, diagnostics...)
}

// valid translates one part of the policy, and reports whether that added no error.
func (t *translation) valid(translate func()) bool {
	before := t.errors
	translate()
	return t.errors == before
}

// dispensable is valid for a part that the policy works without. Its errors do not count against the enclosing part.
func (t *translation) dispensable(translate func()) bool {
	errors, clusters, endpoints, secrets := t.errors, t.out.Clusters, t.out.EndpointSets, t.out.Secrets
	if t.valid(translate) {
		return true
	}
	t.errors, t.out.Clusters, t.out.EndpointSets, t.out.Secrets = errors, clusters, endpoints, secrets
	return false
}
