package emissary

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkReservedPort rejects a port that the Service of a Gateway could route to.
func (l *translation) checkReservedPort(code *snapshot.Code, port int) {
	if l.f.options.GatewayServiceTemplate != "" && ir.IsBindPort(port) {
		l.fail(code, "spec.port", fmt.Sprintf("port %d is reserved for the Services of Gateways", port),
			fmt.Sprintf("use a port outside %d to %d", ir.FirstBindPort, ir.LastBindPort))
	}
}
