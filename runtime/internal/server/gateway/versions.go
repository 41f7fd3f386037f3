package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/proof"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// maxNamedNodes is the number of proxies that a diagnostic names. The others are counted.
const maxNamedNodes = 3

// versionDiagnostics reports the connected proxies whose Envoy is unsupported, and the features that older versions lack. Each
// missing feature is reported once for all proxies.
func versionDiagnostics(nodes []xds.NodeStatus, s *snapshot.Snapshot) []snapshot.Diagnostic {
	type lack struct{ text, kind, name string }
	origins, affected := map[lack][]ir.Origin{}, map[lack][]string{}
	var all []lack
	var unsupported []string
	for _, n := range nodes {
		if n.Version != "" && !supervisor.Supported(n.Version) {
			unsupported = append(unsupported, fmt.Sprintf("%s (%s)", n.ID, n.Version))
		}
		for _, t := range n.Types {
			for _, l := range t.Lacks {
				k := lack{l.Text, t.Type, l.Name}
				if _, known := origins[k]; !known {
					all = append(all, k)
				}
				origins[k] = l.Origins
				affected[k] = append(affected[k], fmt.Sprintf("%s (%s)", n.ID, n.Version))
			}
		}
	}
	slices.SortFunc(all, func(a, b lack) int {
		return cmp.Or(strings.Compare(a.kind, b.kind), strings.Compare(a.name, b.name), strings.Compare(a.text, b.text))
	})
	var found []snapshot.Diagnostic
	for _, k := range all {
		found = append(found, proof.Diagnostics(envoy.TooOld, "on Envoy "+formatNodes(affected[k])+", "+k.text, envoy.TooOld.Cure, origins[k], s)...)
	}
	if len(unsupported) > 0 {
		found = append(found, proof.Diagnostics(proof.Outdated, "a connected proxy runs Envoy "+formatNodes(unsupported), proof.Outdated.Cure, nil, s)...)
	}
	for i := range found {
		found[i].Severity = snapshot.Warning
	}
	return found
}

// formatNodes lists the first proxies and counts the others.
func formatNodes(nodes []string) string {
	slices.Sort(nodes)
	return abbreviate.List(slices.Compact(nodes), ", ", maxNamedNodes)
}
