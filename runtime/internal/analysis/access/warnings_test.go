package access

import "testing"

func TestOpeningIsARequestThatAGuardRejected(t *testing.T) {
	t.Parallel()
	route := mapping("m", "/m/", "")
	with := func(fields string) string { return route + guard("Mapping", "m", fields) }
	const lacksSecret = "basicAuth: {secretRef: {name: absent}}"
	for name, c := range map[string]struct {
		old, now string
		opens    bool
	}{
		"dropped guard":         {with(office), route, true},
		"wider list":            {with(office), with("ipAllow: [0.0.0.0/0]"), true},
		"open path below":       {with(office), with(office) + mapping("other", "/m/n/", ""), true},
		"dropped closed guard":  {with(lacksSecret), route, true},
		"repaired closed guard": {with(lacksSecret), with(office), false},
		"added guard":           {route, with(office), false},
		"new path":              {with(office), with(office) + mapping("other", "/n/", "service: other"), false},
		"new host":              {route, route + mapping("other", "/", "hostname: b.test"), false},
		"other backend":         {route, mapping("m", "/m/", "service: other"), false},
	} {
		if got := new(Comparer).Opening(compile(t, c.old), compile(t, c.now)); (got != "") != c.opens {
			t.Errorf("%s: got %q, want an opening: %t", name, got, c.opens)
		}
	}
}
