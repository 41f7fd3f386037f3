package classify

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
)

func TestValuesOfAnIngressControllerAreRoutingKeys(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]int{
		"controller.service.external.enabled":             1,
		"ingress-nginx.controller.config.global-auth-url": 1,
		"ports.traefik.expose.default":                    1,
		"controller.config.proxy-body-size":               0,
		"controller.replicaCount":                         0,
		"ingressClientSettings.trustedProxies":            1,
		"defaults.rateLimitServer.failOpen":               1,
		"defaults.serverName":                             0,
		"tenancy":                                         1,
		"tenancy.enabled":                                 0,
		"deletionProtection":                              0,
		"chancery.deletionProtection":                     1,
		"app.config.theme":                                0,
	} {
		t.Run(path, func(t *testing.T) {
			var old, now any = false, true
			for _, key := range slices.Backward(strings.Split(path, ".")) {
				old, now = plain.Object{key: old}, plain.Object{key: now}
			}
			if got := routingEdits(old, now); len(got) != want {
				t.Errorf("got the edits %v, want %d", got, want)
			}
		})
	}
}
