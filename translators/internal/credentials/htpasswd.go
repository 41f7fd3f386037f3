package credentials

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxBcryptCost bounds the time for which one password occupies the verifier, to about a second.
const maxBcryptCost = 14

var (
	shaHash    = regexp.MustCompile(`^\{SHA\}[A-Za-z0-9+/]{27}=$`)
	md5Hash    = regexp.MustCompile(`^\$(apr1|1)\$[^$\s]{0,8}\$[./A-Za-z0-9]{22}$`)
	bcryptHash = regexp.MustCompile(`^\$2[aby]\$(0[4-9]|[1-3][0-9])\$[./A-Za-z0-9]{53}$`)
	// The number of rounds is bounded for the same reason as the bcrypt cost.
	sha2Hash = regexp.MustCompile(`^\$[56]\$(rounds=[1-9][0-9]{3,5}\$)?[./A-Za-z0-9]{1,16}\$[./A-Za-z0-9]{43}([./A-Za-z0-9]{43})?$`)
)

// Users holds the valid entries of an htpasswd file as "user:hash" lines.
type Users struct {
	// SHA has the hashes that Envoy can check, and Salted has the others.
	SHA, Salted []byte
	Count       int
}

// Htpasswd reads an htpasswd file. Each problem describes a line that is ignored.
func Htpasswd(file []byte) (users Users, problems []string) {
	seen := map[string]bool{}
	for l := range lines(file) {
		hash, _, _ := strings.Cut(l.value, ":") // nginx allows a comment as the third field
		if problem := checkUser(l, hash); problem != "" {
			problems = append(problems, l.problem(problem))
			continue
		}
		if seen[l.name] {
			problems = append(problems, l.problem("repeats a user name"))
			continue
		}
		list := &users.Salted
		if shaHash.MatchString(hash) {
			list = &users.SHA
		}
		seen[l.name], *list = true, append(*list, l.name+":"+hash+"\n"...)
	}
	users.Count = len(seen)
	return users, problems
}

func checkUser(l line, hash string) (problem string) {
	switch {
	case !l.valid():
		return `does not have the form "user:hash"`
	case shaHash.MatchString(hash):
		return ""
	case !utf8.ValidString(l.name + hash):
		return "is not valid UTF-8"
	case md5Hash.MatchString(hash) || sha2Hash.MatchString(hash):
		return ""
	case strings.HasPrefix(hash, "$$"):
		return `has "$$" in its hash; write "$" once`
	case !bcryptHash.MatchString(hash):
		return "has an incomplete or unsupported hash; create it with htpasswd -B"
	}
	if cost, _ := strconv.Atoi(hash[4:6]); cost > maxBcryptCost {
		return fmt.Sprintf("has the bcrypt cost %d, but the limit is %d; create it with htpasswd -B -C 10", cost, maxBcryptCost)
	}
	return ""
}
