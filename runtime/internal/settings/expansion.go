package settings

import (
	"strings"
)

func init() {
	register(text("tenant-environment", "HOST_IP", "Comma-separated `list` of environment variables that objects outside the platform namespaces may use as ${NAME}.",
		func(s *Settings) *string { return &s.TenantEnvironment }))
}

// TenantVariables returns the names in --tenant-environment.
func (s *Settings) TenantVariables() []string {
	return strings.Fields(strings.ReplaceAll(s.TenantEnvironment, ",", " "))
}
