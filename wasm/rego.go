package wasm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// A Rego translator is a module whose bytes are regoMagic and a regoDocument. It is loaded, stored, shared and rolled back like a
// Wasm binary. This file derives its manifest from its grant, and regocall.go has its calls.

// RegoCompiler compiles the text of source.rego. Its error names the line.
type RegoCompiler func(text string) (Rules, error)

// Rules is compiled Rego. It is safe for concurrent use.
type Rules interface {
	// Evaluate returns the sorted results of each rule for an input. If it stops at its limit, steps exceeds maxSteps.
	Evaluate(ctx context.Context, input []byte, maxSteps int64) (results map[string][]json.RawMessage, steps int64, err error)
}

// RegoAttachment selects the routes of a Rego translator, as the same fields of abi.Attachment do.
type RegoAttachment struct {
	Annotations []string `json:"annotations,omitempty"`
	Always      []string `json:"always,omitempty"`
}

// regoMagic has the version of the format. To a release without Rego translators, such bytes are a malformed Wasm module.
const regoMagic = "\x00rego 1\n"

// The fuel for one item. These are the steps of a policy with the default and with the longest deadline.
const defaultRegoFuel, maxRegoFuel = 400_000, 40_000_000

const kindRouteConfig = "xds/envoy.config.route.v3.RouteConfiguration"

var (
	resourceKinds = []string{"xds/envoy.config.cluster.v3.Cluster", "xds/envoy.config.endpoint.v3.ClusterLoadAssignment",
		"xds/envoy.config.listener.v3.Listener", kindRouteConfig}
	routeKinds = []string{"GRPCRoute.gateway.networking.k8s.io", "HTTPRoute.gateway.networking.k8s.io", "Ingress.networking.k8s.io",
		"Mapping.getambassador.io"}
	// fieldsBesideHosts are all fields of Envoy's route configuration except virtualHosts.
	fieldsBesideHosts = strings.Fields(`/name /vhds /internalOnlyHeaders /responseHeadersToAdd /responseHeadersToRemove
		/requestHeadersToAdd /requestHeadersToRemove /mostSpecificHeaderMutationsWins /validateClusters /maxDirectResponseBodySizeBytes
		/clusterSpecifierPlugins /requestMirrorPolicies /ignorePortInHostMatching /vhostHeader /ignorePathParametersInPathMatching
		/typedPerFilterConfig /metadata /routeSpecifiers`)
)

// regoDocument is everything that the digest of a Rego translator covers. Grant is as the user wrote it.
type regoDocument struct {
	Rego   string          `json:"rego"`
	Grant  Grant           `json:"grant"`
	Attach *RegoAttachment `json:"attach,omitempty"`
}

// regoSource holds the bytes of a Rego translator.
type regoSource struct {
	binary string
	// name is kept, because each compile asks for the status of all modules.
	name string
}

// Fetch implements source.Source.
func (s regoSource) Fetch(context.Context) (*source.Artifact, error) {
	return &source.Artifact{Module: []byte(s.binary)}, nil
}

// Remote returns false.
func (regoSource) Remote() bool { return false }

// String includes the digest, so that an edit of the text is an edit of the spec.
func (s regoSource) String() string { return s.name }

// IsRego reports whether the source is the text of source.rego.
func (s *Spec) IsRego() bool {
	_, isRego := s.Source.(regoSource)
	return isRego
}

// IsRego reports whether the module is a Rego translator.
func (i *Info) IsRego() bool { return i.rego != "" }

// IsRego reports whether the module is a Rego translator.
func (h Handle) IsRego() bool { return h.module.isRego() }

func (m *module) isRego() bool { return m.code.info.IsRego() }

// useRego gives the spec its source, and completes its grant.
func (d *Document) useRego(s *Spec) error {
	hasSettings := len(d.Settings) > 0 && string(d.Settings) != "null"
	switch {
	case hasSettings:
		return fault.New(fault.Spec, "settings: not allowed with source.rego, because a missing setting would silently disable a rule; write the values in the Rego")
	case d.Interpreter, d.Fresh, s.Grant.Limits.Pages > 0:
		return fault.New(fault.Spec, "interpreter, fresh and grant.limits.pages apply only to a Wasm module; remove them")
	case s.Grant.Limits.Fuel > maxRegoFuel:
		return fault.New(fault.Spec, "grant.limits.fuel: at most %d is allowed with source.rego", maxRegoFuel)
	}
	if err := checkRegoPhases("phases", d.Phases); err != nil {
		return err
	}
	doc := regoDocument{Rego: d.Source.Rego, Grant: s.Grant, Attach: d.Attach}
	manifest, err := doc.manifest()
	if err != nil {
		return err
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return fault.New(fault.Spec, "source.rego: %w", err)
	}
	binary := regoMagic + string(text)
	s.Source = regoSource{binary: binary, name: "rego:" + DigestOf([]byte(binary)).Short()}
	s.Grant.Phases = manifest.Phases
	s.Grant.Reads = manifest.Reads
	return nil
}

