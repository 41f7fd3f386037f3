package wasm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// FailurePolicy determines what happens to a unit when a module fails on it.
type FailurePolicy string

// The failure policies.
const (
	// OnFailureKeep: the unit keeps the module's last successful output. A unit without such output is blocked.
	OnFailureKeep FailurePolicy = "keep_last_output"
	// OnFailureSkip: the unit is compiled without the module. This fails open, so it suits only modules that enforce nothing.
	OnFailureSkip FailurePolicy = "skip"
	// OnFailureBlock: the unit is not updated, and the served configuration stays.
	OnFailureBlock FailurePolicy = "block"
)

// action returns the evaluator's fallback as a Failure.Action. hasOutput means that the module has succeeded on the unit before.
func (p FailurePolicy) action(hasOutput bool) FailurePolicy {
	class := snapshot.Invalid
	if p == OnFailureSkip {
		class = snapshot.Notice
	}
	names := [...]FailurePolicy{snapshot.FailClosed: OnFailureBlock, snapshot.UsePrevious: OnFailureKeep, snapshot.DropPart: OnFailureSkip}
	return names[class.Fallback(hasOutput && cmp.Or(p, OnFailureKeep) == OnFailureKeep)]
}

// Grant lists the permissions that the operator gives a module. A module may do only what both its manifest and its grant allow.
type Grant struct {
	Phases []abi.Phase `json:"phases"`
	// Reads and Writes list kinds as in the manifest. "*" matches every kind.
	Reads  []string    `json:"reads"`
	Writes []abi.Scope `json:"writes,omitempty"`
	// Namespaces lists the namespaces whose units and items the module receives. "*" matches all.
	Namespaces []string   `json:"namespaces"`
	Limits     abi.Limits `json:"limits,omitzero"`
	// Status lists the custom kinds whose objects get conditions.
	Status []string `json:"status,omitempty"`
}

// WithDefault returns fallback, with the limits and status of g, if g sets nothing else. A partial grant is never widened.
func (g Grant) WithDefault(fallback Grant) Grant {
	if g.Phases != nil || g.Reads != nil || g.Writes != nil || g.Namespaces != nil {
		return g
	}
	fallback.Limits = cmp.Or(g.Limits, fallback.Limits)
	if g.Status != nil {
		fallback.Status = g.Status
	}
	return fallback
}

// Shadow limits how much a candidate may differ from the live version on recorded inputs. The zero value means no limit.
type Shadow struct {
	// MaxChanged is the greatest number of recorded units whose result may differ from the live module's.
	MaxChanged int `json:"maxChanged,omitempty"`
	// MaxSlowdown is the greatest factor by which time or fuel may exceed the live module's.
	MaxSlowdown float64 `json:"maxSlowdown,omitempty"`
	// HoldWidening asks Config.Review to hold a version that widens access. Spec.Force does not override it.
	HoldWidening bool `json:"holdWidening,omitempty"`
}

// Spec is the operator's configuration of one module.
type Spec struct {
	// Name identifies the configuration. It may differ from the name in the module's manifest.
	Name   string
	Source source.Source
	// Digest pins the module. Remote sources other than registries need it.
	Digest *Digest
	// Phases limits the phases in which the module runs; none means all of its manifest.
	Phases   []abi.Phase
	Grant    Grant
	Settings json.RawMessage
	Failure  FailurePolicy
	// Priority orders the modules of a phase. Lower priorities run first, so the higher one wins if two modules write a field.
	Priority int
	// Interpreter selects GuardInterpreter, which enforces only the deadline.
	Interpreter bool
	// Fresh gives every call an instance of its own.
	Fresh  bool
	Shadow Shadow
	// Force allows downgrades and ignores the limits of Shadow.
	Force bool
	// Origin identifies the place that configures the module. The host stores it for Host.Accepted.
	Origin string
	// Invalid is set if the module is configured but its configuration cannot be read. The last accepted version stays live.
	Invalid error
	// OnCall, if set, receives the escaped lines that each call printed and logged, and its error. Calls can be concurrent.
	OnCall func(printed, logged []string, err error) `json:"-"`
	// KeepValues records the old and new value of each Write.
	KeepValues bool `json:"-"`
	// OnInput, if set, receives the input of each evaluation of a Rego translator, as JSON. Calls can be concurrent.
	OnInput func(item abi.Origin, input []byte) `json:"-"`
}

