package emissary

import (
	"math"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// outlierDetection reads the key outlier_detection: a boolean, or an object with settings.
func (r *reader) outlierDetection() *ir.OutlierDetection {
	const key = "outlier_detection"
	if _, isObject := r.values[key].(map[string]any); !isObject {
		var enabled bool
		if r.flag(key, &enabled); enabled {
			return &ir.OutlierDetection{}
		}
		return nil
	}
	o := r.object(key)
	errors5xx, _ := o.number("consecutive_5xx", 1, math.MaxUint32)
	percent, _ := o.number("max_ejection_percent", 1, 100)
	out := &ir.OutlierDetection{Consecutive5xx: uint32(errors5xx), MaxEjectionPercent: uint32(percent)}
	out.IntervalMillis, _ = o.number("interval_ms", 100, math.MaxInt32)
	out.BaseEjectionMillis, _ = o.number("base_ejection_time_ms", 1, math.MaxInt32)
	o.warnUnknownKeys()
	return out
}

// outlierDetection applies a Mapping's field. The CRD defines it as a string, so it holds the settings as YAML text.
// Emissary serves a Mapping whatever the text is, so invalid text is only a warning.
func (l *translation) outlierDetection(c *ir.Cluster, text string) {
	const path = "spec.outlier_detection"
	var value any = text
	var flat map[string]string // A flat map cannot grow through YAML aliases.
	if len(text) <= 1024 && yaml.Unmarshal([]byte(text), &flat) == nil {
		settings := map[string]any{}
		for k, v := range flat {
			settings[k] = v
		}
		value = settings
	}
	r := &reader{l: l.dryRun(l.o), path: "spec", values: map[string]any{"outlier_detection": value}}
	detection := r.outlierDetection()
	if found := r.l.out.Diagnostics; len(found) > 0 {
		l.warn(codeMappingNoEffect, path, "has no effect: "+found[0].Message, `write "true", or settings such as "{consecutive_5xx: 3}"`)
		return
	}
	c.OutlierDetection = detection
	if detection != nil && (c.ClusterIP != "" || c.Discovery == ir.DiscoveryStatic || c.Discovery == ir.DiscoveryLogicalDNS) {
		l.warn(codeClusterHealth, path, "has no effect: the backend has only one address", "set resolver: endpoint")
	}
}
