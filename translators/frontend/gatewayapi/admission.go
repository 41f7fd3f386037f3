package gatewayapi

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// ReportedInStatus reports whether Gateway API expects an object with this error to be stored and to get a condition. That holds
// for the fields whose values an implementation can extend: address types, protocols, route kinds and parameters.
func ReportedInStatus(d *snapshot.Diagnostic) bool {
	switch d.Code {
	case codeAddress, codeKinds:
		return true
	case codeListener:
		return strings.HasSuffix(d.Path, ".protocol")
	case codeUnsupported:
		return d.Path == "spec.infrastructure.parametersRef"
	}
	return false
}
