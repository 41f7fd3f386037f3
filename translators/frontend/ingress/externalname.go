package ingress

import (
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
)

// BackendPort returns the port to connect to when an Ingress refers to a port of the Service, which may be nil. Kubernetes ignores
// the targetPort of an ExternalName Service, but ingress-nginx uses it if it is a number.
func (f *FrontEnd) BackendPort(ingress, service *snapshot.Object, number int32, v *snapshot.View) int32 {
	port := serviceport.Find(service, number, serviceport.TCP)
	if port == nil || serviceport.ExternalName(service) == "" || !f.followsNginx(ingress, v) {
		return number
	}
	target, err := strconv.ParseUint(port.TargetPort, 10, 16)
	if err != nil || target == 0 {
		return number
	}
	return int32(target)
}
