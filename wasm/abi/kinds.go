package abi

// Kinds names some of the kinds in a manifest's Reads and Writes.
type Kinds struct {
	Reads  []string `json:"reads,omitempty"`
	Writes []string `json:"writes,omitempty"`
}

// LowerOptions describe a kind that a module translates in phase Lower.
type LowerOptions struct {
	// Guards is false if objects of the kind never limit access. The default is true.
	Guards *bool `json:"guards,omitempty"`
	// Unit is UnitObject or UnitNamespace, and requires FeatureLookup. With that feature, a kind without a Unit gets no call.
	Unit string `json:"unit,omitempty"`
}

// MayGuard reports whether objects of a kind can limit access, so that a failure to translate one must close its targets.
func (m *Manifest) MayGuard(kind string) bool {
	guards := m.Lower[kind].Guards
	return guards == nil || *guards
}
