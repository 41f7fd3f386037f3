package gatewaytest

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// WithOverrides keeps only the last flag of each setting, so that a test can replace the defaults of its fixture.
func WithOverrides(args []string) []string {
	definitions := map[string]*settings.Definition{}
	for _, group := range settings.Groups() {
		for _, d := range group.Settings {
			definitions["--"+d.Name] = d
		}
	}
	var parts [][]string
	last := map[*settings.Definition]int{}
	for len(args) > 0 {
		name, _, hasValue := strings.Cut(args[0], "=")
		d := definitions[name]
		length := 1
		if d != nil && !d.Bool && !hasValue {
			length = min(2, len(args))
		}
		if earlier, isRepeated := last[d]; isRepeated && d != nil {
			parts[earlier] = nil
		}
		last[d] = len(parts)
		parts = append(parts, args[:length])
		args = args[length:]
	}
	return slices.Concat(parts...)
}
