package guidetest

import (
	"reflect"
	"strings"
	"testing"
)

func TestPageIsSplitIntoPartsAndSteps(t *testing.T) {
	t.Parallel()
	page := strings.ReplaceAll(`Start from [a](a.md) and [b](b.md).
~~~yaml
# dir/a.yaml
~~~
~~~json title="b.json"
{}
~~~
~~~sh
not run
~~~
Start from [a cluster](install.md) and [the files above](page.md#files), with [an image](c.md#image).
~~~console
$ true
$ echo \
  one
one
~~~
`, "~", "`")
	want := []*Guide{
		{"page", []string{"a", "b"}, []step{{file: "dir/a.yaml", content: "# dir/a.yaml\n"}, {file: "b.json", content: "{}\n"}}},
		{"page", []string{Install, "page"}, []step{{command: "true"}, {command: "echo \\\n  one", output: "one"}}},
	}
	if got := parse("page", page); !reflect.DeepEqual(got, want) {
		t.Errorf("got %d parts, from %+v to %+v", len(got), got[0], got[len(got)-1])
	}
}

func TestOnlyAnEllipsisOmitsOutput(t *testing.T) {
	t.Parallel()
	for want, matched := range map[string]bool{
		"a\nb\nc": true, "a\n...\nc": true, "...\nb\n...": true, "...\nc\n...": true,
		"": false, "a\nb": false, "b\n...": false, "a\n.\nc": false,
	} {
		if matches("a\r\nb \nc\n", want) != matched {
			t.Errorf("%q matches: %t", want, !matched)
		}
	}
}

func TestColumnsMayHaveAnyWidthButIndentationMayNot(t *testing.T) {
	t.Parallel()
	const want = "changes\n  platform  + Tenant/shop"
	for got, matched := range map[string]bool{
		"changes\n  platform  + Tenant/shop":          true,
		"changes\n  platform           + Tenant/shop": true,
		"changes\n  platform and shop  + Tenant/shop": false,
		"changes\n      platform  + Tenant/shop":      false,
	} {
		if matches(got, want) != matched {
			t.Errorf("%q matches: %t", got, !matched)
		}
	}
}
