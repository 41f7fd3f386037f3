package settings

import (
	"errors"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
)

// FromValues is like Load for values that are given by name. It uses nothing of this machine: neither the environment, nor the
// settings file, nor a default for state-dir. Errors name the source.
func FromValues(values map[string]string, source string) (*Settings, error) {
	s := &Settings{origins: map[string]Origin{}}
	var problems []error
	for _, d := range definitions {
		o := Origin{Name: d.Name, Value: d.Default, Source: "default"}
		if d.Name == "cluster-domain" {
			o.Value = destination.DefaultClusterDomain
		}
		if value, isSet := values[d.Name]; isSet {
			o.Value, o.Source = value, source
		}
		problems = append(problems, s.record(d, o, d.read(s, o.Value)))
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if _, known := s.origins[name]; !known {
			problems = append(problems, &Problem{Source: source, Value: name, Reason: "is not a known setting", Want: suggest(name)})
		}
	}
	s.StateDir = values["state-dir"]
	return s.finish(problems)
}

// record stores the origin of a setting, and returns the error from reading it as a Problem.
func (s *Settings) record(d *Definition, o Origin, err error) error {
	o.Value = snapshot.RedactURLs(o.Value)
	s.origins[d.Name] = o
	if err != nil {
		return &Problem{Setting: d.Name, Source: o.Source, Value: o.Value, Reason: err.Error(), Want: d.Want}
	}
	return nil
}

func (s *Settings) finish(problems []error) (*Settings, error) {
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	s.ShutdownGrace = min(s.ShutdownGrace, s.DrainTime)
	s.applyIPv6Defaults()
	return s, nil
}
