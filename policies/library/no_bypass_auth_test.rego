package chancery.route.no_bypass_auth_test

import data.chancery.route.no_bypass_auth as policy

base := {
	"route": {"auth": {"bypassed": true}, "match": {"type": "prefix", "path": "/"}},
	"parameters": {"allowed": ["/public/"], "methods": ["externalAuth"]},
}

denials(change) := n if {
	n := count(policy.deny) with input as object.union(base, change)
}

test_other_path if denials({}) == 1

test_allowed_path if denials({"route": {"match": {"type": "prefix", "path": "/public/a"}}}) == 0

test_allowed_segments if denials({"route": {"match": {"type": "segments", "path": "/public"}}}) == 0

test_whole_segments if {
	every path, n in {"/healthz": 0, "/healthz/live": 0, "/healthz-admin/": 1, "/healthzx": 1} {
		denials({"route": {"match": {"path": path}}, "parameters": {"allowed": ["/healthz"]}}) == n
	}
}

test_wider_prefix if denials({"route": {"match": {"type": "prefix", "path": "/public"}}}) == 1

test_regex if denials({"route": {"match": {"type": "regex", "path": "/public/|.*"}}}) == 1

test_own_guard if denials({"route": {"guards": [{"type": "externalAuth"}]}}) == 0

test_guard_fails_open if denials({"route": {"guards": [{"type": "externalAuth", "fail_open": true}]}}) == 1

test_other_method if denials({"route": {"guards": [{"type": "basicAuth"}]}}) == 1

test_not_bypassed if denials({"route": {"auth": {"bypassed": false}}}) == 0
