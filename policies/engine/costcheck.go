package engine

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

// OPA's parser, type checker and schema validation cannot be interrupted, and each takes exponential time for some short texts.
// So a child process loads a tenant's Rego first. This is the cost check. This process only parses Rego that has passed it.

const (
	// loadCPULimit is the CPU time that the Rego of one tenant may take to load. compileSteps holds ordinary Rego near 0.4 s.
	loadCPULimit = 5 * time.Second
	// reviewCPULimit is lower, so that a Policy that the webhook admits also loads on a slower node.
	reviewCPULimit = time.Second
	// cachedCosts is far above the number of tenants, because each load reads the result of every tenant.
	cachedCosts = 50_000
	// childIdleTime is how long the child of a review waits for the next review. A start costs as much as about 20 ordinary checks.
	childIdleTime = 2 * time.Second
)

// The state of the cost checks is shared by all Loaders, because the gateway and the webhook each have their own.
var (
	// knownImports has costReport.Imports by TenantRego.key, and knownCosts the reports by TenantRego.keyWith those imports.
	knownImports, _ = lru.New[[32]byte, []string](cachedCosts)   // It fails only for a size below 1.
	knownCosts, _   = lru.New[[32]byte, costReport](cachedCosts) // The same.
	// childSlots has an element for each running child process.
	childSlots = make(chan struct{}, 2)
	// idleChildren passes the child of a finished review to the next check, together with its element of childSlots.
	idleChildren = make(chan *costProcess)
	// loadSlot lets one Loader check at a time. The others usually need the same results.
	loadSlot = make(chan struct{}, 1)
)

// codeUnknownCost reports a cost check without a result.
var codeUnknownCost = snapshot.Notice.Code("CH-POLICY-050", "Cost of a tenant's Rego is not known",
	"A child process loads a tenant's new Rego first, to limit its CPU time and memory. If that process is killed twice, the tenant's Policies "+
		"keep their previous versions, and the gateway tries again after 30 seconds. The webhook rejects a Policy that it cannot check before "+
		"its timeout. If no child process can start, this is a warning: the Rego is compiled without those limits, and can delay all tenants.",
	"Apply the Policy again. If that does not help, check the pod's limits for memory, CPU and processes.")

// TenantRego has all that the cost of loading a tenant's Policies depends on.
type TenantRego struct {
	request costRequest
	library *sharedLibrary
	key     [32]byte
}

// policyRego is the part of a Policy in a costRequest.
type policyRego struct {
	Namespace, Name string
	// Age is the position among the tenant's Policies. The oldest one keeps a contested package name.
	Age           int
	Rego, Package string
	Kinds         []string
	Parameters    []byte
	Advisory      bool
}

func regoOf(s *api.PolicySpec) policyRego {
	return policyRego{Rego: s.Rego, Package: s.Package, Kinds: s.Match.Kinds, Parameters: s.Parameters, Advisory: isAdvisory(s)}
}

// SameCost reports whether two versions of a Policy differ only in fields that do not affect the cost of loading it.
func SameCost(a, b *api.PolicySpec) bool { return reflect.DeepEqual(regoOf(a), regoOf(b)) }

// TenantRego returns the Rego of a tenant's Policies, or nil if they have none.
func (s *Set) TenantRego(tenant string) *TenantRego {
	policies := slices.DeleteFunc(slices.Clone(s.objects[tenant]), func(p *api.Policy) bool { return p.Spec.Rego == "" && p.Spec.Package == "" })
	hasText := slices.ContainsFunc(policies, func(p *api.Policy) bool { return p.Spec.Rego != "" })
	if tenant == "" || !hasText {
		return nil
	}
	ages := map[*api.Policy]int{}
	for age, p := range slices.SortedFunc(slices.Values(policies), func(a, b *api.Policy) int { return snapshot.OldestFirst(a.Object, b.Object) }) {
		ages[p] = age
	}
	r := &TenantRego{request: costRequest{Tenant: tenant}, library: s.sharedLibrary()}
	for _, p := range policies {
		rego := regoOf(&p.Spec)
		rego.Namespace = p.Object.Namespace
		rego.Name = p.Object.Name
		rego.Age = ages[p]
		r.request.Policies = append(r.request.Policies, rego)
	}
	r.key = sha256.Sum256(fmt.Appendf(nil, "%#v", r.request))
	return r
}

// Tenant returns the name of the owner.
func (r *TenantRego) Tenant() string { return r.request.Tenant }

