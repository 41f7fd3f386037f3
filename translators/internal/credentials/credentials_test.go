package credentials

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const (
	sha    = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="
	apr1   = "$apr1$examples$9SzhCmJLMmQprp/Ix72Lc0"
	salted = "abcdefghijklmnopqrstuuWG29KuyeAicPCJODk1zjyGvyQUU2awu"
)

// spellings returns ways to write the entries ann:first and bob:second.
func spellings(first, second string) map[string]string {
	all := map[string]string{
		"plain":              "ann:%s\nbob:%s\n",
		"no final newline":   "ann:%s\nbob:%s",
		"byte order marks":   "\ufeffann:%s\n\ufeffbob:%s\n",
		"mark and comment":   "\ufeff# old:entry\nann:%s\nbob:%s\n",
		"CRLF":               "ann:%s\r\nbob:%s\r\n",
		"CR":                 "ann:%s\rbob:%s\r",
		"spaces":             "  ann : %s \n\n\tbob:\u00a0%s\u00a0\n",
		"quoted values":      "ann:\"%s\"\nbob: '%s'\n",
		"quoted names":       "\"ann\":\"%s\"\n'bob':%s\n",
		"quoted lines":       "\"ann:%s\"\n'bob:%s' # new\n",
		"curly quotes":       "ann:“%s”\nbob:‘%s’\n",
		"trailing comments":  "ann:%s # since: May\nbob:%s\t#\"ops\"\n",
		"quotes and comment": "ann:\"%s\" # it's \"new\"\nbob:'%s'#x\n",
		"other comments":     "// old:entry\n; older:entry\nann:%s\nbob:%s\n",
	}
	for name, format := range all {
		all[name] = fmt.Sprintf(format, first, second)
	}
	all["UTF-16"], _ = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(all["CRLF"])
	all["UTF-16, big-endian"], _ = unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(all["CRLF"])
	return all
}

func TestSpellingsOfAFileAreEquivalent(t *testing.T) {
	for name, file := range spellings("k#1:x", "Bearer k2=") {
		if keys, problems := APIKeys([]byte(file)); fmt.Sprintf("%s", keys) != "map[ann:k#1:x bob:Bearer k2=]" || problems != nil {
			t.Errorf("API keys, %s: %s, %v", name, keys, problems)
		}
	}
	for name, file := range spellings(sha, apr1) {
		users, problems := Htpasswd([]byte(file))
		if string(users.SHA) != "ann:"+sha+"\n" || string(users.Salted) != "bob:"+apr1+"\n" || users.Count != 2 || problems != nil {
			t.Errorf("htpasswd, %s: %+v, %v", name, users, problems)
		}
	}
}

func TestAPIKeyProblems(t *testing.T) {
	for second, want := range map[string]struct{ keys, problem string }{
		"a:secret2":          {"a:secret1 a:2:secret2", ""},
		`b:"secret # 2,"`:    {"a:secret1 b:secret # 2,", ""},
		"b:secret1":          {"a:secret1", "repeats a key"},
		"b=secret2":          {"a:secret1", "does not have the form"},
		"b: # secret":        {"a:secret1", "does not have the form"},
		`b:""`:               {"a:secret1", "does not have the form"},
		"b:secret\xff":       {"a:secret1", "does not have the form"},
		`b:"secret2`:         {`a:secret1 b:"secret2`, "has a key with"},
		"b:secret2,":         {"a:secret1 b:secret2,", "has a key with"},
		"b:secret //ops":     {"a:secret1 b:secret //ops", "has a key with"},
		"b:secret2 (ops)":    {"a:secret1 b:secret2 (ops)", "has a key with"},
		"b:secret2\u200b":    {"a:secret1 b:secret2\u200b", "has a key with"},
		`"b": "secret2", # `: {`a:secret1 b:"secret2",`, "has a key with"},
	} {
		keys, problems := APIKeys([]byte("a:secret1\r\n" + second))
		if got := fmt.Sprintf("%s", keys); got != "map["+want.keys+"]" || !reports(problems, want.problem) {
			t.Errorf("%q: got %s, %v; want %v", second, got, problems, want)
		}
	}
}

func TestHtpasswdProblems(t *testing.T) {
	for second, problem := range map[string]string{
		"bob:$2y$14$" + salted:                   "",
		"bob:" + apr1 + ":Bob from accounting":   "",
		"bob:$5$rounds=999999$a$" + salted[:43]:  "",
		"bob:$5$rounds=1000000$a$" + salted[:43]: "has an incomplete or unsupported hash",
		"bob:$2y$15$" + salted:                   "has the bcrypt cost 15, but the limit is 14",
		"bob:$2y$03$" + salted:                   "has an incomplete or unsupported hash",
		"bob:$2y$05$" + salted[1:]:               "has an incomplete or unsupported hash",
		"bob:secret":                             "has an incomplete or unsupported hash",
		"bob:$$apr1$$secret":                     `has "$$"`,
		"ann:" + apr1:                            "repeats a user name",
		":" + apr1:                               "does not have the form",
		"secret":                                 "does not have the form",
	} {
		users, problems := Htpasswd([]byte("ann:" + sha + "\n" + second))
		if !reports(problems, problem) || len(users.SHA) == 0 || (len(users.Salted) > 0) != (problem == "") {
			t.Errorf("%q: got %+v, %v; want %q", second, users, problems, problem)
		}
	}
}

// reports is true if there is just the wanted problem on line 2, or none for "", and it reveals no secret.
func reports(problems []string, want string) bool {
	if want == "" {
		return problems == nil
	}
	return len(problems) == 1 && strings.HasPrefix(problems[0], "line 2 "+want) && !strings.Contains(problems[0], "secret")
}
