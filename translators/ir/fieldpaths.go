package ir

import (
	"strconv"
	"strings"
)

// IsBelow reports whether a field is the parent or a part of it.
func IsBelow(field, parent string) bool {
	rest, hasPrefix := strings.CutPrefix(field, parent)
	return hasPrefix && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// FindField returns the longest start of a path that a decoded JSON value has, and the value at the whole path, or nil. Keys can
// contain dots. If the path has no index for a list, FindField takes the first element that has the rest, and adds its index.
func FindField(document any, path string) (found string, value any) {
	path = strings.TrimPrefix(path, ".")
	if path == "" {
		return "", document
	}
	join := func(step string, child any, rest string) (string, any) {
		tail, value := FindField(child, rest)
		if tail != "" && tail[0] != '[' {
			step += "."
		}
		return step + tail, value
	}
	switch document := document.(type) {
	case map[string]any:
		for end := len(path); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
			if child := document[path[:end]]; child != nil {
				return join(path[:end], child, path[end:])
			}
		}
	case []any:
		for i, child := range document {
			step := "[" + strconv.Itoa(i) + "]"
			if rest, hasIndex := strings.CutPrefix(path, step); hasIndex {
				return join(step, child, rest)
			}
			if found, value := join(step, child, path); value != nil {
				return found, value
			}
		}
	}
	return "", nil
}
