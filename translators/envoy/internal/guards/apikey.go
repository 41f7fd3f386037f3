package guards

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	apikeyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/api_key_auth/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateAPIKey) }

func translateAPIKey(b *featureBuilder, c *ir.APIKey) {
	m := &apikeyv3.ApiKeyAuth{}
	if c.ClientHeader != "" {
		m.Forwarding = &apikeyv3.Forwarding{Header: c.ClientHeader}
	}
	from := c.From
	if len(from) == 0 {
		from = []ir.CredentialSource{{Header: "x-api-key"}}
	}
	var headers []string
	for _, s := range from {
		b.checkSource(s)
		m.KeySources = append(m.KeySources, &apikeyv3.KeySource{Header: s.Header, Query: s.Query, Cookie: s.Cookie})
		if s.Header != "" {
			headers = append(headers, s.Header)
		}
	}
	b.hideHeaders(headers...)

	data, owners := b.secretData(c.Keys), map[string]string{}
	var problems []string
	for _, name := range slices.Sorted(maps.Keys(data)) {
		client, _, _ := strings.Cut(name, ":") // see credentials.APIKeys
		key := strings.TrimSpace(string(data[name]))
		if key == "" || !utf8.ValidString(key) {
			problems = append(problems, fmt.Sprintf("the key of client %q must be text that is not empty", client))
			continue
		}
		if other, taken := owners[key]; taken {
			problems = append(problems, fmt.Sprintf("clients %q and %q must have different keys", other, client))
			continue
		}
		owners[key] = client
		m.Credentials = append(m.Credentials, &apikeyv3.Credential{Client: client, Key: key})
	}
	b.skipEntries(c.Keys, problems, len(m.Credentials))
	b.add(orderCredentials, m)
}
