package main

import "regexp"

var (
	continuedLine = regexp.MustCompile(`\\[ \t]*\r?\n\s*`)
	detectionOnly = regexp.MustCompile(`(?im)^[ \t]*SecRuleEngine[ \t]+"?DetectionOnly"?(?:[ \t\r]|$)`)
	// engineChange matches the ways to turn the engine on. After a quote and a semicolon, nginx reads its own directives again.
	engineChange = regexp.MustCompile(`(?i)ruleEngine|Include|SecRemoteRules|'\s*;`)
)

// mayEnableEngine reports whether a ModSecurity snippet can make rules reject requests.
func mayEnableEngine(snippet string) bool {
	return engineChange.MatchString(detectionOnly.ReplaceAllString(continuedLine.ReplaceAllString(snippet, ""), ""))
}

func onlyDetects(snippet string) bool {
	return detectionOnly.MatchString(continuedLine.ReplaceAllString(snippet, "")) && !mayEnableEngine(snippet)
}

// checkModSecurity accepts a ModSecurity that rejects nothing. Any other stays unread, so Chancery closes the Ingress for its annotations.
func (in *ingress) checkModSecurity() {
	const enable, snippet = "enable-modsecurity", "modsecurity-snippet"
	inheritsFirewall := hasGlobalModSecurity && in.selected() && in.values[enable] == ""
	optsOut := hasGlobalModSecurity && in.values[enable] != "" && isOff(in.values[enable])
	switch {
	case onlyDetects(in.values[snippet]):
		for _, name := range []string{enable, snippet, "enable-owasp-core-rules", "modsecurity-transaction-id"} {
			in.text(name)
		}
		help := "remove the ModSecurity annotations"
		if hasGlobalModSecurity { // Without them, the Ingress would close.
			help = `replace the ModSecurity annotations with enable-modsecurity: "false"`
		}
		in.warn(snippet, "only detects attacks, so the Ingress is served without ModSecurity and its audit log", help)
	case optsOut:
		in.text(enable) // It keeps the Ingress open, so it must not be reported as unapplied.
	case inheritsFirewall:
		in.fail(enable, "is on in the Wasm module's config, and ModSecurity is not supported",
			`if the Ingress needs no firewall, set this annotation to "false"`)
	}
}
