package jsonpatch

import "encoding/json"

// Landmarks returns, for each segment of a pointer, the named members of the value that it leads to. That is an object for an element
// of a list, null for the end of a list, and nil for any other value without those members.
func Landmarks(doc any, at Pointer, members []string) []json.RawMessage {
	landmarks := make([]json.RawMessage, len(at))
	for i := range at {
		_, isElement := doc.([]any)
		child, exists := descend(doc, at[i:i+1])
		if !exists {
			if isElement {
				landmarks[i] = json.RawMessage("null")
			}
			break
		}
		object, _ := child.(Object)
		kept := Object{}
		for _, m := range object {
			for _, name := range members {
				if m.name == name {
					kept = append(kept, m)
				}
			}
		}
		if isElement || len(kept) > 0 {
			landmarks[i] = Append(nil, kept)
		}
		doc = child
	}
	return landmarks
}
