package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The API server presents no credentials to a webhook by default. It therefore calls a secret path, such as
// /webhooks/admission/1767225600-9f86d081884c7d65, which only the readers of the webhook configurations know. The last segment is
// a token: the time of its issue, and a signature of that time.

const (
	// tokenLife is short, because with `failurePolicy: Fail` the API server shows a team the path in its errors.
	tokenLife = time.Hour
	// tokenGrace is how long a replaced token still works, because API servers learn of its successor one by one.
	tokenGrace = time.Minute
)

// tokens issues and checks the tokens of one replica. It is safe for concurrent use.
type tokens struct {
	mu sync.Mutex
	// key signs tokens. All replicas derive it from the CA's key, so each accepts a new token before it has read it.
	key []byte
	// previousKey works until previousEnd, because a configuration can have a token of it that this replica has not read yet.
	previousKey []byte
	previousEnd time.Time
	// stored has the time at which a configuration last had each token. A stored token does not expire, so reviews do not fail
	// while the configurations cannot be updated.
	stored map[[sha256.Size]byte]time.Time
}

// deriveKey takes the signing key from the current CA.
func (t *tokens) deriveKey(a *Authority) error {
	a.mu.Lock()
	private, err := x509.MarshalPKCS8PrivateKey(a.caKey)
	a.mu.Unlock()
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !bytes.Equal(t.key, private) {
		t.previousKey = t.key
		t.previousEnd = a.now().Add(tokenGrace)
		t.key = private
	}
	return nil
}

// issue returns the token of a time, or "" if there is no key yet.
func (t *tokens) issue(at time.Time) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return sign(t.key, at)
}

func sign(key []byte, at time.Time) string {
	if key == nil {
		return ""
	}
	mac := hmac.New(sha256.New, key)
	fmt.Fprint(mac, "webhook path ", at.Unix())
	return fmt.Sprintf("%d-%x", at.Unix(), mac.Sum(nil)[:16])
}

// accepts reports whether a caller with the token gets a review.
func (t *tokens) accepts(token string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	issued, isCurrent := issueTime(token, now)
	isSignedBy := func(key []byte) bool { return isCurrent && hmac.Equal([]byte(token), []byte(sign(key, issued))) }
	isOfPreviousKey := now.Before(t.previousEnd) && isSignedBy(t.previousKey)
	if isSignedBy(t.key) || isOfPreviousKey {
		return true
	}
	_, isStored := t.stored[sha256.Sum256([]byte(token))] // With hashes, the time of a look-up reveals nothing about a token.
	return isStored
}

// noteStored records that a configuration has the token.
func (t *tokens) noteStored(token string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stored == nil {
		t.stored = map[[sha256.Size]byte]time.Time{}
	}
	t.stored[sha256.Sum256([]byte(token))] = now
}

// evictReplaced evicts the tokens that the configurations no longer have. The caller has just read all configurations.
func (t *tokens) evictReplaced(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.stored, func(_ [sha256.Size]byte, seen time.Time) bool { return now.Sub(seen) > tokenGrace })
}

// issueTime returns the time in a token, and whether the token is within its life. Another replica's clock may be ahead.
func issueTime(token string, now time.Time) (issued time.Time, isCurrent bool) {
	digits, _, _ := strings.Cut(token, "-")
	seconds, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return time.Time{}, false
	}
	issued = time.Unix(seconds, 0)
	return issued, now.Sub(issued).Abs() < tokenLife
}
