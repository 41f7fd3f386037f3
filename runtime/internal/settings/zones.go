package settings

func init() {
	register(
		flag("zone-routing", "Make each Envoy prefer the endpoints that the hints of EndpointSlices give to its zone. Set it on the control plane.",
			func(s *Settings) *bool { return &s.ZoneRouting }),
		text("zone", "", "Zone of this pod's Envoy, for --zone-routing.", func(s *Settings) *string { return &s.Zone }),
		text("node-name", "", "Kubernetes node of this pod's Envoy. Without --zone, the control plane finds the node's zone in the EndpointSlices.",
			func(s *Settings) *string { return &s.NodeName }),
	)
}
