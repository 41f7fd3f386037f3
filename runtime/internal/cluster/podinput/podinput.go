// Package podinput describes the input of a gateway that is not an object of its cluster: --policies, --modules and the manifest
// directories. Pods publish it, so that a command with --cluster can load the bundled Wasm modules, and name everything else that
// it lacks.
package podinput

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
)

// Input has names, but no path, URL or code, because those can hold credentials.
type Input struct {
	// IsLoading is set until the pod has read its input. The other fields are empty then.
	IsLoading   bool         `json:"loading,omitempty"`
	Translators []Translator `json:"translators,omitempty"`
	// Policies are the result of PolicyNames.
	Policies []Name `json:"policies,omitempty"`
	// HasPolicySources is set with --policies, which can also supply only Tenants or data.
	HasPolicySources bool `json:"policySources,omitempty"`
	// HasManifests is set if the manifest directories have objects of other kinds.
	HasManifests bool `json:"manifests,omitempty"`
}

// Name identifies a Policy, a Rego package or a translator.
type Name struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// Translator is a translator of --modules, which has no namespace, or of a manifest directory.
type Translator struct {
	Name
	// Bundled is the spec of a bundled Wasm module, and nil for every other translator.
	Bundled *wasm.Document `json:"bundled,omitempty"`
}

// maxSettingsBytes keeps the Lease below the size limit of annotations.
const maxSettingsBytes = 32 << 10

// TranslatorOf returns the published form of a spec.
func TranslatorOf(s wasm.Spec) Translator {
	namespace, name := path.Split(s.Name)
	t := Translator{Name: Name{strings.TrimSuffix(namespace, "/"), name}}
	file := imagePathOf(s.Source)
	if file != "" && s.Invalid == nil && len(s.Settings) <= maxSettingsBytes {
		t.Bundled = &wasm.Document{Source: wasm.SourceDocument{File: file}, Phases: s.Phases, Grant: &s.Grant,
			Settings: s.Settings, FailurePolicy: s.Failure, Priority: s.Priority}
	}
	return t
}

// ReportKey is the key of ForTenants among the settings of a TenantReport. Every version of its CRD accepts it there.
const ReportKey = "translators"

// ForTenants returns the translators as JSON. Of one with a map among its settings, it has only the name, because such maps
// hold the platform's address ranges and other teams' client IDs.
func ForTenants(translators []Translator) string {
	shown := append([]Translator{}, translators...)
	for i, t := range shown {
		if t.Bundled != nil && hasFilledMap(t.Bundled.Settings) {
			shown[i].Bundled = nil
		}
	}
	text, _ := json.Marshal(shown) // The settings were decoded from JSON.
	return string(text)
}

func hasFilledMap(settings json.RawMessage) bool {
	var values map[string]any
	_ = json.Unmarshal(settings, &values) // Anything but an object has no settings.
	for _, value := range values {
		if entries, _ := value.(map[string]any); len(entries) > 0 {
			return true
		}
	}
	return false
}

var packageClause = regexp.MustCompile(`(?m)^\s*package\s+([^\s#;]+)`)

// PolicyNames returns the Policy objects and the Rego packages of a supply, which may be nil. It leaves out tests and libraries.
func PolicyNames(s *policies.Supply) (names []Name) {
	if s == nil {
		return nil
	}
	for _, m := range s.Modules {
		clause := packageClause.FindSubmatch(m.Text)
		if clause == nil || m.IsTest() || m.Object != nil {
			continue
		}
		if name := string(clause[1]); !strings.HasPrefix(name, "chancery.lib.") {
			names = append(names, Name{Name: name})
		}
	}
	for _, o := range s.Objects {
		if o.GroupKind() == policy.KindPolicy {
			names = append(names, Name{o.Namespace, o.Name})
		}
	}
	slices.SortFunc(names, func(a, b Name) int { return a.Ref(policy.KindPolicy).Compare(b.Ref(policy.KindPolicy)) })
	return slices.Compact(names)
}

// Ref returns the name as that of an object, which diagnostics and --allow-unchecked use.
func (n Name) Ref(kind snapshot.GroupKind) snapshot.Ref {
	return snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: n.Namespace, Name: n.Name}
}
