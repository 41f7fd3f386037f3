package chancery.admission.owner

deny contains "the label owner is missing" if {
	input.object.kind == "RoutePolicy"
	not input.object.metadata.labels.owner
}
