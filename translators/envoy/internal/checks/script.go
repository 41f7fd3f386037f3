package checks

import (
	"path"
	"slices"
	"strings"
)

// Script rejects Lua that loops or exits while it is loaded. Envoy runs a script's top level on its main thread, where a loop
// would block all later configuration updates. The check is lexical, and the validator catches the less obvious cases.
func Script(at, code string, f *Errors) {
	var blocks []string // the keywords that opened the enclosing blocks
	last := ""
	for rest := code; ; {
		word, after := luaToken(rest)
		if word == "" {
			return
		}
		rest = after
		top := !slices.Contains(blocks, "function")
		switch word {
		case "function", "if", "do":
			blocks = append(blocks, word)
		case "repeat":
			if top {
				f.Add(CodeScript, at, "a loop (%s) is not allowed outside a function", word)
				return
			}
			blocks = append(blocks, word)
		case "while", "goto":
			if top {
				f.Add(CodeScript, at, "a loop (%s) is not allowed outside a function", word)
				return
			}
		case "end", "until":
			if len(blocks) > 0 {
				blocks = blocks[:len(blocks)-1]
			}
		case "exit":
			if top && last == "os." {
				f.Add(CodeScript, at, "os.exit is not allowed outside a function")
				return
			}
		}
		switch {
		case word == "os":
			last = "os"
		case word == "." && last == "os":
			last = "os."
		default:
			last = ""
		}
	}
}

// luaToken returns the next name, keyword or punctuation character of Lua source, and the remaining source. It skips strings, numbers
// and comments, and returns "" at the end.
func luaToken(s string) (word, rest string) {
	for s != "" {
		c := s[0]
		switch {
		case strings.HasPrefix(s, "--"):
			if body := s[2:]; longBracket(body) >= 0 {
				s = afterLongBracket(body)
			} else if i := strings.IndexByte(s, '\n'); i >= 0 {
				s = s[i:]
			} else {
				s = ""
			}
		case c == '[' && longBracket(s) >= 0:
			s = afterLongBracket(s)
		case c == '"' || c == '\'':
			i := 1
			for i < len(s) && s[i] != c && s[i] != '\n' {
				if s[i] == '\\' {
					i++
				}
				i++
			}
			s = s[min(i+1, len(s)):]
		case isLetter(c):
			i := 1
			for i < len(s) && (isLetter(s[i]) || isDigit(s[i])) {
				i++
			}
			return s[:i], s[i:]
		case isDigit(c):
			i := 1
			for i < len(s) && (isLetter(s[i]) || isDigit(s[i]) || s[i] == '.') {
				i++
			}
			s = s[i:]
		case c == ' ' || c == '\t' || c == '\r' || c == '\n':
			s = s[1:]
		default:
			return s[:1], s[1:]
		}
	}
	return "", ""
}

func isLetter(c byte) bool { return isLower(c) || isUpper(c) || c == '_' || c >= 0x80 }
func isLower(c byte) bool  { return c >= 'a' && c <= 'z' }
func isUpper(c byte) bool  { return c >= 'A' && c <= 'Z' }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }

// longBracket returns the number of equals signs in the [==[ at the start of s, or -1 if there is no such bracket.
func longBracket(s string) int {
	if !strings.HasPrefix(s, "[") {
		return -1
	}
	n := len(s[1:]) - len(strings.TrimLeft(s[1:], "="))
	if len(s) <= n+1 || s[n+1] != '[' {
		return -1
	}
	return n
}

// afterLongBracket returns the source that follows the long string at the start of s.
func afterLongBracket(s string) string {
	_, rest, _ := strings.Cut(s[1:], "]"+strings.Repeat("=", longBracket(s))+"]")
	return rest
}

// standardStreams are the allowed files under /dev and /proc.
var standardStreams = map[string]bool{
	"/dev/null": true, "/dev/stdout": true, "/dev/stderr": true, "/dev/fd/1": true, "/dev/fd/2": true, "/proc/self/fd/1": true, "/proc/self/fd/2": true,
	"/proc/1/fd/1": true, "/proc/1/fd/2": true, // The log of a container.
}

// forbiddenDirs hold special files, or the credentials that the platform mounts into a container.
var forbiddenDirs = []string{"/dev", "/proc", "/sys", "/run/secrets", "/var/run/secrets"}

// FilePath rejects paths that Envoy must not open. Some would block it indefinitely. The check is lexical, because only Envoy's
// host can determine whether a path is a regular file.
func FilePath(at, name string, f *Errors) {
	clean := path.Clean(name)
	switch {
	case standardStreams[clean]:
	case strings.ContainsRune(name, 0):
		f.Add(CodeFile, at, "%q has a zero byte", name)
	case slices.ContainsFunc(forbiddenDirs, func(dir string) bool { return clean == dir || strings.HasPrefix(clean, dir+"/") }):
		f.Add(CodeFile, at, "%s is not in an allowed directory", name)
	}
}