// keyWith identifies the Rego together with the shared rules that it imports.
func (r *TenantRego) keyWith(imports []string) [32]byte {
	text := slices.Clone(r.key[:])
	used := r.library.usedBy(imports)
	for _, name := range slices.Sorted(maps.Keys(used)) {
		text = fmt.Appendln(text, name, digest(used[name].modules, (*module).sourceSum), used[name].broken != nil)
	}
	return sha256.Sum256(text)
}

func (r *TenantRego) knownCost() (costReport, bool) {
	imports, isKnown := knownImports.Get(r.key)
	if !isKnown {
		return costReport{}, false
	}
	return knownCosts.Get(r.keyWith(imports))
}

// Review runs the cost check for the webhook, and returns the error that rejects the edited Policy, or nil. It is safe for
// concurrent use. After it has passed, no Loader of this process starts a child for the same Rego.
func (r *TenantRego) Review(ctx context.Context, edited *snapshot.Object) *snapshot.Diagnostic {
	c := &costChecker{limit: reviewCPULimit, executable: ownExecutable, sharesChild: true}
	defer c.close()
	err := c.check(ctx, r)
	if err == nil || errors.Is(err, errCannotStart) { // The dry run reports the latter.
		return nil
	}
	return new(CostError(edited, err))
}

// limitError is the result of a cost check that has reached a limit.
type limitError struct{ tenant, limit string }

func (e *limitError) Error() string {
	return fmt.Sprintf("loading the Rego of tenant %s takes more than %s", e.tenant, e.limit)
}

// CostError returns the diagnostic for a Policy whose tenant's cost check has failed, or has not ended, because of err.
func CostError(policy *snapshot.Object, err error) snapshot.Diagnostic {
	if _, isAtLimit := errors.AsType[*limitError](err); isAtLimit {
		help := "simplify the tenant's Policies, starting with the latest change; avoid deep nesting, and values that repeat other values"
		return policy.About(snapshot.Error, codeTooBig, "spec.rego", err.Error(), help)
	}
	return policy.About(snapshot.Error, codeUnknownCost, "spec.rego", "cannot check the cost of the tenant's Rego: "+err.Error(), "")
}

// loadTenants loads the Policies of each tenant that passes the cost check. The platform's unit must be compiled.
func (b *builder) loadTenants() {
	results := b.checkCosts()
	for _, tenant := range slices.Sorted(maps.Keys(b.set.objects)) {
		switch err := results[tenant]; {
		case tenant == "":
		case err == nil:
			b.loadTenant(tenant, true)
		case errors.Is(err, errCannotStart):
			message := "tenants' Rego is compiled without limits for its CPU time and memory: " + err.Error()
			b.report(snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeUnknownCost, Message: message, Help: "allow Chancery to execute its own binary"})
			b.loadTenant(tenant, false)
		default:
			b.rejectTenant(tenant, err)
		}
	}
}

func (b *builder) loadTenant(tenant string, isChecked bool) {
	b.collectPolicies(b.set.objects[tenant])
	if u := b.set.units[tenant]; u != nil {
		u.isUntimed = isChecked
	}
	b.compileOwner(tenant)
}

// rejectTenant marks all Policies of a tenant as broken, without parsing them.
func (b *builder) rejectTenant(tenant string, err error) {
	for _, p := range b.set.objects[tenant] {
		d := CostError(p.Object, err)
		b.report(d)
		b.tooCostly[p] = &d
		b.set.Provisional = b.set.Provisional || d.Code == codeUnknownCost
	}
}

// checkCosts returns the result of the cost check of each tenant that has Rego. The platform's unit must be compiled.
func (b *builder) checkCosts() map[string]error {
	results := map[string]error{}
	c := &costChecker{limit: b.loader.cpuLimit, executable: b.loader.executable, needsLoadSlot: true}
	defer c.close()
	for _, tenant := range slices.Sorted(maps.Keys(b.set.objects)) {
		if r := b.set.TenantRego(tenant); r != nil {
			results[tenant] = c.check(context.Background(), r)
		}
	}
	return results
}

// costChecker checks tenants in turn, with one child process until a tenant ends it. They must all have the same sharedLibrary.
type costChecker struct {
	limit      time.Duration
	executable func() (string, error)
	// sharesChild is set for a review, which checks only one tenant. It uses an idle child, and leaves its own idle.
	sharesChild   bool
	needsLoadSlot bool
	hasLoadSlot   bool
	hasChildSlot  bool
	child         *costProcess
	// cannotStart keeps the other tenants of a load from trying again.
	cannotStart error
}

