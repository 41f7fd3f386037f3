package build

import (
	"bytes"
	"testing"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDownstreamTLSRejectsInvalidSettings(t *testing.T) {
	t.Parallel()
	certificates := []string{"cert"}
	for name, tc := range map[string]struct {
		tls  ir.DownstreamTLS
		want string
	}{
		"no certificate":  {ir.DownstreamTLS{}, "no certificate is specified"},
		"unknown minimum": {ir.DownstreamTLS{Certificates: certificates, Params: ir.TLSParams{MinVersion: "2"}}, `"2" must be one of 1.0, 1.1, 1.2, 1.3`},
		"unknown maximum": {ir.DownstreamTLS{Certificates: certificates, Params: ir.TLSParams{MaxVersion: "2"}}, `"2" must be one of 1.0, 1.1, 1.2, 1.3`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f checks.Errors
			DownstreamTLS(&tc.tls, false, &f)
			checkMessages(t, f, tc.want)
		})
	}
}

func TestOneTLSParameterIsEnough(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		params ir.TLSParams
		want   *tlsv3.TlsParameters
	}{
		"defaults": {ir.TLSParams{}, nil},
		"maximum":  {ir.TLSParams{MaxVersion: "1.2"}, &tlsv3.TlsParameters{TlsMaximumProtocolVersion: tlsv3.TlsParameters_TLSv1_2}},
		"ciphers":  {ir.TLSParams{CipherSuites: []string{"AES128-SHA"}}, &tlsv3.TlsParameters{CipherSuites: []string{"AES128-SHA"}}},
		"curves":   {ir.TLSParams{Curves: []string{"P-256"}}, &tlsv3.TlsParameters{EcdhCurves: []string{"P-256"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := tlsParameters(&tc.params, new(checks.Errors)); !proto.Equal(got, tc.want) {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}

func TestQUICGetsNoSignatureAlgorithmsForClients(t *testing.T) {
	t.Parallel()
	for _, quic := range []bool{false, true} {
		socket := DownstreamTLS(&ir.DownstreamTLS{Certificates: []string{"cert"}, Validation: "ca"}, quic, new(checks.Errors))
		if got := bytes.Contains(socket.GetTypedConfig().Value, []byte("ed25519")); got == quic {
			t.Errorf("QUIC is %v, and the presence of signature algorithms %v", quic, got)
		}
	}
}
