package command

import (
	"fmt"
	"testing"
)

func TestRepeatedFlags(t *testing.T) {
	const rule = "package chancery.route.%s\n\ndeny contains \"denied by %[1]s\" if input.route.action == \"forward\"\n"
	enterRepository(t, "in.yaml", adminSite("chancery"), "a/a.rego", fmt.Sprintf(rule, "a"), "b/b.rego", fmt.Sprintf(rule, "b"))
	expectCommand(t, "", "check in.yaml --policies a --policies=b", 1, "denied by a", "denied by b")
	expectCommand(t, "", "settings --platform-namespaces x --policy-namespaces y", 0, "x,y")
	expectCommand(t, "", "check in.yaml --modules a --modules b", 2, "--modules is given more than once")
	expectCommand(t, "", "check in.yaml --format json --format text", 2, "--format is given more than once")
	expectCommand(t, "", "check in.yaml --namespace a --namespace=a --exclude x --exclude y", 0)
}
