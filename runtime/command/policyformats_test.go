package command

import "testing"

//test:race
func TestPolicyTestReports(t *testing.T) {
	enterRepository(t, "rules/slow.rego", slowRoutes, "rules/a,b_test.rego", `package chancery.route.slow_test

test_fails if false

todo_test_later if false

conflict := n if some n in [1, 2]

test_errs if conflict
`)
	for _, c := range []struct{ name, format, want string }{
		{"JUnit separates file and line", "junit", `file="rules/a,b_test.rego" line="3"`},
		{"JUnit counts each result", "junit", `tests="3" failures="1" errors="1" skipped="1"`},
		{"GitHub escapes a comma", "github", "::error file=rules/a%2Cb_test.rego,line=3,title=chancery.route.slow_test.test_fails::"},
		{"TAP marks a skipped test", "tap", "todo_test_later # SKIP\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectCommand(t, "", "policy test rules --format "+c.format, exitErrors, c.want)
		})
	}
}
