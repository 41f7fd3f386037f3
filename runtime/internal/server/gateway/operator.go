package gateway

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
)

// operatorFile holds the operator's bearer token, and is readable only by Chancery's user. Checking the client address would not
// suffice, because requests through Envoy also come from this machine.
const operatorFile = "operator.token"

// OperatorToken reads from the state directory the bearer token for requests that change a running Chancery.
func OperatorToken(stateDir string) (string, error) {
	// A repository can supply the state directory, with a link to any file.
	root, err := os.OpenRoot(stateDir)
	if err != nil {
		return "", err
	}
	defer func() { _ = root.Close() }()
	text, err := root.ReadFile(operatorFile)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(text)), nil
}

// decodeToken rejects content that cannot be sent in an Authorization header.
func decodeToken(body []byte) (string, error) {
	token := strings.TrimSpace(string(body))
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return "", errors.New("the content is not a valid bearer token")
	}
	return token, nil
}

// makeOperatorToken returns the bearer token, creating it if it is missing or damaged. Processes that share the state
// directory get the same token.
func makeOperatorToken(stateDir string, log *slog.Logger) (string, error) {
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return "", err
	}
	dir, err := os.Open(stateDir)
	if err != nil {
		return "", err
	}
	defer dir.Close()                                 // releases the lock
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX) // not every file system supports locks
	path := filepath.Join(stateDir, operatorFile)
	token, err := statefile.Read(statefile.Raw, path, decodeToken)
	if err == nil {
		return token, nil
	}
	if statefile.IsDamaged(err) {
		log.Warn("creating a new operator token", "error", err)
	}
	token = rand.Text()
	return token, statefile.Raw.Write(path, []byte(token+"\n"))
}

// operatorOnly rejects requests without the bearer token.
func operatorOnly(token string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		presented, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
		if token == "" || subtle.ConstantTimeCompare([]byte(presented), []byte(token)) != 1 {
			http.Error(w, fmt.Sprintf("send the token from %s in the state directory as \"Authorization: Bearer TOKEN\"", operatorFile), http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}
