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
[Monitoring](monitoring.md#dashboard-and-alerts) explains who gets which alert, and [Respond to an incident](../guides/respond-to-an-incident.md) has a drill.

Run ~chancery status~ and the rollbacks in a pod. In split mode, use ~deploy/chancery-control-plane~. Commands with ~--cluster~ run on your machine.

~~~sh
kubectl -n chancery exec deploy/chancery -- chancery status
~~~

## The way back

~chancery status~ lists the [recent changes](operations.md#recent-changes). If Flux or Argo CD applies the object, revert the commit, or the next sync restores it.

| The list shows | Undo it with |
|---|---|
| ~^~ or ~-~ before an object | ~kubectl apply~ of its earlier version |
| ~+~ before an object | ~kubectl delete~. **That also removes the object's guards.** |
| A policy of ~--policies~ | [~chancery policy rollback~](operations.md#undo-a-change) |
| ~^~ before a Translator or Wasm module | ~chancery module rollback NAME~. It never unloads a first version, so delete a new one. |`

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
		if book.Meaning == "" || len(book.Commands) == 0 || books.Ways[book.Back] == "" {
			return fmt.Errorf("runbooks.yaml lacks the meaning, the commands or the way back of %s", rule.Alert)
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
		p.block("- First: %s\n- Back: %s", code(book.Commands...), books.Ways[book.Back])
	}
	return nil
}
