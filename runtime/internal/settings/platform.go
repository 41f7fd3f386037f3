package settings

import "strings"

// PlatformNamespaces returns the namespaces of the platform team: those of --policy-namespaces and Chancery's own.
func (s *Settings) PlatformNamespaces() []string {
	var names []string
	for name := range strings.SplitSeq(s.PolicyNamespaces, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return append(names, s.Namespace)
}

// FlagName returns the name under which the help and the guides show the setting.
func (d *Definition) FlagName() string {
	if d.Name == "policy-namespaces" {
		return "platform-namespaces"
	}
	return d.Name
}

// canonicalName returns the name under which a setting is defined, and published to other releases.
func canonicalName(name string) string {
	if name == "platform-namespaces" {
		return "policy-namespaces"
	}
	return name
}