func checkRegoPhases(field string, phases []abi.Phase) error {
	for _, p := range phases {
		if p != abi.Attach && p != abi.XDS {
			return fault.New(fault.Spec, "%s: source.rego runs only in the phases attach and xds; %q needs a Wasm module", field, safetext.Escape(string(p), 100))
		}
	}
	return nil
}

// regoPhaseOf returns the phase in which a Rego translator receives a kind.
func regoPhaseOf(field, kind string) (abi.Phase, error) {
	reason := "is not supported with source.rego"
	switch {
	case slices.Contains(resourceKinds, kind):
		return abi.XDS, nil
	case kind == abi.KindTarget, field == "grant.reads" && slices.Contains(routeKinds, kind):
		return abi.Attach, nil
	case kind == "*":
		reason = "is not allowed with source.rego, whose grant is also its manifest"
	case strings.HasSuffix(kind, ".Bootstrap"):
		reason = "cannot be changed, because Envoy reads its bootstrap only at the start"
	case strings.HasPrefix(kind, "ir/"):
		reason = "belongs to the phase ir or lower, which needs a Wasm module"
	case !strings.HasPrefix(kind, "xds/"):
		reason = "needs a Wasm module, because an undefined value in Rego would silently drop the guards of such an object"
	}
	return "", fault.New(fault.Spec, "%s: %q %s; use %s or %s", field, safetext.Escape(kind, 100), reason, strings.Join(resourceKinds, ", "), abi.KindTarget)
}

// phases returns the granted phases, or else those of the written kinds and of attach. It validates the kinds.
func (d *regoDocument) phases() ([]abi.Phase, error) {
	var needed []abi.Phase
	if d.Attach != nil {
		needed = append(needed, abi.Attach)
	}
	for _, w := range d.Grant.Writes {
		p, err := regoPhaseOf("grant.writes", w.Kind)
		if err != nil {
			return nil, err
		}
		needed = append(needed, p)
	}
	for _, kind := range d.Grant.Reads {
		if _, err := regoPhaseOf("grant.reads", kind); err != nil {
			return nil, err
		}
	}
	for _, p := range needed {
		if len(d.Grant.Phases) > 0 && !slices.Contains(d.Grant.Phases, p) {
			return nil, fault.New(fault.Spec, "grant.phases: must include %s, which grant.writes or attach needs", p)
		}
	}
	phases := slices.Compact(slices.Sorted(slices.Values(slices.Concat(needed, d.Grant.Phases))))
	if len(phases) == 0 {
		return nil, fault.New(fault.Spec, "grant.writes: it is required with source.rego; list the kinds and fields that the rules change")
	}
	return phases, nil
}

func (d *regoDocument) manifest() (*abi.Manifest, error) {
	if err := checkRegoPhases("grant.phases", d.Grant.Phases); err != nil {
		return nil, err
	}
	phases, err := d.phases()
	if err != nil {
		return nil, err
	}
	// The version is not a semantic one, so no change of the text counts as a downgrade.
	m := &abi.Manifest{ABI: "1.1", Name: "rego", Version: "inline", Phases: phases, Reads: slices.Clone(d.Grant.Reads), Writes: d.Grant.Writes}
	m.Limits = d.Grant.Limits
	m.Limits.Fuel = cmp.Or(m.Limits.Fuel, defaultRegoFuel)
	if len(m.Reads) == 0 {
		for _, w := range m.Writes {
			m.Reads = append(m.Reads, w.Kind)
		}
	}
	if slices.Contains(phases, abi.Attach) {
		if m.Attach, err = d.Attach.attachment(); err != nil {
			return nil, err
		}
		// An annotation selects only the kinds in reads, so a missing kind would leave its annotated routes open.
		m.Reads = slices.Concat(m.Reads, []string{abi.KindTarget}, routeKinds)
	}
	m.Reads = slices.Compact(slices.Sorted(slices.Values(m.Reads)))
	needsHosts := slices.Contains(d.Grant.Reads, kindRouteConfig) || slices.ContainsFunc(m.Writes, mayWriteHosts)
	if slices.Contains(m.Reads, kindRouteConfig) && !needsHosts {
		m.Fields = map[string][]string{kindRouteConfig: fieldsBesideHosts}
	}
	return m, nil
}

