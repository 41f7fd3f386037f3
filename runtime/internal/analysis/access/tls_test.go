package access

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestDiffComparesTLSToTheBackendOfATCPRoute(t *testing.T) {
	t.Parallel()
	plain := object(emissaryAPI, "TCPMapping", "db", "port: 5432, service: 'db:5432'")
	withTLS := object(emissaryAPI, "TCPMapping", "db", "port: 5432, service: 'https://db:5432'")
	checkDiffs(t, false, map[string]diffCase{
		"removed": {"", withTLS, plain, true, "is no longer encrypted or verified"},
		"added":   {"", plain, withTLS, false, ""},
	})
}

func TestExampleClaimsHTTPSAsAClientWould(t *testing.T) {
	t.Parallel()
	const secret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: app}, stringData: {tls.crt: %q, tls.key: %q, htpasswd: %q}}\n"
	cert, key := testenv.Certificate{Names: []string{"a.test"}}.Issue()
	site := fmt.Sprintf(secret, cert, key, "anna:{SHA}GpHWL3ymc5liWkNopqtdSjuqYHM=") +
		object(gatewayAPI, "Gateway", "both", "gatewayClassName: c, listeners: [{name: http, port: 8082, protocol: HTTP}, "+
			"{name: https, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: s}]}}]") +
		object(gatewayAPI, "HTTPRoute", "r", "parentRefs: [{name: both}], hostnames: [a.test], rules: [{backendRefs: [{name: web, port: 80}]}]")
	checkDiffs(t, false, map[string]diffCase{
		"removed": {site, guard("HTTPRoute", "r", "basicAuth: {secretRef: {name: s}}"), "", true, "GET http://a.test/ -H 'x-forwarded-proto: https' (port 8082)"},
	})
}
