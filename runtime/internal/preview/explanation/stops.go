package explanation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
)

type skippedPolicy struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// AddSkipped lists the policies that were not evaluated on the object.
func (e *Object) AddSkipped(a *policies.Admitter, o *snapshot.Object) {
	for _, p := range a.Policies() {
		wasAsked := slices.ContainsFunc(e.Asked, func(asked evaluatedPolicy) bool { return asked.ID == p.ID })
		if !wasAsked {
			e.Skipped = append(e.Skipped, skippedPolicy{p.ID, a.WhySkipped(p, o)})
		}
	}
}

// writeEvaluations prints a policy's print calls, and its rules without a result, for each input.
func (e *Object) writeEvaluations(b *strings.Builder, policy string) {
	own := slices.DeleteFunc(slices.Clone(e.Evaluations), func(one engine.Replay) bool { return one.Policy != policy })
	for _, one := range own {
		indent := "    "
		if len(own) > 1 && len(one.Prints)+len(one.Stops) > 0 {
			reportformat.Linef(b, "%sfor %s", indent, describeInput(one.Input))
			indent += "  "
		}
		for _, line := range one.Prints {
			reportformat.Linef(b, "%sprint %s", indent, line)
		}
		writeStops(b, indent, one.Stops)
	}
}

// describeInput distinguishes the inputs of one object.
func describeInput(input any) string {
	field := func(path ...string) any {
		value := input
		for _, name := range path {
			object, _ := value.(map[string]any)
			value = object[name]
		}
		return value
	}
	switch {
	case field("route", "match") != nil:
		return fmt.Sprintf("the route %v on ports %v", field("route", "match", "path"), field("route", "ports"))
	case field("route") != nil:
		return fmt.Sprintf("the route on ports %v", field("route", "ports"))
	case field("host") != nil:
		return fmt.Sprintf("the host %v on ports %v", field("host", "name"), field("host", "ports"))
	}
	return "the object"
}

func writeStops(b *strings.Builder, indent string, stops []engine.Stop) {
	for _, s := range stops {
		verb := "stopped"
		if s.Holds {
			verb = "holds"
		}
		reportformat.Linef(b, "%s%s %s at %s: %s", indent, s.Rule, verb, s.At, s.Expression)
		for _, value := range s.Values {
			reportformat.Linef(b, "%s  %s", indent, value)
		}
		writeStops(b, indent+"  ", s.Causes)
	}
}
