package emissary

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const attributionFieldsKey = "attribution_log_fields"

// withAttribution returns the access log to use. With traffic attribution, that has only the fields to add to those of the back end.
func (r *reader) withAttribution(log ir.AccessLog) ir.AccessLog {
	noteIfSet := func(key, message, help string) {
		if _, set := r.get(key); set {
			r.l.report(snapshot.Info, codeModuleNoEffect, r.path+"."+key, message, help)
		}
	}
	fields := r.addedLogFields(attributionFieldsKey, irname.AttributionLogFields) // A check without the setting validates them too.
	if !r.l.f.options.Attribution {
		noteIfSet(attributionFieldsKey, "has an effect only with traffic attribution", "set --traffic-attribution, or the chart value trafficAttribution")
		return log
	}
	noteIfSet("envoy_log_format", "has no effect, because traffic attribution replaces the log format", "add your own fields with "+attributionFieldsKey)
	if fields == nil {
		fields = r.s.defaults.logFields
	}
	return ir.AccessLog{Type: log.Type, Path: log.Path, Level: log.Level, RouteLevels: log.RouteLevels, JSON: fields}
}

// addedLogFields returns the valid entries of a map from log fields to formats. reserved are the fields of traffic attribution.
func (r *reader) addedLogFields(key string, reserved []string) map[string]string {
	object := r.object(key)
	if object == nil {
		return nil
	}
	fields := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(object.values)) {
		format := ""
		object.text(name, &format)
		switch err := httptext.CheckFormat(format); {
		case slices.Contains(reserved, name):
			object.invalid(name, "the attribution log already has this field", "use another name")
		case err != nil:
			object.invalid(name, err.Error(), "use a format such as %REQ(X-PLAN)%")
		case format != "":
			fields[name] = format
		}
	}
	return fields
}
