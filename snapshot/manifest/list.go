package manifest

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// item is one element of the top-level list "items".
type item struct {
	start, end int  // its range in the JSON
	text       int  // the offset of its text
	shared     bool // its text shares a line with other items
}

var listSuffix = []byte(`List"`)

// isList reports whether the document is a List or a typed list such as MappingList.
func (h topLevelFields) isList(out []byte) bool {
	kind := out[h.kind.start:h.kind.end]
	return h.items != nil && bytes.HasPrefix(kind, []byte(`"`)) && strings.HasSuffix(unescape(kind), "List")
}

// hasStrayItems reports whether Kubernetes would read an object of another kind as a list, even if items is empty or null.
func (h topLevelFields) hasStrayItems(out []byte) bool {
	isForKubernetes := h.kind != span{} && mayHaveKey(out, `"apiVersion"`)
	return h.items != nil && !h.isList(out) && isForKubernetes
}

var strayItems = problem{
	code:    ItemsOutsideList,
	message: "the object has the top-level field items, so Kubernetes applies those items instead of the object",
	help:    "remove the field, or move the items to documents of their own",
}

// itemType returns the apiVersion and kind members that a typed list implies for its items, and "" for a plain List.
func (h topLevelFields) itemType(out []byte) string {
	// kind keeps its opening quote. The lengths are limited because each item gets a copy.
	kind, isList := bytes.CutSuffix(out[h.kind.start:h.kind.end], listSuffix)
	isTyped := isList && len(kind) > 1
	if !isTyped || len(kind) > maxTypeName {
		return ""
	}
	for key, v := range fields(out) {
		if string(key) == `"apiVersion"` && v.end-v.start <= maxTypeName {
			return fmt.Sprintf(`"apiVersion":%s,"kind":%s"`, out[v.start:v.end], kind)
		}
	}
	return ""
}

// list adds the items of a List, each with its own line. text is nil for a List that is itself an item.
func (s *stream) list(line int, text, out []byte, head topLevelFields) {
	itemType := head.itemType(out)
	seen := 0 // the offset up to which lines are counted
	for i, it := range head.items {
		var own []byte
		if text != nil {
			line += bytes.Count(text[seen:it.text], []byte{'\n'})
			seen = it.text
			end := len(text)
			if i+1 < len(head.items) {
				end = head.items[i+1].text
			}
			if !it.shared {
				own = text[it.text:end:end]
			}
		}
		s.item(i, line, own, withTypeMeta(out[it.start:it.end:it.end], itemType))
	}
}

// item adds one item of a List. Nested Lists are flattened.
func (s *stream) item(index, line int, text, out []byte) {
	if out[0] != '{' {
		s.fail(line, text, problem{code: NotObject, message: fmt.Sprintf("items[%d] is %s, not an object", index, describe(out)),
			help: "each item of a List must be a complete object"})
		return
	}
	if mayHaveKey(out, `"items"`) { // spares most items a second scan
		if c := (checker{data: out}); c.check() == nil {
			switch head := c.topLevelFields(); {
			case head.isList(out):
				s.list(line, nil, out, head)
				return
			case head.hasStrayItems(out):
				s.fail(line, out, strayItems)
				return
			}
		}
	}
	s.docs = append(s.docs, Document{JSON: out, Position: snapshot.Position{File: s.file, Line: line}, Text: text})
}
