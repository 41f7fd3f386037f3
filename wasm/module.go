package wasm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/cputime"
	"github.com/chancery-gateway/chancery/wasm/internal/jsonpatch"
	"github.com/chancery-gateway/chancery/wasm/internal/settings"
)

// module is compiled code together with its spec. All sets that contain it share it. Only warnings and refs change after promotion;
// the pool, result cache, breakers, stats and recorder have their own locks.
type module struct {
	// serial is unique in the process.
	serial   uint64
	spec     Spec
	code     *code
	phases   []abi.Phase
	limits   abi.Limits
	scope    scope
	fields   map[string][]jsonpatch.Pointer
	pool     *pool
	results  *resultCache
	breakers *breakers
	stats    *stats
	recorder *recorder
	config   []byte
	shared   *Shared // may be nil
	settings string  // see Write.Settings
	// manifest is that of the code, without the optional kinds that the grant lacks.
	manifest *abi.Manifest
	// predecessor is the digest of the version that this one has replaced, or "".
	predecessor string
	// warnings are the module's diagnostics about its settings.
	warnings atomic.Pointer[[]abi.Diagnostic]
	// fingerprint identifies the spec, and signers are the trusted keys that signed the code.
	fingerprint [sha256.Size]byte
	signers     []string
	// reverted is set for a chosen version that replaces a higher one. It is not compared with its predecessor.
	reverted bool

	// refs counts the sets and the history that hold the module. Host.mu guards it.
	refs int
}

var moduleSerials atomic.Uint64

// newModule combines compiled code with a spec that has passed checkGrant.
func newModule(spec Spec, c *code, now func() time.Time) (*module, error) {
	denied := spec.Grant.denied(c.info.Manifest)
	m := withoutKinds(c.info.Manifest, denied)
	if err := settings.Check(m.Settings, spec.Settings); err != nil {
		return nil, err
	}
	config, err := json.Marshal(abi.Configuration{ABI: m.ABI, Features: abi.Features, Settings: spec.Settings, Denied: denied})
	if err != nil {
		return nil, fault.New(fault.Settings, "settings: %w", err)
	}
	phases := m.Phases
	if len(spec.Phases) > 0 {
		phases = spec.Phases
	}
	mod := &module{
		spec:     spec,
		code:     c,
		manifest: m,
		phases:   phases,
		limits:   effectiveLimits(m.Limits, spec.Grant.Limits),
		scope:    scope{manifest: masks(m.Writes), grant: masks(spec.Grant.Writes), namespaces: spec.Grant.Namespaces},
		fields:   declaredFields(m),
		serial:   moduleSerials.Add(1),
		results:  newResultCache(maxCachedResults),
		breakers: &breakers{now: now},
		stats:    newStats(now),
		recorder: newRecorder(),
		config:   config,
		settings: settingsDigest(&spec),
	}
	mod.scope.createsParents = c.info.IsRego()
	mod.scope.isRego = c.info.IsRego()
	mod.scope.keepsValues = spec.KeepValues
	mod.pool = newPool(runtime.GOMAXPROCS(0), c.pages, mod.newInstance)
	return mod, nil
}

// newInstance creates an instance and passes the settings to it.
func (m *module) newInstance(ctx context.Context) (*instance, error) {
	start := budget{
		fuel:   max(m.limits.Fuel, DefaultFuel),
		time:   startMilliseconds * time.Millisecond,
		input:  max(m.limits.InputBytes, len(m.config)),
		output: m.limits.OutputBytes,
	}
	i, spent, err := m.code.instantiate(ctx, start)
	m.stats.recordMemory(spent)
	if err != nil {
		return nil, err
	}
	output, spent, err := i.call(ctx, exportConfigure, m.config, start)
	m.stats.recordMemory(spent)
	m.collectOutput(i, err)
	if err == nil {
		var response *abi.Response
		if response, err = parseResponse(output); err == nil {
			m.warnings.Store(&response.Diagnostics)
		}
	}
	if fault.Is(err, fault.Guest) {
		err = fault.New(fault.Settings, "the module rejected its settings: %w", err)
	}
	if err != nil {
		i.close()
		return nil, err
	}
	return i, nil
}

// instanceUse selects the instance for a call.
type instanceUse int

const (
	pooledInstance    instanceUse = iota
	freshInstance                 // a new instance, which then joins the pool
	throwawayInstance             // a new instance for this call only
)

// exchange calls an exported function and parses its response. An instance is reused only after a call without any error.
func (m *module) exchange(ctx context.Context, name string, input []byte, lookups *callLookups, use instanceUse) (*abi.Response, usage, error) {
	response, _, spent, err := m.exchangeOutput(ctx, name, input, lookups, use)
	return response, spent, err
}

// exchangeOutput is exchange, and also returns the response's text.
func (m *module) exchangeOutput(ctx context.Context, name string, input []byte, lookups *callLookups, use instanceUse) (*abi.Response, []byte, usage, error) {
	i, err := m.pool.lease(ctx, use != pooledInstance || m.spec.Fresh)
	if err != nil {
		return nil, nil, usage{}, err
	}
	var response *abi.Response
	b := budgetOf(m.limits)
	b.lookups = lookups
	output, spent, err := i.call(ctx, name, input, b)
	if err == nil {
		response, err = parseResponse(output)
	}
	m.collectOutput(i, err)
	m.pool.release(i, err == nil && !m.spec.Fresh && use != throwawayInstance, spent)
	return response, output, spent, err
}

