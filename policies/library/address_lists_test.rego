package chancery.admission.address_lists_test

import data.chancery.admission.address_lists as p

request(names, spec) := {
	"point": "compile",
	"object": {"kind": "RoutePolicy", "metadata": {"annotations": {"chancery.dev/allow-lists": names}}, "spec": spec},
	"parameters": {"lists": {"office": ["192.0.2.0/24"], "vpn": ["2001:db8::1"], "empty": [], "null": null, "typo": ["10.0.0/8"]}},
}

ranges(given) := [op.value | some op in ops; op.path == "/spec/ipAllow"] if ops := p.mutate with input as given

test_lists_follow_the_written_ranges if {
	given := request("office, vpn,", {"ipAllow": ["203.0.113.0/24"]})
	ranges(given) == [["203.0.113.0/24", "192.0.2.0/24", "2001:db8::1"]]
	count(p.warn) == 0 with input as given
}

test_present_range_is_not_repeated if ranges(request("office", {"ipAllow": ["192.0.2.0/24"]})) == []

test_list_without_ranges_adds_no_client if {
	every name in ["unknown", "empty", "null", "typo", ""] {
		ranges(request(name, {})) == [["0.0.0.0/32"]]
		ranges(request(name, {"ipAllow": ["203.0.113.0/24"]})) == []
		count(p.warn) == 1 with input as request(name, {"ipAllow": ["203.0.113.0/24"]})
	}
}

test_lists_need_no_written_ranges if {
	given := request("office", {})
	ops := p.mutate with input as given
	mutated := json.patch(given.object, [object.union(op, {"op": "add"}) | some op in ops])
	mutated.spec.ipAllow == ["192.0.2.0/24"]
	count(p.warn) == 0 with input as object.union(given, {"object": mutated})
}

test_recorded_range_that_left_its_list_is_removed if {
	record := {"chancery.dev/allow-lists-applied": "extended 198.51.100.0/24"}
	given := request("office", {"ipAllow": ["198.51.100.0/24"]})
	ranges(object.union(given, {"object": {"metadata": {"annotations": record}}})) == [["192.0.2.0/24"]]
}

test_webhook_stores_nothing if {
	count(p.mutate) == 0 with input as object.union(request("office", {}), {"point": "webhook"})
}

test_policy_without_annotation_is_unchanged if {
	count(p.mutate) == 0 with input as json.remove(request("office", {}), ["object/metadata"])
}
