package manifest

import "testing"

// TestLocatePlainAgrees checks that every line that locatePlain finds matches the full parser's.
func TestLocatePlainAgrees(t *testing.T) {
	texts := []string{
		"apiVersion: v1\nkind: X\nmetadata:\n  name: a\nspec:\n  prefix: /a\n  cors:\n    origins:\n    - a\n    methods: b\n  # prefix: no\n\n  weight: 3\n",
		"spec:\n    a:\n        b: 1\n    b: 2\nmetadata:\n  b: 3\n",
		"spec:\n  prefix: |\n    prefix: /no\n  weight: 1\n",
		"spec: {prefix: /a,\n  weight: 1}\n",
		"prefix: /flat\nweight: 1\n",
		"spec:\n  a: x\n   weight: no\n",
		"spec:\n  a:\n  - weight: 1\n  weight: 2\n",
		"spec:\n  a: first\n    spec:\n    weight: 2\n",
	}
	located := 0
	for _, text := range texts {
		for _, path := range []string{"spec", "spec.prefix", "spec.weight", "spec.cors.methods", "spec.cors.origins", "spec.a.b", "spec.b", "metadata.name", "spec.none"} {
			line, found := locatePlain([]byte(text), path)
			if !found {
				continue
			}
			located++
			root, err := parse([]byte(text))
			if err != nil {
				continue // there is no result to compare with
			}
			want, at, rest := 0, unalias(root), path
			for rest != "" {
				key, value, r := step(at, rest)
				if key == nil {
					t.Fatalf("%q: %s is not there, yet line %d was given", text, path, line)
				}
				want, at, rest = key.Line-1, unalias(value), r
			}
			if line != want {
				t.Errorf("%q: %s is on line %d, not %d", text, path, want, line)
			}
		}
	}
	if located < 12 {
		t.Errorf("only %d paths were located", located)
	}
}

func TestLocateAgreesWithFullParser(t *testing.T) {
	for _, body := range []string{
		"  a: '/[0-9]{1,8}|>'\n  b: 1\n", "  a:\n  b: 1\n", "  a.b: 1\n", "  'a':\n    b: 1\n", "  a :\n    b: 1\n", "  a:\n  - b: 1\n",
		"  a:\n    - b: 1\n", "  a: {}\n", "  a:\n    c: 1\nb: 1\n", "b: 1\n", "  ab: 1\n", "  ? a\n  : 1\n", "  a: # comment\n    b: 1\n",
	} {
		for _, path := range []string{"spec.a", "spec.b", "spec.a.b", "spec.c.d", "metadata.b"} {
			text := "kind: X\nspec:\n" + body
			if got, want := Locate([]byte(text), path), Locate([]byte(text+"flow: {x: 1}\n"), path); got != want {
				t.Errorf("%q: %s is on line %d, want %d", text, path, got, want)
			}
		}
	}
}
