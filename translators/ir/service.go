package ir

// The range of ports that Envoy binds for Gateways with their own Service. It lies above Linux's ephemeral ports.
const (
	FirstBindPort = 62000
	LastBindPort  = 64999
)

// IsBindPort reports whether a port is in the range for Gateways with their own Service.
func IsBindPort(port int) bool { return port >= FirstBindPort && port <= LastBindPort }

// GatewayService describes the Service that a Gateway needs in Chancery's namespace.
type GatewayService struct {
	Name string
	// Class is the Gateway's gatewayClassName.
	Class string
	// Pool names the Envoy pods that the Service selects; "" for those of the main Service.
	Pool string `json:",omitempty"`
	// Shared is set if the Gateway uses the installation's main Service. Only Ports applies then.
	Shared bool
	// Internal asks for a ClusterIP Service, whatever the type of the main Service.
	Internal bool `json:",omitempty"`
	// IsRetiring is set if the Gateway moves to the main Service once this one is deleted, so it must not be created again.
	IsRetiring bool `json:",omitempty"`
	Ports      []PortMapping
	// Addresses are the IP addresses that the Gateway requests.
	Addresses           []string
	Labels, Annotations map[string]string
	// Ungranted holds the annotations that the Gateway requests and its Tenant does not grant.
	Ungranted map[string]string `json:",omitempty"`
}

// AnnotationServiceInUse is "true" on the Service at which a Gateway is served, and "false" on one that it has left.
const AnnotationServiceInUse = "chancery.dev/in-use"

// PortMapping maps a public port to the port that Envoy binds.
type PortMapping struct {
	Port uint32
	// Protocol is "TCP" or "UDP".
	Protocol string
	// BindPort is 0 until the Service has the port.
	BindPort uint32
}

// Socket returns the address and port that Envoy binds. A listener that waits for its Service gets an ephemeral loopback port:
// it is validated and checked by policies like any other, but no Service can route to it.
func (l *Listener) Socket() (address string, port uint32) {
	switch {
	case l.Service == "":
		return l.Address, l.Port
	case l.BindPort == 0:
		return "127.0.0.1", 0
	}
	return l.Address, l.BindPort
}
