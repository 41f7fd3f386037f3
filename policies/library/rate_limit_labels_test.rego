package chancery.route.rate_limit_labels_test

import data.chancery.route.rate_limit_labels as policy

base := {
	"route": {"protocol": "http", "action": "forward", "rate_limit": {"domain": "", "unused_domains": []}},
	"parameters": {"domain": "edge", "required": true},
}

denials(change) := n if {
	n := count(policy.deny) with input as object.union(base, change)
}

warnings(change) := n if {
	n := count(policy.warn) with input as object.union(base, change)
}

test_missing if denials({}) == 1

test_limited if denials({"route": {"rate_limit": {"domain": "edge"}}}) == 0

test_no_service if denials({"route": {"rate_limit": {"unused_domains": ["edge"]}}}) == 0

test_local if denials({"route": {"rate_limit": {"local": [{}]}}, "parameters": {"local": true}}) == 0

test_local_not_accepted if denials({"route": {"rate_limit": {"local": [{}]}}}) == 1

test_tcp if denials({"route": {"protocol": "tcp"}}) == 0

test_warns_if_optional if warnings({"parameters": {"required": false}}) == 1

test_names_the_field_of_other_apis if {
	request := {"origin": {"kind": "Ingress"}, "parameters": {"domain": "a"}}
	result := data.chancery.route.rate_limit_labels.result with input as request
	result.msg == `no globalRateLimit descriptors of domain "a"`
}
