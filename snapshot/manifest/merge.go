package manifest

import (
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"
)

// pair is one entry of a mapping after merging.
type pair struct {
	key   string
	value *yaml.Node
}

// mergedMapping collects the entries of a mapping and of the mappings that it merges.
type mergedMapping struct {
	pairs []pair
	index map[string]int
}

// collect adds the entries of n that m does not have yet. As in kubectl, a later entry overrides an earlier one, even if
// the later one is a merge key; within a list of merged mappings, the first takes precedence.
func (f *yamlConverter) collect(m *mergedMapping, n *yaml.Node, depth int) *problem {
	if depth > MaxDepth {
		return &problem{code: TooDeep, line: n.Line - 1, message: fmt.Sprintf("merge keys (<<) are nested deeper than %d levels", MaxDepth),
			help: "use fewer merge keys"}
	}
	// The first pass gives each key its place in the output, in the order of the text.
	const mergeKey = -1
	slots := make([]int, len(n.Content)/2) // for each entry, its index in m.pairs or mergeKey
	lines := map[string]int{}
	for i := range slots {
		k := n.Content[2*i]
		if k.Kind == yaml.ScalarNode && k.Value == "<<" && k.ShortTag() == "!!merge" {
			slots[i] = mergeKey
			continue
		}
		key, p := f.key(k)
		if p != nil {
			return p
		}
		if before, twice := lines[key]; twice {
			p := problem{code: DuplicateKey, line: k.Line - 1, help: "remove one of the two",
				message: fmt.Sprintf("the key %q is already set %s", describeNode(unalias(k)), describeDistance(k.Line-before))}
			if f.dialect != annotationDialect {
				return &p
			}
			p.message += "; the last value is used"
			f.warn(p)
		}
		lines[key] = k.Line
		slot, known := m.index[key]
		if !known {
			slot = len(m.pairs)
			m.index[key] = slot
			m.pairs = append(m.pairs, pair{key: key})
		}
		slots[i] = slot
	}

	// The second pass runs backward, so the first value that a key gets is the one that takes precedence.
	merged := false
	for i, slot := range slices.Backward(slots) {
		k, value := n.Content[2*i], n.Content[2*i+1]
		switch {
		case slot == mergeKey:
			merged = true
			if p := f.merge(m, value, depth); p != nil {
				return p
			}
		case m.pairs[slot].value == nil:
			m.pairs[slot].value = value
		case merged && depth == 0:
			f.warn(problem{code: codeMergeOrder, line: k.Line - 1, help: "move << to the top of the mapping",
				message: fmt.Sprintf("the value of %q is overridden by the merge key (<<) that follows it", describeNode(unalias(k)))})
		}
	}
	return nil
}

// merge adds the mapping, or the list of mappings, that is the value of a merge key.
func (f *yamlConverter) merge(m *mergedMapping, value *yaml.Node, depth int) *problem {
	from := []*yaml.Node{unalias(value)}
	if from[0].Kind == yaml.SequenceNode {
		from = from[0].Content
	}
	for _, c := range from {
		c = unalias(c)
		if c.Kind != yaml.MappingNode {
			return &problem{code: SyntaxYAML, line: value.Line - 1, message: "the value of the merge key (<<) is not a mapping",
				help: "refer to a mapping, as in <<: *base"}
		}
		if p := f.collect(m, c, depth+1); p != nil {
			return p
		}
	}
	return nil
}

// key returns a mapping key as a string. Numbers and booleans are formatted as sigs.k8s.io/yaml formats them.
func (f *yamlConverter) key(k *yaml.Node) (string, *problem) {
	n := unalias(k)
	if n.Kind == yaml.ScalarNode {
		// The unused end of the output serves as scratch space.
		text, kind, p := f.scalar(f.out[len(f.out):], n)
		switch {
		case p != nil:
			return "", p
		case kind == kindString && string(text[1:len(text)-1]) == n.Value: // Most keys need no copy.
			return n.Value, nil
		case kind == kindString:
			return unescape(text), nil
		case kind == kindFloat:
			if v, err := strconv.ParseFloat(string(text), 32); err == nil {
				return strconv.FormatFloat(v, 'g', -1, 32), nil
			}
		case kind != kindNull:
			return string(text), nil
		}
	}
	return "", &problem{code: KeyNotString, line: k.Line - 1, message: "the key " + describeNode(n) + " is not a string", help: "put it in quotes"}
}

func (f *yamlConverter) warn(p problem) {
	if len(f.warnings) < maxWarnings && !slices.Contains(f.warnings, p) {
		f.warnings = append(f.warnings, p)
	}
}
