package status

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestUsersOfASecretWarnOnceAboutItsPreviousVersion(t *testing.T) {
	t.Parallel()
	const host = "Host app/user hostname: a.test, "
	encode := base64.StdEncoding.EncodeToString
	ca, _ := testenv.Certificate{Names: []string{"ca.test"}}.Issue()
	crl := pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: []byte("list")})
	data := fmt.Sprintf("%s, ca.crt: %s, crl.pem: %s", certificateData(), encode(ca), encode(crl))
	for _, c := range []struct {
		name, user string
		want       int
	}{
		{"certificate", host + "tlsSecret: {name: broken}", 1},
		{"CA", host + "tlsSecret: {name: good}, tls: {ca_secret: broken}", 1},
		{"certificate and CA", host + "tlsSecret: {name: broken}, tls: {ca_secret: broken}", 1},
		{"CA with a revocation list", host + "tlsSecret: {name: good}, tls: {ca_secret: broken, crl_secret: good}", 1},
		{"revocation list", host + "tlsSecret: {name: good}, tls: {ca_secret: good, crl_secret: broken}", 1},
		{"other Secret", host + "tlsSecret: {name: good}", 0},
		{"CA of a Gateway", "Gateway app/user gatewayClassName: c, " +
			"listeners: [{name: https, port: 9443, protocol: HTTPS, tls: {certificateRefs: [{name: good}]}}], " +
			"tls: {frontend: {default: {validation: {caCertificateRefs: [{group: '', kind: Secret, name: broken}]}}}}", 1},
		{"CA of a RoutePolicy", "RoutePolicy app/user targetRefs: [{group: getambassador.io, kind: Mapping, name: web}], " +
			"externalAuth: {grpc: {url: 'https://auth', caSecretRef: {name: broken}}}", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cluster := newObserver(t, platform...)
			cluster.put(c.user, "Secret app/good "+data, "Secret app/broken "+data, "Mapping app/web hostname: '*', prefix: /, service: web",
				"Listener default/tls port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
			cluster.observe()
			cluster.put("Secret app/broken tls.crt: AA==, tls.key: AA==")
			o := cluster.observe()
			warnings := newDeriver().refreshed(o).wanted[cluster.decode(c.user).Ref].Warnings
			if got := strings.Count(warnings, "Secret/app/broken: "+previousNotice); got != c.want {
				t.Errorf("%d warnings about the Secret in %q, want %d; diagnostics: %v", got, warnings, c.want, o.Findings)
			}
		})
	}
}
