package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

func TestGatewayCannotListenOnConfiguredControlPort(t *testing.T) {
	input := load(t, "in.yaml", fmt.Sprintf(routeOfEachAPI, "")) // Its Gateway listens on 8081.
	for port, wantRejected := range map[uint32]bool{8081: true, 9443: false} {
		front := gatewayapi.New(emissary.New(emissary.Options{ControlPorts: []uint32{port}}), gatewayapi.Options{})
		result := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{front}}).Compile(input)
		reported := strings.Contains(fmt.Sprint(result.Diagnostics), "port 8081 is reserved for Chancery")
		if listeners := len(result.Program.Listeners); reported != wantRejected || (listeners == 0) != wantRejected {
			t.Errorf("control port %d: got %d listeners and %v", port, listeners, result.Diagnostics)
		}
	}
}
