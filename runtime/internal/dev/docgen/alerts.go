package docgen

import (
	_ "embed" // for the runbooks
	"fmt"
	"os"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

//go:embed runbooks.yaml
var runbookText []byte

type runbooks struct {
	// Ways are the sentences that a runbook's Back selects.
	Ways     map[string]string
	Runbooks map[string]struct {
		Meaning, Back string
		Commands      []string
	}
}

type alertRule struct {
	Alert, For string
	Labels     map[string]string
}

type ruleGroup struct {
	Name  string
	Rules []alertRule
}

const alertsIntroduction = `The chart installs the group ~chancery~ with ~metrics.prometheusRule.enabled~, and adds ~chancery-tenants~ with
~metrics.prometheusRule.tenantAlerts~. Each alert's ~runbook_url~ links to its section here.
[Monitoring](monitoring.md#dashboard-and-alerts) explains who gets which alert.

~chancery status~ and Chancery's rollbacks run in a pod of the control plane. Commands with ~--cluster~ run on your machine.

~~~sh
kubectl -n chancery exec deploy/chancery -- chancery status                 # combined mode
kubectl -n chancery exec deploy/chancery-control-plane -- chancery status   # split mode
~~~

With the chart value ~daemonSet~, use ~daemonset/chancery~ in combined mode. The chart puts your release's workload into each alert's description.

## The way back

~chancery status~ lists the [recent changes](../guides/troubleshoot.md#recent-changes). **Undo a change only if its time matches the start of the problem, and it can explain the problem.**
The newest change is often unrelated, as in an outage of DNS, and undoing it can remove a guard. An alert fires some minutes after the start, so take that time from the dashboard.

If Flux or Argo CD applies the object, revert the commit, or the next sync restores it.

| The list shows | Undo it with |
|---|---|
| ~^~ or ~-~ before an object | ~kubectl apply~ of its earlier version |
| ~+~ before an object | ~kubectl delete~. **That also removes the object's guards.** |
| A policy of ~--policies~ | [~chancery policy rollback~](../guides/troubleshoot.md#undo-a-change) |
| ~^~ before a Translator or Wasm module | ~chancery module rollback NAME~. It never unloads a first version, so delete a new one. |`

// whereStatusRuns is repeated in the runbooks, because an alert's link skips the introduction.
const whereStatusRuns = "Run `chancery status` with `kubectl -n chancery exec deploy/chancery --`, or in split mode with " +
	"`kubectl -n chancery exec deploy/chancery-control-plane --`."

// Alerts returns the page with the runbooks of the alerts in Prometheus rule files.
func Alerts(files ...string) (string, error) {
	var books runbooks
	if err := yaml.UnmarshalStrict(runbookText, &books); err != nil {
		return "", err
	}
	// A raw string cannot have backquotes.
	p := newPage("Alerts", strings.NewReplacer("~", "`", "^", "~").Replace(alertsIntroduction))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		var rules struct{ Groups []ruleGroup }
		if err := yaml.Unmarshal(text, &rules); err != nil {
			return "", fmt.Errorf("%s: %w", file, err)
		}
		for _, group := range rules.Groups {
			if err := books.write(p, group); err != nil {
				return "", err
			}
		}
	}
	return p.String(), nil
}

func (books runbooks) write(p *page, group ruleGroup) error {
	p.block("## Group %s", group.Name)
	// Rules of the same name differ only in their severity, and share the first one's section.
	alerts := slices.CompactFunc(group.Rules, func(a, b alertRule) bool { return a.Alert == b.Alert })
	for _, rule := range alerts {
		if rule.Alert == "" { // a recording rule
			continue
		}
		book := books.Runbooks[strings.TrimPrefix(rule.Alert, "Chancery")]
		if book.Meaning == "" || len(book.Commands) == 0 {
			return fmt.Errorf("runbooks.yaml lacks the meaning or the commands of %s", rule.Alert)
		}
		if book.Back != "" && books.Ways[book.Back] == "" {
			return fmt.Errorf("runbooks.yaml lacks the way back %q of %s", book.Back, rule.Alert)
		}
		facts := rule.Labels["severity"]
		if rule.Labels["audience"] == "tenant" {
			facts += ", for the team"
		}
		if rule.For != "" {
			facts += ", after " + rule.For
		}
		p.block("### %s", rule.Alert)
		p.block("*%s.* %s", strings.ToUpper(facts[:1])+facts[1:], book.Meaning)
		steps := "- First: " + code(book.Commands...)
		if slices.Contains(book.Commands, "chancery status") {
			steps += "\n- " + whereStatusRuns
		}
		if book.Back != "" {
			steps += "\n- Undo: " + books.Ways[book.Back]
		}
		p.block("%s", steps)
	}
	return nil
}
