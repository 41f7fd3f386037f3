package jsonpatch

import (
	"testing"
)

// TestPatch runs the examples of RFC 6902, appendix A, that use add, replace and remove.
func TestPatch(t *testing.T) {
	for _, c := range []struct{ doc, op, path, value, want string }{
		{`{"foo":"bar"}`, "add", "/baz", `"qux"`, `{"baz":"qux","foo":"bar"}`},
		{`{"foo":["bar","baz"]}`, "add", "/foo/1", `"qux"`, `{"foo":["bar","qux","baz"]}`},
		{`{"baz":"qux","foo":"bar"}`, "remove", "/baz", ``, `{"foo":"bar"}`},
		{`{"foo":["bar","qux","baz"]}`, "remove", "/foo/1", ``, `{"foo":["bar","baz"]}`},
		{`{"baz":"qux","foo":"bar"}`, "replace", "/baz", `"boo"`, `{"baz":"boo","foo":"bar"}`},
		{`{"foo":"bar"}`, "add", "/child", `{"grandchild":{}}`, `{"child":{"grandchild":{}},"foo":"bar"}`},
		{`{"foo":["bar"]}`, "add", "/foo/-", `["abc","def"]`, `{"foo":["bar",["abc","def"]]}`},
		{`{"a/b":1,"m~n":2}`, "replace", "/a~1b", `3`, `{"a/b":3,"m~n":2}`},
		{`{"m~n":2}`, "remove", "/m~0n", ``, `{}`},
		{`{"":{"a":1}}`, "replace", "//a", `2`, `{"":{"a":2}}`},
		{`{"n":10000000000000000000000001}`, "add", "/x", `0.1`, `{"n":10000000000000000000000001,"x":0.1}`},
		{`{"b":1,"a":2,"b":3}`, "add", "/a", `{"z":1,"y":2,"z":3}`, `{"a":{"y":2,"z":3},"b":3}`},
		{`{"foo":"bar"}`, "add", "/baz/bat", `1`, ""},
		{`{"foo":"bar"}`, "remove", "/baz", ``, ""},
		{`{"foo":"bar"}`, "replace", "/baz", `1`, ""},
		{`{"foo":["a"]}`, "add", "/foo/2", `1`, ""},
		{`{"foo":["a"]}`, "add", "/foo/01", `1`, ""},
		{`{"foo":["a"]}`, "replace", "/foo/-", `1`, ""},
		{`{"foo":["a"]}`, "replace", "/foo/1", `1`, ""},
		{`{"foo":["a"]}`, "add", "/foo/99999999999999999999", `1`, ""},
		{`{"foo":"bar"}`, "add", "/foo/x", `1`, ""},
		{`{"foo":"bar"}`, "remove", "", ``, ""},
	} {
		doc, err := Decode([]byte(c.doc))
		if err != nil {
			t.Fatal(err)
		}
		var value any
		if c.value != "" {
			if value, err = Decode([]byte(c.value)); err != nil {
				t.Fatal(err)
			}
		}
		at, err := ParsePointer(c.path)
		if err == nil {
			doc, err = Apply(doc, c.op, at, value)
		}
		got := ""
		if err == nil {
			got = string(Append(nil, doc))
		}
		if got != c.want {
			t.Errorf("%s %s on %s: %s (%v), want %s", c.op, c.path, c.doc, got, err, c.want)
		}
	}
}
