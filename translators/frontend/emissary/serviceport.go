package emissary

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkService warns about a missing Service or TCP port. It returns the Service, or nil.
func (l *translation) checkService(namespace, name string, port uint32) *snapshot.Object {
	o := l.v.Service(namespace, name)
	if o == nil {
		d := l.report(snapshot.Warning, codeClusterMissing, "spec.service", "Service "+namespace+"/"+name+" does not exist; requests get status 503", "")
		d.Related = snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: namespace, Name: name}
		return nil
	}
	s, ok := o.Spec.(*snapshot.Service)
	if !ok || s.Type == "ExternalName" || serviceport.Find(o, int32(port), serviceport.TCP) != nil {
		return o
	}
	wanted := strconv.Itoa(int(port))
	var known []string
	for _, p := range s.Ports {
		text := strconv.Itoa(int(p.Port))
		if p.Protocol != "" && p.Protocol != serviceport.TCP {
			text += "/" + p.Protocol
			wanted = fmt.Sprintf("%d/TCP", port)
		}
		known = append(known, text)
	}
	message := fmt.Sprintf("Service %s/%s has no port %s; requests get status 503", namespace, name, wanted)
	d := l.report(snapshot.Warning, codeClusterMissing, "spec.service", message, "available ports: "+strings.Join(known, ", "))
	d.Related, d.Detail = o.Ref, wanted
	return o
}

// followService adapts a cluster to the Service whose endpoints it uses. service may be nil.
func (l *translation) followService(c *ir.Cluster, service *snapshot.Object, port uint32) {
	if service == nil {
		return
	}
	if message, help := serviceport.IgnoredEndpoints(l.v, service); message != "" {
		if l.o.Group == snapshot.EmissaryGroup && l.derived == nil {
			help += ", or route to the DNS name with resolver: kubernetes-service"
		}
		l.warn(codeClusterMissing, "spec.service", message, help)
	}
	// Other front ends choose the protocol themselves, and few backends accept upgrades over HTTP/2.
	mapping, ok := l.o.Spec.(*api.MappingSpec)
	if !ok || l.derived != nil || c.TLS != nil || len(mapping.AllowUpgrade) > 0 || mapping.DeprecatedUseWebsocket != nil {
		return
	}
	if serviceport.HTTP2(serviceport.Find(service, int32(port), serviceport.TCP)) {
		c.HTTP2, c.HeaderCase = true, nil
	}
}