// check returns nil if the Rego is within the limits. Otherwise it returns a limitError, or the reason why there is no result.
func (c *costChecker) check(ctx context.Context, r *TenantRego) error {
	report, isKnown := r.knownCost()
	if !isKnown {
		var err error
		if report, err = c.measureInTurn(ctx, r); err != nil {
			return err
		}
	}
	if exceeded := report.exceeded(c.limit); exceeded != "" {
		return &limitError{r.Tenant(), exceeded}
	}
	return nil
}

func (c *costChecker) measureInTurn(ctx context.Context, r *TenantRego) (costReport, error) {
	if err := c.takeLoadSlot(ctx); err != nil {
		return costReport{}, err
	}
	if err := c.takeChildSlot(ctx, r.library); err != nil {
		return costReport{}, err
	}
	if report, isKnown := r.knownCost(); isKnown { // Another check has ended meanwhile.
		return report, nil
	}
	report, err := c.measure(ctx, r)
	if err != nil {
		return report, err
	}
	// Rego that was stopped at the webhook's limit may still be within that of a load.
	isConclusive := report.exceeded(c.limit) == "" || report.exceeded(loadCPULimit) != ""
	if isConclusive {
		knownCosts.Add(r.keyWith(report.Imports), report)
		knownImports.Add(r.key, report.Imports)
	}
	return report, nil
}

func (c *costChecker) takeLoadSlot(ctx context.Context) error {
	if !c.needsLoadSlot || c.hasLoadSlot {
		return nil
	}
	select {
	case loadSlot <- struct{}{}:
		c.hasLoadSlot = true
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// takeChildSlot takes a free slot, or that of an idle child.
func (c *costChecker) takeChildSlot(ctx context.Context, library *sharedLibrary) error {
	if c.hasChildSlot {
		return nil
	}
	select {
	case childSlots <- struct{}{}:
	case c.child = <-idleChildren:
		canUse := c.sharesChild && reflect.DeepEqual(c.child.library, library.source)
		if !canUse {
			_ = c.stopChild() // Its reports have arrived.
		}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	c.hasChildSlot = true
	return nil
}

// measure returns the report of a child that has passed the Rego, or that has begun with it.
func (c *costChecker) measure(ctx context.Context, r *TenantRego) (costReport, error) {
	var killed error
	for c.cannotStart == nil {
		isFirst := c.child == nil
		report, err := c.ask(ctx, r)
		switch {
		case err == nil && report.exceeded(c.limit) == "":
			return report, nil
		case err == nil:
			_ = c.stopChild() // It exits after such a report.
			if isFirst {      // Otherwise the garbage of earlier tenants can be the cause.
				return report, nil
			}
		case ctx.Err() != nil:
			return report, context.Cause(ctx)
		case errors.Is(err, errCannotStart):
			c.cannotStart = err
		case killed != nil:
			return report, err
		default:
			killed = err
		}
	}
	if killed != nil { // This Rego may have exhausted the memory, so it must not be compiled directly.
		return costReport{}, killed
	}
	return costReport{}, c.cannotStart
}

// ask starts a child if none runs. A child that fails is stopped.
func (c *costChecker) ask(ctx context.Context, r *TenantRego) (report costReport, err error) {
	if ctx.Err() != nil {
		return report, context.Cause(ctx)
	}
	if c.child == nil {
		if c.child, err = startCostProcess(ctx, c.executable, r.library.source); err != nil {
			return report, err
		}
	}
	request := r.request
	request.CPULimit = c.limit
	if report, err = c.child.measure(ctx, request); err != nil {
		return report, c.stopChild()
	}
	return report, nil
}

// stopChild returns how the child has ended.
func (c *costChecker) stopChild() (ended error) {
	if c.child != nil {
		ended = c.child.stop()
		c.child = nil
	}
	return ended
}

func (c *costChecker) close() {
	switch {
	case c.sharesChild && c.child != nil:
		go offerChild(c.child)
	case c.hasChildSlot:
		_ = c.stopChild() // Its reports have arrived.
		<-childSlots
	}
	if c.hasLoadSlot {
		<-loadSlot
	}
}

// offerChild passes a child and its slot to the next check, or ends both after childIdleTime.
func offerChild(child *costProcess) {
	select {
	case idleChildren <- child:
	case <-time.After(childIdleTime):
		_ = child.stop() // Its reports have arrived.
		<-childSlots
	}
}
