package envoy

import (
	"bytes"
	"fmt"

	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// readUsers reads an htpasswd file, or a Secret with one hash for each user, and reports its invalid lines.
func (b *featureBuilder) readUsers(ref ir.SecretRef) credentials.Users {
	data := b.secretData(ref)
	file := data[ref.Key]
	if ref.Key == "" {
		for _, user := range sortedKeys(data) {
			file = fmt.Appendf(file, "%s:%s\n", user, bytes.TrimSpace(data[user]))
		}
	}
	users, problems := credentials.Htpasswd(file)
	if len(users.Salted) > 0 {
		problems = append(problems, "only {SHA} hashes are supported; create them with htpasswd -s")
	}
	if users.Count+len(problems) == 0 {
		problems = []string{"at least one user is required"}
	}
	b.skipEntries(ref, problems, len(users.SHA))
	return users
}
