package wasm

import (
	"encoding/json/v2"
	"fmt"
	"unicode/utf8"

	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// Limits of a response.
const (
	maxOperations  = 100_000
	maxDiagnostics = 1_000
	maxText        = 1_000
	maxName        = 1_000
)

// parseResponse decodes and validates a module's response. It rejects unknown and duplicate members, invalid UTF-8 and incomplete
// operations. It escapes all text that is displayed to users.
func parseResponse(output []byte) (*abi.Response, error) {
	r := &abi.Response{}
	if len(output) == 0 {
		return r, nil
	}
	if err := json.Unmarshal(output, r, json.RejectUnknownMembers(true)); err != nil {
		return nil, fault.New(fault.Output, "%s", safetext.Escape(jsonerror.Explain(err).Error(), 500))
	}
	if r.Error != nil {
		text := safetext.Escape(r.Error.Message, maxText)
		if r.Error.Code != "" {
			text = safetext.Escape(r.Error.Code, 100) + ": " + text
		}
		return nil, fault.New(fault.Guest, "%s", text)
	}
	if len(r.Operations) > maxOperations || len(r.Diagnostics) > maxDiagnostics {
		return nil, fault.New(fault.Output, "%d operations and %d diagnostics; %d and %d are allowed", len(r.Operations), len(r.Diagnostics), maxOperations, maxDiagnostics)
	}
	for n := range r.Operations {
		o := &r.Operations[n]
		if problem := checkOperation(o); problem != "" {
			return nil, fault.New(fault.Output, "operations[%d]: %s", n, problem)
		}
		o.Reason = safetext.Escape(o.Reason, maxText)
	}
	for n := range r.Diagnostics {
		d := &r.Diagnostics[n]
		if d.Severity != "error" && d.Severity != "warning" && d.Severity != "info" {
			return nil, fault.New(fault.Output, "diagnostics[%d].severity: %q must be one of error, warning and info", n, safetext.Escape(d.Severity, 100))
		}
		d.Message, d.Help, d.Path = safetext.Escape(d.Message, maxText), safetext.Escape(d.Help, maxText), safetext.Escape(d.Path, maxText)
		if c := d.Cause; c != nil {
			c.Message, c.Path = safetext.Escape(c.Message, maxText), safetext.Escape(c.Path, maxText)
		}
	}
	return r, nil
}

// checkUnresolved rejects an unresolved reference that would close no route, or that an older host could not read.
func checkUnresolved(diagnostics []abi.Diagnostic, m *abi.Manifest, phase abi.Phase) error {
	closesRoutes := phase == abi.Lower || phase == abi.Attach
	for n, d := range diagnostics {
		switch {
		case !d.Unresolved:
		case m.ABI == "1.0":
			return fault.New(fault.Output, `diagnostics[%d].unresolved: requires "abi": "1.1" in the manifest`, n)
		case d.Severity != "error", d.Item == nil, !closesRoutes:
			return fault.New(fault.Output, "diagnostics[%d].unresolved: requires the severity error, an item, and phase lower or attach", n)
		}
	}
	return nil
}

// checkOperation returns a message if the operation is malformed, and "" otherwise.
func checkOperation(o *abi.Operation) string {
	switch {
	case o.Kind == "" || o.Name == "":
		return "kind and name are required"
	case o.Reason == "":
		return "reason is required"
	case len(o.Kind) > maxName || len(o.Name) > maxName || len(o.Namespace) > maxName:
		return fmt.Sprintf("kind, namespace or name is longer than %d bytes", maxName)
	case !printable(o.Kind) || !printable(o.Name) || !printable(o.Namespace):
		return "kind, namespace or name has characters that cannot be printed"
	}
	value, steps, origin := o.Value != nil, len(o.Patch) > 0, o.Origin != nil
	var need, have [3]bool
	have = [3]bool{value, steps, origin}
	switch o.Op {
	case abi.Add:
		need = [3]bool{true, false, true}
	case abi.Replace:
		need = [3]bool{true, false, false}
	case abi.Patch:
		need = [3]bool{false, true, false}
	case abi.Remove:
	default:
		return fmt.Sprintf("op: %q must be one of add, replace, patch and remove", safetext.Escape(string(o.Op), 100))
	}
	for i, part := range []string{"value", "patch", "origin"} {
		switch {
		case need[i] && !have[i]:
			return fmt.Sprintf("%s is required for %s", part, o.Op)
		case !need[i] && have[i]:
			return fmt.Sprintf("%s is not allowed in %s", part, o.Op)
		}
	}
	for i, s := range o.Patch {
		switch s.Op {
		case abi.Add, abi.Replace:
			if s.Value == nil {
				return fmt.Sprintf("patch[%d].value is required for %s", i, s.Op)
			}
		case abi.Remove:
			if s.Value != nil {
				return fmt.Sprintf("patch[%d].value is not allowed in remove", i)
			}
		default:
			return fmt.Sprintf("patch[%d].op: %q must be one of add, replace and remove", i, safetext.Escape(string(s.Op), 100))
		}
	}
	return ""
}

func printable(s string) bool { return utf8.ValidString(s) && safetext.Escape(s, 2*maxName) == s }
