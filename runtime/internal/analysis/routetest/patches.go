package routetest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// patchedOnTheWay returns an unknown result if the request passes a patch before its backend, and otherwise nil.
func (p *Predictor) patchedOnTheWay(t *simulator.Trace, chain *ir.FilterChain, o *simulator.Outcome) *response {
	if p.patches == nil {
		return nil
	}
	patches := p.patches.Everywhere()
	if t.Listener != nil {
		patches = append(patches, p.patches.OnConnection(t.Listener.Name, chain)...)
	}
	if t.VirtualHost != nil {
		patches = append(patches, p.patches.OnRoute(t.RouteConfig, t.VirtualHost.Name, cmp.Or(o.Matched, o.Preempted))...)
	}
	if len(patches) > 0 {
		return &response{unknown: unknownRoute, reason: describePatch(patches[0])}
	}
	if o.Matched == nil {
		return nil
	}
	return p.patchedAtClusters(xdswrites.GuardServers(chain, o.Matched)...)
}

// patchedAtClusters returns an unknown result if one of the clusters has a patch, and otherwise nil.
func (p *Predictor) patchedAtClusters(names ...string) *response {
	patches := p.patches.OnClusters(names...)
	// A replay compares the routing and the guards, which precede the cluster. An undecided line would hide their changes.
	if len(patches) == 0 || p.ignoresResponseFilters {
		return nil
	}
	return &response{unknown: unknownResponse, reason: describePatch(patches[0])}
}

// maxPatchLines keeps the patches of a large host from hiding the trace.
const maxPatchLines = 20

func (p *Predictor) patchesOn(t *simulator.Trace) (lines []string) {
	if p.patched == nil {
		return nil
	}
	describer := plan.New(p.patched)
	listener, host := cmp.Or(t.Listener, &simulator.Step{}).Name, cmp.Or(t.VirtualHost, &simulator.Step{}).Name
	for _, o := range t.Outcomes {
		for _, line := range describer.PatchesOn(listener, p.filterChain(t), host, cmp.Or(o.Matched, o.Preempted)) {
			if !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	if len(lines) > maxPatchLines {
		return append(lines[:maxPatchLines], fmt.Sprintf("%d more; explain --object lists all", len(lines)-maxPatchLines))
	}
	return lines
}

func describePatch(p *xdswrites.Patch) string {
	return fmt.Sprintf("translator %s patches %s on the request's way", p.Module, p.Field())
}

// IgnoredText returns the assumption about translators with the annotation for tests, as a clause.
func IgnoredText(translators []string) string {
	return fmt.Sprintf("the patches of %s change no result (%s)", strings.Join(translators, ", "), xdswrites.IgnoreAnnotation)
}
