package sdk

import (
	"strconv"

	"github.com/chancery-gateway/chancery/wasm/internal/rawjson"
)

// Field decodes a part of an item, and records what has been read. Item.Decode ignores a misspelled or new field, which could be a
// guard. With a Field, a module can report it:
//
//	spec := item.Field("spec")
//	port, ok := spec.At("server", "port").Int()
//	for _, f := range spec.Unread() {
//		out.Error(item, f.Path(), "unknown field, or a value of the wrong type", "correct or remove it")
//	}
//
// A Field is never nil. An absent or null field reads as the zero value. So does a value of another type, which stays unread.
type Field struct {
	parent   *Field
	name     string // a member's name, or an element's index
	text     string
	children []*Field
	// read covers the whole value. entered covers only an object or list itself, and not its children.
	read, entered bool
}

// Field starts to decode the item at a nested member. Each call starts with nothing read.
func (i Item) Field(names ...string) *Field {
	r := rawjson.Reader{Text: string(i.Value)}
	return (&Field{text: r.Value()}).At(names...)
}

func (f *Field) startsWith(c byte) bool { return f.text != "" && f.text[0] == c }

// enter returns the children if the value starts with the bracket.
func (f *Field) enter(bracket byte) []*Field {
	if !f.startsWith(bracket) {
		return nil
	}
	if f.entered {
		return f.children
	}
	f.entered = true
	r := rawjson.Reader{Text: f.text}
	r.Enter(bracket)
	for r.More() {
		child := &Field{parent: f}
		if bracket == '{' {
			child.name = r.String()
		} else {
			child.name = strconv.Itoa(len(f.children))
		}
		child.text = r.Value()
		f.children = append(f.children, child)
	}
	return f.children
}

// At returns a nested member. Names are case-sensitive.
func (f *Field) At(names ...string) *Field {
	for _, name := range names {
		f = f.member(name)
	}
	return f
}

func (f *Field) member(name string) *Field {
	for _, child := range f.enter('{') {
		if child.name == name {
			return child
		}
	}
	return &Field{parent: f, name: name}
}

// Keys returns the names of an object's members.
func (f *Field) Keys() (names []string) {
	for _, child := range f.enter('{') {
		names = append(names, child.name)
	}
	return names
}

// List returns the elements of a list.
func (f *Field) List() []*Field { return append([]*Field(nil), f.enter('[')...) }

// IsSet reports whether the field is present and not null. It does not read the field.
func (f *Field) IsSet() bool { return f.text != "" && f.text != "null" }

// Text reads a string.
func (f *Field) Text() string {
	if !f.startsWith('"') {
		return ""
	}
	return rawjson.Unquote(f.JSON())
}

// Texts reads a list of strings.
func (f *Field) Texts() (texts []string) {
	for _, element := range f.List() {
		texts = append(texts, element.Text())
	}
	return texts
}

// Bool reads a boolean.
func (f *Field) Bool() bool {
	if f.text != "true" && f.text != "false" {
		return false
	}
	return f.JSON() == "true"
}

// Int reads an integer, and reports whether the field is one.
func (f *Field) Int() (int64, bool) {
	n, err := strconv.ParseInt(f.text, 10, 64)
	if err != nil {
		return 0, false
	}
	f.read = true
	return n, true
}

// JSON reads a value of any type, with everything in it. It returns "" for an absent field.
func (f *Field) JSON() string {
	f.read = true
	return f.text
}

// Ignore marks the field as read, with everything in it. Use it for a field that does not affect routing.
func (f *Field) Ignore() { f.read = true }

// Path returns the path for a diagnostic, such as "spec.rules[0].name".
func (f *Field) Path() string {
	switch {
	case f.parent == nil, f.parent.parent == nil:
		return f.name
	case f.parent.startsWith('[') && f.text != "":
		return f.parent.Path() + "[" + f.name + "]"
	}
	return f.parent.Path() + "." + f.name
}

// Unread returns the outermost fields that are set and have not been read, in the order of the document.
func (f *Field) Unread() (unread []*Field) {
	if f.read || !f.IsSet() {
		return nil
	}
	if !f.entered {
		return []*Field{f}
	}
	for _, child := range f.children {
		unread = append(unread, child.Unread()...)
	}
	return unread
}