func mayWriteHosts(w abi.Scope) bool {
	reachesHosts := func(field string) bool {
		first, _, _ := strings.Cut(strings.TrimPrefix(field, "/"), "/")
		return first == "virtualHosts" || first == "*"
	}
	return w.Kind == kindRouteConfig && (len(w.Fields) == 0 || slices.ContainsFunc(w.Fields, reachesHosts))
}

func (a *RegoAttachment) attachment() (*abi.Attachment, error) {
	if a == nil || len(a.Annotations)+len(a.Always) == 0 {
		return nil, fault.New(fault.Spec, "attach: annotations or always is required, to select the routes of the phase attach")
	}
	if slices.Contains(a.Annotations, "") {
		return nil, fault.New(fault.Spec, "attach.annotations: a prefix must not be empty; use attach.always to select all routes")
	}
	for _, kind := range a.Always {
		if !slices.Contains(routeKinds, kind) {
			return nil, fault.New(fault.Spec, "attach.always: %q must be one of %s", safetext.Escape(kind, 100), strings.Join(routeKinds, ", "))
		}
	}
	return &abi.Attachment{Annotations: a.Annotations, Always: a.Always}, nil
}

func isRegoBinary(binary []byte) bool { return bytes.HasPrefix(binary, []byte(regoMagic)) }

func inspectRego(binary []byte) (*Info, error) {
	var d regoDocument
	if err := json.Unmarshal(binary[len(regoMagic):], &d); err != nil {
		return nil, fault.New(fault.Malformed, "the stored Rego translator cannot be read: %w", err)
	}
	m, err := d.manifest()
	if err != nil {
		return nil, err
	}
	digest := DigestOf(binary)
	return &Info{Digest: digest, ManifestDigest: digest, Size: len(d.Rego), Manifest: m, Interface: &fuel.Interface{}, rego: d.Rego}, nil
}

// compileRego returns code without a Wasm runtime.
func compileRego(info *Info, pages uint32, compiler RegoCompiler) (*code, error) {
	if compiler == nil {
		return nil, fault.New(fault.Feature, "source.rego: this host has no Rego compiler")
	}
	start := time.Now()
	rules, err := compiler(info.rego)
	if err != nil {
		return nil, fault.New(codeRegoCompile, "%s", safetext.Escape(err.Error(), maxText))
	}
	return &code{info: info, guard: GuardFuel, pages: pages, rules: &meteredRules{rules: rules}, compileTime: time.Since(start)}, nil
}

// rejectUnsignedRego returns the error for a Rego translator if signatures are required.
func rejectUnsignedRego(requiresSignatures bool) error {
	if !requiresSignatures {
		return nil
	}
	return fault.New(codeRegoUnsigned, "source.rego is not allowed with --module-keys, because its text has no signature; "+
		"that flag rejects every Rego translator, so use a signed Wasm module, or remove the flag")
}

// TryRego is Try for a spec with source.rego. It returns every error for which a host rejects the spec before running it.
func TryRego(spec Spec, compiler RegoCompiler, requiresSignatures bool) (*Trial, error) {
	if err := cmp.Or(spec.check(), rejectUnsignedRego(requiresSignatures)); err != nil {
		return nil, err
	}
	from, isRego := spec.Source.(regoSource)
	if !isRego {
		return nil, fault.New(fault.Spec, "source.rego: it is required")
	}
	info, err := Verify([]byte(from.binary), nil, spec, nil, time.Time{})
	if err != nil {
		return nil, err
	}
	if err := spec.checkGrant(info.Manifest); err != nil {
		return nil, err
	}
	c, err := compileRego(info, 0, compiler)
	if err != nil {
		return nil, err
	}
	m, err := newModule(spec, c, time.Now)
	if err != nil {
		return nil, err
	}
	return &Trial{Info: info, Guard: c.guard, module: m}, nil
}
