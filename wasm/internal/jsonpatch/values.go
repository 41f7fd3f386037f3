package jsonpatch

// ValueAt returns the JSON of a field, or nil if the document lacks it.
func ValueAt(doc any, at Pointer) []byte {
	value, exists := descend(doc, at)
	if !exists {
		return nil
	}
	return Append(nil, value)
}

// Overwritten returns the JSON of the value that a step is about to replace or remove, or nil if there is none.
func Overwritten(doc any, op string, at Pointer) []byte {
	if op == "add" && len(at) > 0 {
		parent, _ := descend(doc, at[:len(at)-1])
		if _, inserts := parent.([]any); inserts {
			return nil
		}
	}
	return ValueAt(doc, at)
}

func descend(doc any, at Pointer) (_ any, exists bool) {
	for _, key := range at {
		switch c := doc.(type) {
		case Object:
			doc, exists = c.Get(key)
			if !exists {
				return nil, false
			}
		case []any:
			i, err := arrayIndex(key, len(c), false)
			if err != nil {
				return nil, false
			}
			doc = c[i]
		default:
			return nil, false
		}
	}
	return doc, true
}
