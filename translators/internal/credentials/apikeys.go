package credentials

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
)

// plainKey matches a key that shows no sign of a copying error. It may have a scheme, as in "Bearer KEY".
var plainKey = regexp.MustCompile(`^([A-Za-z-]+ )?[!#-&(-~]*[!#-&(-+\--:<-~]$`)

// APIKeys returns the keys in a list of "client:key" lines by client. Further keys of a client have the name "CLIENT:LINE".
func APIKeys(file []byte) (keys map[string][]byte, problems []string) {
	keys = map[string][]byte{}
	used := map[string]bool{}
	for l := range lines(file) {
		switch {
		case !l.valid() || !utf8.ValidString(l.name+l.value):
			problems = append(problems, l.problem(`does not have the form "client:key", and is ignored`))
			continue
		case used[l.value]:
			problems = append(problems, l.problem("repeats a key, and is ignored"))
			continue
		case !isPlain(l):
			problems = append(problems, l.problem(`has a key with a space, a quote, a final "," or ";", or a character outside ASCII; `+
				`clients must send all of it, so remove the extra text, or quote the key if it is correct`))
		}
		if keys[l.name] != nil {
			l.name += ":" + strconv.Itoa(l.number)
		}
		keys[l.name], used[l.value] = []byte(l.value), true
	}
	return keys, problems
}

func isPlain(l line) bool {
	return l.quoted || plainKey.MatchString(l.value) && !strings.Contains(l.value, " //") && !strings.Contains(l.value, " ;")
}

// ParseAPIKeys returns the keys of the valid lines. The error describes the other lines without quoting them.
func ParseAPIKeys(file []byte) (map[string][]byte, error) {
	keys, problems := APIKeys(file)
	switch {
	case len(problems) > 0:
		return keys, errors.New("API keys: " + allowlist.Summary(problems))
	case len(keys) == 0:
		return nil, errors.New("the list of API keys is empty")
	}
	return keys, nil
}
