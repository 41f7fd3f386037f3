package ir

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestTimeoutIsWrittenOnlyByAFieldThatDeterminesIt(t *testing.T) {
	t.Parallel()
	const request, perTry = "spec.timeouts.request", "spec.timeouts.backendRequest"
	for name, c := range map[string]struct {
		timeouts      map[string]any
		forward       Forward
		setting, want string
	}{
		"one try":           {map[string]any{"request": "9s", "backendRequest": "1s"}, Forward{TimeoutMillis: 1000}, "timeouts.request", perTry},
		"several tries":     {map[string]any{"request": "9s", "backendRequest": "1s"}, Forward{TimeoutMillis: 9000, Retry: &RetryPolicy{}}, "timeouts.request", request},
		"inherited retries": {map[string]any{"backendRequest": "1s"}, Forward{TimeoutMillis: 3000, Retry: &RetryPolicy{}}, "timeouts.request", perTry},
		"own retries":       {map[string]any{"backendRequest": "1s"}, Forward{Retry: &RetryPolicy{}}, "timeouts.request", ""},
		"implied idle":      {map[string]any{"request": "0s"}, Forward{IdleTimeoutMillis: new(int64)}, "timeouts.idle", request},
		"default idle":      {map[string]any{"request": "9s"}, Forward{TimeoutMillis: 9000}, "timeouts.idle", ""},
	} {
		own := OwnFields{Dialect: DialectRule, At: "spec", Route: &Route{Forward: &c.forward}}
		document := map[string]any{"spec": map[string]any{"timeouts": c.timeouts}}
		testenv.Equal(t, name, own.Written(document, c.setting), c.want)
	}
}
