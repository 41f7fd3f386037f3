package ir

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// IsDefaultListener reports whether an origin stands for a listener of the setting default-listeners, for which no object exists.
// Kubernetes allows no colon in the name of a real Listener.
func IsDefaultListener(o Origin) bool {
	return o.Group == snapshot.EmissaryGroup && o.Kind == "Listener" && strings.HasPrefix(o.Name, "default:")
}

// IsDefaultHost reports whether an origin has the name of the Host that is synthesized while there is no other. A real Host can
// have that name too.
func IsDefaultHost(o Origin) bool { return o.Kind == "Host" && o.Name == "default-host" }
