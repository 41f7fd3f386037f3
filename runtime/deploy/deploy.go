// Package deploy holds the CRDs (crds.yaml) and the install manifest (install.yaml). Their RBAC rules are generated from the kinds
// that Chancery reads and writes.
package deploy

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"text/template"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

//go:generate go run ./generate crds.yaml install.yaml
//go:generate go run ./generate/apiext apiext.yaml beside.yaml

// CRDs are the CustomResourceDefinitions of Emissary's kinds, a YAML stream.
//
//go:embed crds.yaml
var CRDs []byte

//go:embed install.yaml.tmpl
var install string

// Install returns everything that a version needs in addition to CRDs, as a YAML stream: the namespace, the workload and OwnDefinitions.
func Install(version string) ([]byte, error) {
	t, err := template.New("install").Parse(install)
	if err != nil {
		return nil, fmt.Errorf("install manifest: %w", err)
	}
	var out bytes.Buffer
	everywhere, own := Permissions()
	err = t.Execute(&out, map[string]any{"Version": version, "Everywhere": everywhere, "Own": append(own, status.ServicePermissions()...)})
	if err != nil {
		return nil, fmt.Errorf("install manifest: %w", err)
	}
	definitions, err := installedDefinitions()
	return slices.Concat(out.Bytes(), []byte("---\n"), definitions), err
}

// installedDefinitions returns OwnDefinitions and the definition of the reports that Chancery writes.
func installedDefinitions() ([]byte, error) {
	own, err := OwnDefinitions()
	return slices.Concat(own, []byte("---\n"), tenantreport.Definition), err
}

// OwnDefinitions returns the definitions of our own kinds, a YAML stream.
func OwnDefinitions() ([]byte, error) {
	governing, err := policy.Definitions()
	if err != nil {
		return nil, err
	}
	return slices.Concat(governing, []byte("---\n"), modules.Definition), nil
}

// Permissions returns the least that the program needs: what it reads and writes everywhere, and what it needs in its own
// namespace only.
func Permissions() (everywhere, own []status.Permission) {
	read := []string{"get", "list", "watch"}
	add := func(group, resource string) {
		at := slices.IndexFunc(everywhere, func(p status.Permission) bool { return p.Group == group })
		if at < 0 {
			at, everywhere = len(everywhere), append(everywhere, status.Permission{Group: group, Verbs: read})
		}
		everywhere[at].Resources = append(everywhere[at].Resources, resource)
	}
	for _, r := range kube.Resources() {
		add(r.Group, r.Name)
	}
	add("apiextensions.k8s.io", "customresourcedefinitions")
	for _, p := range status.Permissions() {
		if p.Own {
			own = append(own, p)
		} else {
			everywhere = append(everywhere, p)
		}
	}
	for _, p := range webhook.Permissions() {
		if p.Own {
			own = append(own, p)
		} else {
			everywhere = append(everywhere, p)
		}
	}
	return everywhere, append(own,
		status.Permission{Resources: []string{"secrets"}, Verbs: []string{"get", "update", "delete"}, Names: replicas.SecretNames(), Own: true},
		status.Permission{Group: "coordination.k8s.io", Resources: []string{"leases"}, Verbs: []string{"list", "delete"}, Own: true})
}
