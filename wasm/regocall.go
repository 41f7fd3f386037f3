package wasm

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/cputime"
	"github.com/chancery-gateway/chancery/wasm/internal/mutation"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// Origins holds the objects that the items of a unit come from. Only Rego translators receive them.
type Origins struct {
	ByItem map[abi.Origin][]snapshot.Ref
	// Hash covers ByItem. It may be zero if the unit's hash does.
	Hash snapshot.Hash
}

// originsOf returns the origins that the module's result for a unit depends on.
func (m *module) originsOf(u *Unit) Origins {
	if !m.isRego() || u.Origins == nil {
		return Origins{}
	}
	return u.Origins()
}

// withFixedOrigins returns a unit whose Origins can be called after its compile has ended.
func (m *module) withFixedOrigins(u *Unit) *Unit {
	fixed, origins := *u, m.originsOf(u)
	fixed.Origins = func() Origins { return origins }
	return &fixed
}

// regoInput is the input of the rules for one item.
type regoInput struct {
	Kind    string            `json:"kind"`
	Object  json.RawMessage   `json:"object"`
	Related []json.RawMessage `json:"related"`
	Origins []regoOrigin      `json:"origins"`
}

type regoOrigin struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// maxOverruns limits the inputs that meteredRules remembers.
const maxOverruns = 10_000

// meteredRules remembers the inputs that exhaust the limit. The search for a failing item, the shadow run and the dry runs all
// repeat them. The limit is part of the digest, so it is the same in every call.
type meteredRules struct {
	rules Rules

	mu       sync.Mutex
	overruns map[Digest]bool
}