// collectOutput passes on the output and the log lines of the instance's last call.
func (m *module) collectOutput(i *instance, err error) {
	if m.spec.OnCall != nil {
		var logged []string
		for _, line := range i.sandbox.Logs {
			logged = append(logged, line.Text)
		}
		m.spec.OnCall(i.sandbox.OutputLines(), logged, err)
	}
	m.stats.collectLogs(i.sandbox)
}

// visible reports whether the module may read the item.
func (m *module) visible(i *abi.Item) bool {
	reads := m.manifest.Reads
	return (slices.Contains(reads, i.Kind) || slices.Contains(reads, "*")) && namespaceGranted(m.spec.Grant.Namespaces, i.Namespace)
}

// respond returns the module's response for a unit, or nil if it may see nothing of it.
func (m *module) respond(ctx context.Context, phase abi.Phase, unit *Unit, items []abi.Item, use instanceUse) (*abi.Response, usage, error) {
	if m.isRego() {
		return m.callRules(ctx, phase, unit, items)
	}
	input, err := m.request(phase, unit, items)
	if input == nil || err != nil {
		return nil, usage{}, err
	}
	if isShareable := use == pooledInstance && !m.looksUp(phase) && m.spec.OnCall == nil; isShareable && m.shared != nil {
		return m.sharedTranslation(ctx, input)
	}
	return m.exchange(ctx, exportTranslate, input, m.lookupsFor(phase, unit, input), use)
}

// translate runs the module on one unit, without caching the result.
func (m *module) translate(ctx context.Context, phase abi.Phase, unit *Unit, in snapshot.Hash, items []abi.Item, use instanceUse) (*unitResult, usage, error) {
	a := &unitResult{in: in, out: in, before: items}
	response, spent, err := m.respond(ctx, phase, unit, items, use)
	if err != nil {
		return nil, spent, err
	}
	if response == nil {
		return a, spent, nil
	}
	if err := checkUnresolved(response.Diagnostics, m.manifest, phase); err != nil {
		return nil, spent, err
	}
	if m.looksUp(phase) {
		if err := attributeDiagnostics(response.Diagnostics, items); err != nil {
			return nil, spent, err
		}
	}
	a.diagnostics = response.Diagnostics
	if len(response.Operations) == 0 {
		return a, spent, nil
	}
	applyCtx, cancel := cputime.WithTimeout(ctx, time.Duration(m.limits.Milliseconds)*time.Millisecond)
	defer cancel()
	after, writes, err := apply(applyCtx, items, response.Operations, &m.scope, func(i *abi.Item) bool { return !m.visible(i) })
	if err != nil {
		return nil, spent, m.withRuleLine(err, "mutate", "generate")
	}
	for i := range writes {
		writes[i].Module, writes[i].Digest, writes[i].priority = m.spec.Name, m.code.info.Digest, m.spec.Priority
		writes[i].Settings = m.settings
	}
	a.after, a.before, a.writes = after, nil, writes
	a.out = chainHashes(in, hashItems(after))
	return a, spent, nil
}

// validate returns the diagnostics of the module's validate function for a unit, or nil if it does not export one.
func (m *module) validate(ctx context.Context, phase abi.Phase, unit *Unit, items []abi.Item) (found []abi.Diagnostic, err error) {
	if !m.validates() {
		return nil, nil
	}
	if !m.looksUp(phase) {
		return m.validateItems(ctx, phase, unit, items)
	}
	requests, _ := m.callInputs(unit, items)
	for _, objects := range requests {
		diagnostics, callErr := m.validateItems(ctx, phase, unit, objects)
		err = cmp.Or(err, callErr, attributeDiagnostics(diagnostics, objects))
		found = append(found, diagnostics...)
	}
	return found, err
}

func (m *module) validateItems(ctx context.Context, phase abi.Phase, unit *Unit, items []abi.Item) ([]abi.Diagnostic, error) {
	input, err := m.request(phase, unit, items)
	if input == nil || err != nil {
		return nil, err
	}
	response, _, err := m.exchange(ctx, exportValidate, input, m.lookupsFor(phase, unit, input), pooledInstance)
	if err != nil {
		return nil, err
	}
	return response.Diagnostics, nil
}

// validates reports whether the module exports a validate function.
func (m *module) validates() bool {
	return slices.ContainsFunc(m.code.info.Interface.Exports, func(e fuel.Export) bool { return e.Name == exportValidate })
}

// encodeRequest encodes a request, or the answer to a look-up.
func encodeRequest(r any) ([]byte, error) {
	text, err := jsonv2.Marshal(r, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false))
	if err != nil {
		return nil, fault.New(fault.Host, "cannot encode the unit: %w", err)
	}
	return append(text, '\n'), nil
}

// selfTest creates and configures an instance, and runs the module's self_test function if it exports one.
func (m *module) selfTest(ctx context.Context) error {
	if m.isRego() {
		return nil
	}
	i, err := m.pool.lease(ctx, true)
	if err != nil {
		return err
	}
	if i.mod.ExportedFunction(exportSelfTest) == nil {
		m.pool.release(i, true, usage{})
		return nil
	}
	output, spent, err := i.call(ctx, exportSelfTest, nil, budgetOf(m.limits))
	m.stats.recordMemory(spent)
	m.collectOutput(i, err)
	m.pool.release(i, false, spent)
	if err == nil {
		_, err = parseResponse(output)
	}
	if fault.Is(err, fault.Guest) {
		return fault.New(fault.SelfTest, "%w", err)
	}
	return err
}

// close frees the instances. The host owns the code.
func (m *module) close() { m.pool.close() }
