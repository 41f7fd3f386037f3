package chancery.route.route_consent_test

import data.chancery.route.route_consent as policy

shop := {"kind": "HTTPRoute", "namespace": "shop", "name": "web", "platform": false, "annotations": {}}

denials(other, change) := n if {
	base := {
		"origin": {"author_namespace": "blog"},
		"tenant": {"name": "media", "namespaces": ["blog"]},
		"route": {"challenge": false, "takes_from": [object.union(shop, other)]},
	}
	n := count(policy.deny) with input as object.union(base, change)
}

shared(names) := {"annotations": {"chancery.dev/share-with": names}}

test_no_consent if denials({}, {"route": {"match": {"path": "/"}}}) == 1

test_server_name if denials({}, {"route": {"protocol": "tls"}}) == 1

test_tenant if denials(shared("wiki, media"), {}) == 0

test_namespace if denials(shared("blog"), {"tenant": {"name": ""}}) == 0

test_everyone if denials(shared("*"), {}) == 0

test_other_names if denials(shared("blogs,"), {"tenant": {"name": ""}}) == 1

test_embedded_in_another_namespace if denials(shared("media"), {"origin": {"author_namespace": "wiki"}}) == 1

test_from_platform if denials({"platform": true}, {}) == 0

test_by_platform if denials({}, {"origin": {"platform": true}}) == 0

test_challenge if denials({}, {"route": {"challenge": true}}) == 0
