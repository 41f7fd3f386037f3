package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestGuardThatCannotReceiveItsCredentialsIsReported(t *testing.T) {
	t.Parallel()
	key := func(headers ...string) *ir.Feature {
		config := &ir.APIKey{Keys: ir.SecretRef{Namespace: "app", Name: "keys"}}
		for _, h := range headers {
			config.From = append(config.From, ir.CredentialSource{Header: h})
		}
		return guardOf("p", "apiKey", ir.Feature{APIKey: config})
	}
	reserving := func(name string) *ir.Feature {
		return &ir.Feature{ReservedHeaders: &ir.ReservedHeaders{Names: []string{name}}}
	}
	login := func(forwards bool) *ir.Feature {
		return guardOf("p", "oidc", ir.Feature{OIDC: &ir.OIDC{ForwardAccessToken: forwards}})
	}
	for name, c := range map[string]struct {
		wider, narrower *ir.Feature
		warnings        int
	}{
		"a key in an identity header":        {reserving("x-api-key"), key(), 1},
		"a key in another header":            {reserving("x-user"), key(), 0},
		"a key in Cookie":                    {reserving("cookie"), key("cookie"), 0},
		"a token in Authorization":           {reserving("authorization"), tokenGuard, 0},
		"a password and an optional token":   {passwordGuard, optionalToken, 0},
		"a password and a required token":    {passwordGuard, tokenGuard, 1},
		"two tokens":                         {tokenGuard, tokenGuard, 0},
		"a key in Authorization and a token": {key("Authorization"), tokenGuard, 1},
		"a key elsewhere and a token":        {key(), tokenGuard, 0},
		"a password and a forwarded token":   {passwordGuard, login(true), 1},
		"a password and a login":             {passwordGuard, login(false), 0},
	} {
		t.Run(name, func(t *testing.T) {
			a := &attachedRoute{route: &ir.Route{Features: []*ir.Feature{c.wider, c.narrower}}}
			passWith(policy("p").Origin).checkCredentials(a)
			if len(a.diagnostics) != c.warnings {
				t.Errorf("got %v, want %d warnings", a.diagnostics, c.warnings)
			}
		})
	}
}
