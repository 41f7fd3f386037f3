package envoy

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"strings"

	basicv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/basic_auth/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateBasicAuth) }

func translateBasicAuth(b *featureBuilder, c *ir.BasicAuth) {
	b.hideHeaders("authorization")
	data := b.secretData(c.Users)
	lines := strings.Split(string(data[c.Users.Key]), "\n")
	if c.Users.Key == "" {
		lines = nil
		for _, user := range sortedKeys(data) {
			lines = append(lines, user+":"+string(data[user]))
		}
	}
	var users []byte
	var problems []string
	seen := map[string]bool{}
	for i, line := range lines {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		user, hash, _ := strings.Cut(line, ":{SHA}")
		if sum, err := base64.StdEncoding.DecodeString(hash); err != nil || len(sum) != sha1.Size || user == "" || strings.Contains(user, ":") {
			problems = append(problems, fmt.Sprintf("entry %d must have the form USER:{SHA}HASH; create it with htpasswd -s", i+1))
			continue
		}
		if seen[user] {
			problems = append(problems, fmt.Sprintf("entry %d repeats a user name", i+1))
			continue
		}
		seen[user], users = true, append(users, line+"\n"...)
	}
	if len(users)+len(problems) == 0 {
		problems = []string{"at least one user is required"}
	}
	b.skipEntries(c.Users, problems, len(seen))
	if len(users) == 0 {
		return
	}
	b.add(orderCredentials, &basicv3.BasicAuth{Users: source(users, ""), Realm: c.Realm, ForwardUsernameHeader: c.UserHeader})
}
