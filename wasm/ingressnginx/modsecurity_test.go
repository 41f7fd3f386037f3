package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyDetectingSnippetsAreAccepted(t *testing.T) {
	const detects = "SecRuleEngine DetectionOnly\n"
	for snippet, want := range map[string]bool{
		detects:                               true,
		"  secruleengine \"DETECTIONONLY\"\r": true,
		detects + `SecRule ARGS "@rx a" "id:1,deny,msg:\'a\'"`: true,

		"SecAuditLog /dev/stdout":                           false,
		"# " + detects:                                      false,
		"SecRuleEngine DetectionOnlyy":                      false,
		"SecAction \"id:1,msg:a \\\n" + detects + "\"":      false,
		detects + "secruleengine on":                        false,
		detects + `SecAction "id:1,ctl:RULEENGINE=On"`:      false,
		detects + "SecAction \"ctl:rule\\\n  Engine=On\"":   false,
		detects + "include /etc/nginx/rules.conf":           false,
		detects + "SECREMOTERULES key https://rules.test/a": false,
		detects + "'; deny all; modsecurity_rules '":        false,
	} {
		t.Run(snippet, func(t *testing.T) {
			in := annotated("modsecurity-snippet", snippet)
			in.checkModSecurity()
			isApplied, warns := len(in.target.Applied) > 0, strings.Contains(fmt.Sprint(in.out), "only detects")
			if isApplied != want || warns != want {
				t.Errorf("applied: %t, warns: %t, want %t", isApplied, warns, want)
			}
		})
	}
}
