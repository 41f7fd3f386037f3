package references

import (
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
)

// PortsOf returns the numbers and names by which a reference can select a port of a valid Service.
func PortsOf(service *snapshot.Object) (ports []string) {
	for _, p := range service.Spec.(*snapshot.Service).Ports {
		ports = append(ports, strconv.Itoa(int(p.Port)))
		if p.Name != "" {
			ports = append(ports, p.Name)
		}
	}
	return ports
}
