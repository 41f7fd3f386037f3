package envoy

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestRouteThatReadsAnUnseenHeaderIsReported(t *testing.T) {
	t.Parallel()
	const (
		setsUser    = `{"externalAuth": {"service": {"url": "http://auth.test", "cluster": "a"}, "responseHeaders": ["x-user"]}}`
		removesUser = `{"reservedHeaders": {"names": ["x-user"]}}`
		apiKey      = `{"apiKey": {"keys": {"name": "keys"}, "from": [{"header": "x-user"}]}}`
		wasmFilter  = `{"custom": {"config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua"}}}`
		limit       = `{"localRateLimit": {"requests": 1, "intervalMillis": 1000, "perHeader": "x-user"}}`

		addUser   = `"requestHeaders": {"add": [{"name": "X-User", "value": "ann"}]}`
		hash      = `"forward": {"hash": [{"header": "x-user"}]}`
		splitHash = `"forward": {"hash": [{"header": "x-user"}], "clusters": [{"cluster": "a", "weight": 1}, {"cluster": "b", "weight": 1}]}`

		byLimit   = "a rate limit cannot count by the header x-user, because "
		byHash    = "the hash of the header x-user does not keep a client in place, because "
		neverSet  = "the route removes it as an identity header, and none of its guards sets it"
		setLater  = "the route sets it only after its limits; that is harmless if clients send it too"
		byWeights = byHash + "Envoy chooses among weighted backends before "
	)
	match := func(fields string) string { return `"match": {"headers": [{"kind": "present", ` + fields + `}]}` }
	info := func(message string) string { return fmt.Sprint(snapshot.Info, " ", message) }
	warning := func(message string) string { return fmt.Sprint(snapshot.Warning, " ", message) }
	for name, tc := range map[string]struct{ features, route, want string }{
		"match on another header": {setsUser, match(`"name": "x-other"`), ""},
		"match on the identity": {setsUser, match(`"name": "x-user"`), warning("the match on x-user tests the client's value, not the identity header " +
			"that RoutePolicy/default/policy sets, so any client can choose this route; use authorization to restrict it")},

		"limit by the identity":              {setsUser + "," + limit, "", ""},
		"limit on a route without the guard": {removesUser + "," + limit, "", info(byLimit + neverSet)},
		"limit by a header of the route":     {limit, addUser, info(byLimit + setLater)},
		"limit by a header of a backend":     {limit, `"forward": {"clusters": [{"cluster": "a", ` + addUser + `}]}`, info(byLimit + setLater)},
		"limit by a required header":         {limit, addUser + "," + match(`"name": "x-user"`), ""},
		"limit by an excluded header":        {limit, addUser + "," + match(`"name": "x-user", "invert": true`), info(byLimit + setLater)},
		"limit with another required header": {limit, addUser + "," + match(`"name": "x-other"`), info(byLimit + setLater)},
		"limit by an API key":                {apiKey + "," + limit, "", ""},
		"limit by a hidden API key": {apiKey + "," + wasmFilter + "," + limit, "",
			warning(byLimit + "Envoy removes credentials earlier on a route with a translator's filter")},

		"hash of the identity":              {setsUser, hash, ""},
		"hash on a route without the guard": {removesUser, hash, info(byHash + neverSet)},
		"hash of a header of the route":     {"", hash + "," + addUser, ""},
		"hash of an API key":                {apiKey, hash, warning(byHash + "Envoy removes credentials before it chooses an endpoint")},
		"hash of a replaced API key":        {apiKey, hash + "," + addUser, ""},
		"hash of a removed header": {"", hash + `, "requestHeaders": {"remove": ["x-user"]}`,
			warning(byHash + "the route removes it before Envoy chooses an endpoint")},

		"split by the client's header":   {"", splitHash, ""},
		"split by the identity":          {setsUser, splitHash, warning(byWeights + "a guard sets it")},
		"split with one used backend":    {setsUser, strings.Replace(splitHash, `"weight": 1`, `"weight": 0`, 1), ""},
		"split by a header of the route": {"", splitHash + "," + addUser, info(byWeights + "the route sets it; that is harmless if clients send it too")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := featureRoute(t, "web", tc.features)
			r.Origins = from("Mapping", "web")
			if err := json.Unmarshal([]byte("{"+tc.route+"}"), r); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, d := range emit(t, featureProgram(r)).Diagnostics {
				got = append(got, fmt.Sprint(d.Severity, " ", d.Message))
			}
			if got := strings.Join(got, "\n"); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
