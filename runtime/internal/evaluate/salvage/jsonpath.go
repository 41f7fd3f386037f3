package salvage

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// separators divide the steps of a diagnostic's path.
const separators = ".[]"

// resolve splits a diagnostic's path, such as "spec.rules[0].headers.x.y", into keys and indexes. Keys may contain dots, so it
// follows the value. The last step may name a field that is absent.
func resolve(value any, path string) (steps []any) {
	for {
		step, rest := firstStep(value, strings.TrimLeft(path, separators))
		if step == nil {
			return steps
		}
		steps = append(steps, step)
		value, path = lookup(value, step), rest
	}
}

// firstStep returns the key or index of value with which the path starts, or nil.
func firstStep(value any, path string) (step any, rest string) {
	name := path
	if i := strings.IndexAny(path, separators); i >= 0 {
		name = path[:i]
	}
	switch v := value.(type) {
	case map[string]any:
		if quoted, err := strconv.QuotedPrefix(path); err == nil { // as in annotations["example.com/key"]
			name, _ = strconv.Unquote(quoted)
			return name, path[len(quoted):]
		}
		for key := range v {
			if len(key) > len(name) && startsWithKey(path, key) {
				name = key
			}
		}
		if name != "" {
			return name, path[len(name):]
		}
	case []any:
		if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(v) {
			return i, path[len(name):]
		}
	}
	return nil, ""
}

func startsWithKey(path, key string) bool {
	rest, ok := strings.CutPrefix(path, key)
	if !ok {
		return false
	}
	return rest == "" || strings.Contains(separators, rest[:1])
}

// exactPaths returns the fields that an error is about. A type error from encoding/json, which decodes Ingresses, has no list
// indexes in its path; it stands for every value there that has the JSON type in Detail.
func exactPaths(body map[string]any, e snapshot.Diagnostic) (paths []string) {
	var visit func(path string, value any, names []string)
	visit = func(path string, value any, names []string) {
		kind := "number"
		switch v := value.(type) {
		case nil:
			return
		case string:
			kind = "string"
		case bool:
			kind = "bool"
		case []any:
			kind = "array"
			for i, element := range v {
				visit(fmt.Sprintf("%s[%d]", path, i), element, names)
			}
		case map[string]any:
			kind = "object"
			if len(names) > 0 {
				visit(path+"."+names[0], v[names[0]], names[1:])
			}
		}
		if len(names) == 0 && kind == e.Detail {
			paths = append(paths, path[1:])
		}
	}
	if problem.IsInvalidIngressField(e.Code) {
		visit("", body, strings.Split(e.Path, "."))
	}
	if paths == nil {
		return []string{e.Path}
	}
	return paths
}

// lookup returns the value at the steps, or nil.
func lookup(value any, steps ...any) any {
	for _, step := range steps {
		switch step := step.(type) {
		case string:
			fields, _ := value.(map[string]any)
			value = fields[step]
		case int:
			list, _ := value.([]any)
			if step >= len(list) {
				return nil
			}
			value = list[step]
		}
	}
	return value
}

// store sets the value at steps from resolve. A nil value removes the field or list element.
func store(root map[string]any, steps []any, value any) {
	above, last := steps[:len(steps)-1], steps[len(steps)-1]
	switch parent := lookup(root, above...).(type) {
	case map[string]any:
		if value == nil {
			delete(parent, last.(string))
		} else if parent != nil {
			parent[last.(string)] = value
		}
	case []any:
		if i := last.(int); value == nil {
			store(root, above, slices.Delete(parent, i, i+1))
		} else {
			parent[i] = value
		}
	}
}

// fieldText returns the names on the way to a field, followed by its value, as in `spec: timeouts: {"request":45}`.
func fieldText(body map[string]any, steps []any) string {
	var text strings.Builder
	for _, step := range steps {
		fmt.Fprintf(&text, "%v: ", step)
	}
	if len(steps) > 0 {
		text.Write(encodeJSON(lookup(body, steps...)))
	}
	return text.String()
}
