package plan

import (
	"strconv"
	"strings"
)

// isBelow reports whether a field is the parent or a part of it.
func isBelow(field, parent string) bool {
	rest, hasPrefix := strings.CutPrefix(field, parent)
	return hasPrefix && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// findAny returns the first field of a space-separated list that a document has.
func findAny(document any, prefix, fields string) (path string, exists bool) {
	for field := range strings.FieldsSeq(fields) {
		if path, exists := find(document, prefix+field); exists {
			return path, true
		}
	}
	return "", false
}

// find returns the longest start of a path that a decoded JSON value has, and whether that is all of it. Keys can contain dots.
// If the path has no index for a list, find takes the first element that has the rest, and adds its index.
func find(value any, path string) (found string, exists bool) {
	path = strings.TrimPrefix(path, ".")
	if path == "" {
		return "", value != nil
	}
	join := func(step string, child any, rest string) (string, bool) {
		tail, exists := find(child, rest)
		if tail != "" && tail[0] != '[' {
			step += "."
		}
		return step + tail, exists
	}
	switch value := value.(type) {
	case map[string]any:
		for end := len(path); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
			if child := value[path[:end]]; child != nil {
				return join(path[:end], child, path[end:])
			}
		}
	case []any:
		for i, child := range value {
			step := "[" + strconv.Itoa(i) + "]"
			if rest, hasIndex := strings.CutPrefix(path, step); hasIndex {
				return join(step, child, rest)
			}
			if found, exists := join(step, child, path); exists {
				return found, true
			}
		}
	}
	return "", false
}
