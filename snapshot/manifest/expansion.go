package manifest

import (
	"bytes"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// nodeSize is the number of bytes that a node counts in addition to its text, so that empty nodes are not free.
const nodeSize = 4

// expansionLimit returns the size to which an input of the given size may expand, in bytes.
func expansionLimit(size int) int { return min(100*size, 4<<20+10*size, 2*MaxFile) }

// expansion measures a YAML document with its aliases expanded. It visits each node once.
type expansion struct {
	limit int
	// anchors holds the size of each anchored node that has been measured completely.
	anchors map[*yaml.Node]int
}

// checkExpansion rejects a document whose aliases and merge keys expand beyond the limit for its size, or form a cycle.
func checkExpansion(root *yaml.Node, size int) *problem {
	e := expansion{limit: expansionLimit(size), anchors: map[*yaml.Node]int{}}
	_, p := e.measure(root)
	return p
}

// measure returns the expanded size of a node.
func (e *expansion) measure(n *yaml.Node) (int, *problem) {
	if n.Kind == yaml.AliasNode {
		size, complete := e.anchors[n.Alias]
		if !complete {
			return 0, &problem{code: TooDeep, line: n.Line - 1, message: "the alias *" + n.Value + " refers to a value that contains it",
				help: "remove the alias"}
		}
		return size, nil
	}
	total := nodeSize + len(n.Value)
	for _, c := range n.Content {
		size, p := e.measure(c)
		if p != nil {
			return 0, p
		}
		total += size
		if total > e.limit {
			return 0, &problem{code: TooBig, line: c.Line - 1, help: "use fewer aliases",
				message: fmt.Sprintf("aliases and merge keys expand the document beyond %d bytes, the limit for its size", e.limit)}
		}
	}
	if n.Anchor != "" {
		e.anchors[n] = total
	}
	return total, nil
}

// CheckExpansion returns an error if the aliases of a YAML stream expand beyond the limit for its size. Call it before
// passing untrusted YAML to another parser. Reporting syntax errors is left to that parser.
func CheckExpansion(text []byte) (err error) {
	if !bytes.Contains(text, []byte("*")) { // every alias starts with one
		return nil
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the YAML parser failed: %v", r)
		}
	}()
	var all yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var doc yaml.Node
		if d.Decode(&doc) != nil {
			break
		}
		all.Content = append(all.Content, &doc)
	}
	if p := checkExpansion(&all, len(text)); p != nil {
		return errors.New(p.message)
	}
	return nil
}
