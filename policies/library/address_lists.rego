# METADATA
# title: Named address lists
# description: >-
#   A RoutePolicy names lists in the annotation chancery.dev/allow-lists, separated by commas, and its ipAllow gains their ranges.
#   An unknown or empty list adds no client, and gets a warning. The admission webhook does not store the ranges, so an edit of a
#   list reaches every route.
# custom:
#   severity: medium
#   match: {kinds: [RoutePolicy]}
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       lists:
#         type: object
#         additionalProperties: {type: [array, "null"], items: {type: string}}
#         description: the IP addresses and CIDR ranges for each name
#   defaults: {lists: {}}
#   writes: [spec.ipAllow, metadata.annotations.chancery.dev/allow-lists-applied]
package chancery.admission.address_lists

field := "metadata.annotations.chancery.dev/allow-lists"

annotation := input.object.metadata.annotations["chancery.dev/allow-lists"] if input.object.kind == "RoutePolicy"

names contains name if {
	some part in split(annotation, ",")
	name := trim_space(part)
	name != ""
}

is_range(entry) if net.cidr_is_valid(entry)

is_range(entry) if net.cidr_is_valid(concat("", [entry, "/32"]))

listed contains entry if {
	some name in names
	some entry in input.parameters.lists[name]
	is_range(entry)
}

# The policy records its effect, such as "extended 192.0.2.0/24", because it also receives objects that it has mutated, as when a
# previous version stays active after a range has left its list. Without a record, the compiler reports the lists as missing.
default record := []

record := split(input.object.metadata.annotations["chancery.dev/allow-lists-applied"], " ")

recorded := {entry | some entry in record}

present := [entry | some entry in input.object.spec.ipAllow]

written := [entry | some entry in present; not recorded[entry]]

# An empty ipAllow is invalid, and no client has this address.
default added := ["0.0.0.0/32"]

added := sort(listed - {entry | some entry in written}) if count(listed) + count(written) > 0

# The webhook would store the ranges, which would then stay after they have left their list.
applies if {
	annotation
	input.point != "webhook"
}

mutate contains {"op": "set", "path": "/spec/ipAllow", "value": allowed} if {
	applies
	allowed := array.concat(written, added)
	allowed != present
}

mutate contains {"op": "set", "path": "/metadata/annotations/chancery.dev~1allow-lists-applied", "value": value} if {
	applies
	value := concat(" ", array.concat(["extended"], added))
}

warn contains {"msg": msg, "path": field} if {
	some name in names
	not input.parameters.lists[name][0]
	msg := sprintf("list %q is unknown or empty, so it adds no client; the lists are %v", [name, sort(object.keys(input.parameters.lists))])
}

warn contains {"msg": "the annotation names no list, so it adds no client; name one or remove it", "path": field} if {
	annotation
	count(names) == 0
}

warn contains {"msg": msg, "path": field} if {
	some name in names
	some entry in input.parameters.lists[name]
	not is_range(entry)
	msg := sprintf("%q in list %q is not a valid IP address or CIDR range, so it adds no client; correct it in the Policy", [entry, name])
}
