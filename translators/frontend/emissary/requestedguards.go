package emissary

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// Guard is a kind of gateway-wide access restriction. Its value is its name in diagnostics.
type Guard string

// The guards.
const (
	GuardAuthorization     Guard = "external authorization"
	GuardAllowList         Guard = "ip_allow list"
	GuardDenyList          Guard = "ip_deny list"
	GuardClientCertificate Guard = "client certificate check"
)

// RequestedGuards returns the guards that an AuthService or Module resource asks for, validly or not. An object without a Spec is
// unreadable, and asks for the guard that its kind and name suggest.
func RequestedGuards(o *snapshot.Object) (out []Guard) {
	spec, readable := o.Spec.(*api.ModuleSpec)
	switch {
	case o.GroupKind() == api.KindAuthService, o.Name == authModuleName:
		return []Guard{GuardAuthorization}
	case o.Name == tlsModuleName && (!readable || readTLSModule(o, spec.Config).clientRequired):
		return []Guard{GuardClientCertificate}
	case o.Name != moduleName && o.Name != "":
		return nil
	case !readable:
		return []Guard{GuardAllowList}
	}
	for _, key := range slices.Sorted(maps.Keys(spec.Config)) {
		list, isList := spec.Config[key].([]any)
		empty := spec.Config[key] == nil || isList && len(list) == 0
		if guard := addressGuard(key); guard == GuardAllowList || guard == GuardDenyList && !empty {
			out = append(out, guard)
		}
	}
	if config, ok := spec.Config["tls"].(map[string]any); ok && readTLSModule(o, config).clientRequired {
		out = append(out, GuardClientCertificate)
	}
	return out
}

var keySeparators = strings.NewReplacer("_", "", "-", "")

// addressGuard returns the address restriction that a key of the Module resource names, even if it is misspelled, or "".
func addressGuard(key string) Guard {
	switch plain := strings.ToLower(keySeparators.Replace(key)); {
	case strings.HasPrefix(plain, "ipallow"):
		return GuardAllowList
	case strings.HasPrefix(plain, "ipdeny"):
		return GuardDenyList
	}
	return ""
}
