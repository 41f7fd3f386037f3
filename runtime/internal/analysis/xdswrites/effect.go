package xdswrites

import (
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file applies the table of fields to a patch.

func effectOf(p *Patch) effect {
	if p.NewParent != "" && selectsProtocol(parsePath(p.NewParent)) {
		return unlisted
	}
	path := parsePath(p.Path)
	found := effectAt(p, path, field.contains)
	if found == harmless || len(p.Created) == 0 || selectsProtocol(path) {
		return found
	}
	// A new object, such as http2ProtocolOptions around a window size, has the effect of its content.
	content := harmless
	for _, leaf := range p.Created {
		content = max(content, effectAt(p, parsePath(leaf), field.containsOrIsInside))
	}
	return min(found, content)
}

// selectsProtocol reports whether creating the object at path can change a cluster's protocol. An HTTP/2 window in a new
// explicitHttpConfig switches an HTTP/1 backend to HTTP/2.
func selectsProtocol(path []string) bool {
	return slices.Contains(path, "typedextensionprotocoloptions") && path[len(path)-1] != "commonhttpprotocoloptions"
}

// effectAt returns the least effect of the fields that match a path of the patch.
func effectAt(p *Patch, path []string, matches func(field, []string) bool) effect {
	least := unlisted
	for _, f := range fieldsByType()[resourceType(p.Written)] {
		if matches(f, path) && f.acceptsValue(p) {
			least = min(least, f.effect)
		}
	}
	return least
}

// field is one path of the table.
type field struct {
	path   []string
	effect effect
	// elements is that of an insertionRow, and nil for other rows.
	elements []string
}

var fieldsByType = sync.OnceValue(func() map[string][]field {
	all := map[string][]field{}
	add := func(r row, elements []string) {
		for _, p := range r.parents {
			for name := range strings.FieldsSeq(r.fields) {
				all[p.resourceType] = append(all[p.resourceType], field{parsePath(p.path + "/" + name), r.effect, elements})
			}
		}
	}
	for _, r := range table {
		add(r, nil)
	}
	for _, r := range insertions {
		add(r.row, r.elements)
	}
	return all
})

// acceptsValue reports whether the patch meets the field's condition on values.
func (f field) acceptsValue(p *Patch) bool {
	if f.elements == nil {
		return true
	}
	if !p.inserts() || len(p.steps) != len(f.path)+1 {
		return false
	}
	if header, isText := decode(p.After).(string); isText {
		return slices.Contains(f.elements, strings.ToLower(header))
	}
	filter, _ := decode(p.After).(map[string]any)
	config, _ := member(filter, "typedConfig").(map[string]any)
	typeURL, _ := config["@type"].(string)
	return slices.Contains(f.elements, strings.TrimPrefix(typeURL, "type.googleapis.com/"))
}

// member returns a field in either spelling, or nil.
func member(object map[string]any, name string) any {
	for key, value := range object {
		if fold(key) == fold(name) {
			return value
		}
	}
	return nil
}

// parsePath splits a JSON pointer. It drops case and underscores, because protobuf JSON has two spellings.
func parsePath(pointer string) []string { return strings.Split(fold(pointer), "/")[1:] }

// contains reports whether the path is at or below the field.
func (f field) contains(path []string) bool {
	return len(path) >= len(f.path) && matchesAll(f.path, path[:len(f.path)])
}

// containsOrIsInside also accepts a leaf that is a message above the field, which is then empty. A list is a leaf whatever it holds.
func (f field) containsOrIsInside(leaf []string) bool {
	if len(leaf) >= len(f.path) {
		return f.contains(leaf)
	}
	isList := f.path[len(leaf)] == "*"
	return !isList && matchesAll(f.path[:len(leaf)], leaf)
}

func matchesAll(patterns, segments []string) bool {
	return slices.EqualFunc(patterns, segments, func(pattern, segment string) bool { return pattern == "*" || pattern == segment })
}

// markFailOpenServers rates no patch of an auth server that fails open as harmless. A keepalive timeout of 1 ms, or a tiny buffer,
// makes its calls fail, and requests then pass.
func (x *Index) markFailOpenServers() {
	mark := func(cluster string) {
		for _, p := range x.OnClusters(cluster) {
			p.effect = max(p.effect, unpredicted)
		}
	}
	for r := range ir.AllRoutes(x.program.RouteConfigs) {
		for _, f := range r.Features {
			if auth := f.ExternalAuth; auth != nil && auth.FailOpen {
				mark(auth.Service.Cluster)
			}
		}
	}
	for _, l := range x.program.Listeners {
		for _, chain := range l.Chains {
			if chain.HTTP == nil {
				continue
			}
			for _, f := range chain.HTTP.Filters {
				if auth, isAuth := f.Config.(*ir.ExtAuthz); isAuth && auth.FailureModeAllow {
					mark(auth.Cluster)
				}
			}
		}
	}
}