func (r *meteredRules) evaluate(ctx context.Context, input []byte, limit int64) (results map[string][]json.RawMessage, steps int64, err error) {
	key := DigestOf(input)
	r.mu.Lock()
	isKnown := r.overruns[key]
	r.mu.Unlock()
	if isKnown {
		return nil, limit + 1, nil
	}
	if results, steps, err = r.rules.Evaluate(ctx, input, limit); steps <= limit {
		return results, steps, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.overruns == nil || len(r.overruns) >= maxOverruns {
		r.overruns = map[Digest]bool{}
	}
	r.overruns[key] = true
	return nil, steps, nil
}

// ruleLocator is implemented by Rules that know their source text.
type ruleLocator interface {
	// Line returns the line of the only rule that has one of the names, or 0.
	Line(names ...string) int
}

// withRuleLine adds a line to an error about a result of the named rules. Results are merged into one set, so the line is known
// only if there is one such rule.
func (m *module) withRuleLine(err error, names ...string) error {
	if err == nil || !m.isRego() {
		return err
	}
	locator, hasLines := m.code.rules.rules.(ruleLocator)
	if !hasLines || locator.Line(names...) == 0 {
		return err
	}
	return fmt.Errorf("%w (source.rego:%d)", err, locator.Line(names...))
}

// regoCall collects the response of a Rego translator for one unit.
type regoCall struct {
	module  *module
	phase   abi.Phase
	origins Origins
	// related are the values of the read-only items.
	related  []json.RawMessage
	response abi.Response
	// generated holds the results of generate, so that equal ones count once.
	generated map[string]bool
	spent     usage
	output    int
}

// callRules evaluates the rules once for each writable item. It returns no response if the module may see none.
func (m *module) callRules(ctx context.Context, phase abi.Phase, unit *Unit, items []abi.Item) (_ *abi.Response, spent usage, err error) {
	items = m.visibleParts(items)
	if len(items) == 0 {
		return nil, spent, nil
	}
	if size := inputSize(items); size > m.limits.InputBytes {
		return nil, spent, fault.New(fault.InputSize, "the input has %d bytes; %d are allowed", size, m.limits.InputBytes)
	}
	runtime.LockOSThread() // to measure the CPU time
	defer runtime.UnlockOSThread()
	start := cputime.Thread()
	c := &regoCall{module: m, phase: phase, origins: m.originsOf(unit), related: []json.RawMessage{}, generated: map[string]bool{}}
	err = c.run(ctx, items)
	c.spent.cpuTime = cputime.Thread() - start
	if err != nil {
		return nil, c.spent, err
	}
	// The response of a Wasm module has the same limits, and needs the same escaping.
	output, err := encodeRequest(&c.response)
	if err != nil {
		return nil, c.spent, err
	}
	response, err := parseResponse(output)
	return response, c.spent, err
}

func (c *regoCall) run(ctx context.Context, items []abi.Item) error {
	for _, item := range items {
		if item.ReadOnly {
			c.related = append(c.related, item.Value)
		}
	}
	for _, item := range items {
		if ctx.Err() != nil {
			return fault.Retry(fault.Canceled, "%w", ctx.Err())
		}
		if item.ReadOnly {
			continue
		}
		err := c.translate(ctx, item)
		if err == nil {
			continue
		}
		code := fault.CodeOf(err)
		if code == nil {
			code = codeRegoResult
		}
		message := safetext.Escape(fault.Text(err), maxText)
		if c.phase == abi.Attach { // The diagnostic is on the route object.
			return fault.New(code, "%s", message)
		}
		return fault.New(code, "%s: %s", keyOf(&item), message)
	}
	return nil
}

func (c *regoCall) translate(ctx context.Context, item abi.Item) error {
	id := abi.Origin{Kind: item.Kind, Namespace: item.Namespace, Name: item.Name}
	results, err := c.evaluate(ctx, id, item.Value)
	if err != nil {
		return err
	}
	if len(results["deny"]) > 0 {
		return c.module.withRuleLine(c.deny(results["deny"]), "deny")
	}
	if c.phase == abi.Attach && len(results["mutate"]) == 0 {
		if key := c.selectingAnnotation(); key != "" {
			return fault.New(codeRegoNoOperation, "the annotation %s selects this route, but the rules have no operation for it; check its key and value", key)
		}
	}
	if len(results["mutate"]) > 0 {
		steps, err := mutation.Steps(item.Value, results["mutate"])
		if err != nil {
			return c.module.withRuleLine(fmt.Errorf("mutate: %w", err), "mutate")
		}
		if len(steps) > 0 {
			c.add(abi.Operation{Op: abi.Patch, Kind: item.Kind, Namespace: item.Namespace, Name: item.Name, Patch: steps, Reason: "rule mutate"})
		}
	}
	for _, result := range results["generate"] {
		if err := c.generate(id, result); err != nil {
			return c.module.withRuleLine(fmt.Errorf("generate: %w", err), "generate")
		}
	}
	return nil
}

func (c *regoCall) add(o abi.Operation) { c.response.Operations = append(c.response.Operations, o) }

func (c *regoCall) evaluate(ctx context.Context, item abi.Origin, value json.RawMessage) (map[string][]json.RawMessage, error) {
	m := c.module
	in := regoInput{Kind: item.Kind, Object: value, Related: c.related, Origins: []regoOrigin{}}
	for _, o := range c.origins.ByItem[item] {
		in.Origins = append(in.Origins, regoOrigin{o.Kind, o.Namespace, o.Name})
	}
	input, err := encodeRequest(&in)
	if err != nil {
		return nil, err
	}
	if m.spec.OnInput != nil {
		m.spec.OnInput(item, input)
	}
	results, steps, err := m.code.rules.evaluate(ctx, input, m.limits.Fuel)
	c.spent.fuel += steps
	if steps > m.limits.Fuel {
		return nil, fault.New(fault.Fuel, "the rules exceed the time or the memory that %d steps allow", m.limits.Fuel)
	}
	for _, result := range slices.Concat(results["mutate"], results["generate"], results["deny"]) {
		c.output += len(result)
	}
	if c.output > m.limits.OutputBytes {
		return nil, fault.New(fault.OutputSize, "the rules return %d bytes; %d are allowed", c.output, m.limits.OutputBytes)
	}
	return results, err
}

// deny closes the routes in phase attach, whatever the failure policy. In phase xds, it fails the call.
func (c *regoCall) deny(results []json.RawMessage) error {
	for _, result := range results {
		var denial struct{ Msg, Path string }
		var into any = &denial
		if bytes.HasPrefix(result, []byte(`"`)) {
			into = &denial.Msg
		}
		if json.Unmarshal(result, into) != nil || denial.Msg == "" {
			return fmt.Errorf("deny: a result must be a string or an object with msg, found %.200s", result)
		}
		if c.phase == abi.XDS {
			return fault.New(codeRegoDenied, "denied: %s", denial.Msg)
		}
		c.response.Diagnostics = append(c.response.Diagnostics, abi.Diagnostic{Severity: "error", Message: denial.Msg, Path: denial.Path})
	}
	return nil
}

// selectingAnnotation returns the first annotation of the route object that selects the module, or "". A Rego translator has no
// references, so that object is the only related one.
func (c *regoCall) selectingAnnotation() string {
	attach := c.module.manifest.Attach
	if attach == nil || len(c.related) == 0 { // as in a handwritten request of `module test`
		return ""
	}
	var route struct {
		Metadata struct{ Annotations map[string]json.RawMessage }
	}
	_ = json.Unmarshal(c.related[0], &route) // The object has been decoded before.
	for _, key := range slices.Sorted(maps.Keys(route.Metadata.Annotations)) {
		if slices.ContainsFunc(attach.Annotations, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			return key
		}
	}
	return ""
}

// generate adds an Envoy resource, which names its kind in "@type".
func (c *regoCall) generate(from abi.Origin, result json.RawMessage) error {
	switch {
	case !slices.Contains(c.module.phases, abi.XDS):
		return errors.New("it needs the phase xds; add the resource's kind to grant.writes")
	case c.phase != abi.XDS, c.generated[string(result)]: // A rule without conditions also has a result in phase attach.
		return nil
	}
	c.generated[string(result)] = true
	var resource map[string]json.RawMessage
	var head struct {
		Type              string `json:"@type"`
		Name, ClusterName string
	}
	err := errors.Join(json.Unmarshal(result, &resource), json.Unmarshal(result, &head))
	message, hasType := strings.CutPrefix(head.Type, "type.googleapis.com/")
	name := head.Name + head.ClusterName // A ClusterLoadAssignment has only the second.
	if err != nil || !hasType || name == "" {
		return fmt.Errorf(`a result must be an Envoy resource with "@type" and a name, found %.200s`, result)
	}
	delete(resource, "@type")
	value, err := json.Marshal(resource)
	c.add(abi.Operation{Op: abi.Add, Kind: "xds/" + message, Name: name, Value: value, Origin: &from, Reason: "rule generate"})
	return err
}