// check validates the spec.
func (s *Spec) check() error {
	bad := func(field, format string, args ...any) error {
		return fault.New(fault.Spec, "%s: %s", field, fmt.Sprintf(format, args...))
	}
	_, fromRegistry := s.Source.(*source.Registry)
	switch {
	case s.Invalid != nil:
		return s.Invalid
	case s.Name == "":
		return bad("name", "must not be empty")
	case s.Source == nil:
		return bad("source", "must not be empty")
	case s.Failure != "" && s.Failure != OnFailureKeep && s.Failure != OnFailureSkip && s.Failure != OnFailureBlock:
		return bad("failurePolicy", "%q must be one of keep_last_output, skip and block", safetext.Escape(string(s.Failure), 100))
	case s.Source.Remote() && s.Digest == nil && !fromRegistry:
		return fault.New(fault.NoDigest, "sha256: it is required for the remote source %s", s.Source)
	}
	if len(s.Grant.Phases) > 0 && s.Grant.Namespaces == nil {
		return bad("grant.namespaces", `it is required; list the namespaces that the translator applies to, or "*" for all`)
	}
	for i, w := range s.Grant.Writes {
		if w.Kind == "*" {
			w.Kind = "Any"
		}
		if path, err := checkScope(w); err != nil {
			return bad(fmt.Sprintf("grant.writes[%d].%s", i, path), "%s", err)
		}
	}
	for i, p := range slices.Concat(s.Phases, s.Grant.Phases) {
		if err := checkPhase(p); err != nil {
			return bad(fmt.Sprintf("phases[%d]", i), "%s", err)
		}
	}
	return nil
}

// Permit returns nil when the spec grants everything that the manifest requires.
func Permit(m *abi.Manifest, s Spec) error { return s.checkGrant(m) }

// checkGrant returns an error unless the spec grants everything that the manifest requires.
func (s *Spec) checkGrant(m *abi.Manifest) error {
	for _, p := range m.Phases {
		if !slices.Contains(s.Grant.Phases, p) && (len(s.Phases) == 0 || slices.Contains(s.Phases, p)) {
			return fault.New(fault.Grant, "the module runs in phase %s; grant.phases does not include it", p)
		}
	}
	for _, p := range s.Phases {
		if !slices.Contains(m.Phases, p) {
			return fault.New(fault.Grant, "phases: the translator has no phase %s", p)
		}
	}
	for _, k := range m.Reads {
		if !s.Grant.allowsRead(k) && !slices.Contains(m.Optional.Reads, k) {
			return fault.New(fault.Grant, "the translator reads %s; grant.reads does not include it", k)
		}
	}
	for _, k := range s.Grant.Status {
		if kind, group, _ := strings.Cut(k, "."); kind == strings.ToLower(kind) || group == "" {
			return fault.New(fault.Grant, "grant.status: %q must be a kind with its group, such as App.example.com", k)
		}
	}
	for _, w := range m.Writes {
		if !s.Grant.allowsWrite(w.Kind) && !slices.Contains(m.Optional.Writes, w.Kind) {
			return fault.New(fault.Grant, "the module writes %s; grant.writes does not include it", w.Kind)
		}
	}
	return nil
}

// guard selects the guard for a module. It fails if the module needs metering and cannot be metered.
func (s *Spec) guard(i *Info) (Guard, error) {
	switch {
	case s.Interpreter:
		return GuardInterpreter, nil
	case i.Unmetered != nil:
		return "", i.Unmetered
	default:
		return GuardFuel, nil
	}
}

// pinned reports whether the spec selects exact bytes.
func (s *Spec) pinned() bool {
	registry, ok := s.Source.(*source.Registry)
	return s.Digest != nil || ok && registry.Pinned()
}

// sameRegistry reports whether both sources pull the same reference in the same way.
func sameRegistry(a, b source.Source) bool {
	x, _ := a.(*source.Registry)
	y, _ := b.(*source.Registry)
	return x != nil && y != nil && x.Reference == y.Reference && x.Access == y.Access && x.Cosign == y.Cosign
}
