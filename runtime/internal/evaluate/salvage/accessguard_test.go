package salvage

import (
	"testing"

	"sigs.k8s.io/yaml"
)

func TestSignsOfAnAccessGuard(t *testing.T) {
	t.Parallel()
	for want, specs := range map[bool][]string{
		true: {
			"ipAllow: [x]", "ipAlow: [x]", "ip_allow: x", "jtw: {}", "oidc: {}", "apiKeys: {}", "basicAuth: null", "externalAuth: {}", "authorization: {}",
			"restrictedPaths: {}", "response: {status: 403}", "respnse: {status: '404'}", "whitelist: [x]", "allowlist: [x]", "auth: basic",
			"authentication: {}", "forwardAuth: {}", "oauth2: {}", "sso: true", "mtls: true", "password: x", "sourceRanges: [x]", "allowedIPs: [x]",
			"ipWhitelist: [x]", "accessControl: {}", "blockedPaths: [/admin]", "security: {}", "timeouts: {request: 5s, ipAllow: [x]}",
			"rules: [{whitelist: [x]}]", "gzip: true, ipDeny: [x], jwt: {}",
		},
		false: {
			"cache: {key: x}", "hsts: true", "gzip: true", "headers: {Authorization: x}", "websocket: true", "maxBodySize: 1", "tracing: {}",
			"description: auth", "priority: 1", "httpsRedirect: true", "mirror: {}", "author: me", "ipDeny: [x]", "ipDeni: [x]", "blacklist: [x]",
			"denyList: [x]", "blockedCIDRs: [x]", "localRateLimit: {}", "globalRateLimit: {}", "rateLimit: {tokens: 5}", "tokenBucket: {}",
			"allowOrigins: [x]", "cors: {allowOrigins: [x], allowHeaders: [authorization]}", "accessLogs: {}", "securityHeaders: {}",
			"response: {status: 200}", "skipAuthenticationFrom: [x]", "skipGuards: [jwt]", "requestHeaders: {set: {authorization: x}}",
			"backend: {tls: {insecureSkipVerify: true}}", "allowWebsockets: true",
		},
	} {
		for _, spec := range specs {
			var policy map[string]any
			if err := yaml.Unmarshal([]byte("spec: {"+spec+"}"), &policy); err != nil {
				t.Fatal(err)
			}
			if got := ShowsAccessGuard(policy); got != want {
				t.Errorf("%s: got %t, want %t", spec, got, want)
			}
		}
	}
}
