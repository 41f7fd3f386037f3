package discover

import (
	"context"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file derives from the input the settings that the user has not set.

// Installation has the assumptions for one environment.
type Installation struct {
	// Defaults are the assumed flags.
	Defaults []string
	// Bundled are the Wasm modules of the distribution that the input needs.
	Bundled []Module
}

// AssumeInstallation configures the chart's installation, with the classes of all other gateways and their Wasm modules.
// modules is the value of --modules as the user wrote it.
func (l *Loader) AssumeInstallation(ctx context.Context, sess *session.Session, modules string, sides ...*input.Revision) (assumed Installation, err error) {
	s := sess.Settings
	if !s.IsSet("adopt-ingress-classes") {
		for _, side := range sides {
			side.NameDefaultClass()
		}
	}
	others := otherGatewaysOf(sides, s.AmbassadorID)
	values := map[string]string{
		"adopt-gateway-classes":     strings.Join(slices.Sorted(maps.Keys(others.gatewayClasses)), ","),
		"adopt-ingress-classes":     strings.Join(slices.Sorted(maps.Keys(others.ingressClasses)), ","),
		"ingress-secret-namespaces": strings.Join(slices.Sorted(maps.Keys(others.secretNamespaces)), ","),
	}
	if !sess.Input.FromCluster { // Otherwise, the real installation has supplied its settings.
		values["gateway-service-template"] = "chancery"
	}
	maps.DeleteFunc(values, func(name, value string) bool { return value == "" || s.IsSet(name) })
	for _, name := range slices.Sorted(maps.Keys(values)) {
		assumed.Defaults = append(assumed.Defaults, "--"+name+"="+values[name])
	}
	if err := s.Inherit(values, "review"); err != nil {
		return assumed, cli.Usage("%w", err)
	}
	sess.Input.SeparateAdopted = sess.Input.SeparateAdopted || values["adopt-gateway-classes"] != ""
	// The bundled modules have no signature of the user's keys.
	isTurnedOff := s.IsSet("modules") && modules == ""
	needsSignatures := modules != "" && s.ModuleKeys != ""
	if isTurnedOff || needsSignatures {
		return assumed, nil
	}
	if assumed.Bundled, err = l.bundledModules(ctx, s, others); err != nil {
		return assumed, cli.Failure("preparing the Wasm modules: %w", err)
	}
	assumed.Bundled = slices.DeleteFunc(assumed.Bundled, func(m Module) bool { return hasOwnSource(m.Name, s, sides) })
	return assumed, nil
}

// otherGateways describes the objects of both sides that the installation does not own.
type otherGateways struct {
	gatewayClasses, ingressClasses map[string]bool
	// nginxClasses are the Ingress classes with annotations of ingress-nginx.
	nginxClasses map[string]bool
	// secretNamespaces are the other namespaces whose Secrets the annotations of those Ingresses name.
	secretNamespaces map[string]bool
	// envoyGatewayObjects are those that the Wasm module envoy-gateway may translate.
	envoyGatewayObjects []*snapshot.Object
	hasGateways         bool
}

func otherGatewaysOf(sides []*input.Revision, id string) otherGateways {
	others := otherGateways{gatewayClasses: map[string]bool{}, ingressClasses: map[string]bool{}, nginxClasses: map[string]bool{},
		secretNamespaces: map[string]bool{}}
	for _, side := range sides {
		view := snapshot.NewView(side.Snapshot)
		for o := range side.List(api.KindGateway) {
			for _, name := range gatewayapi.Classes(o, view) {
				if class := side.Get(api.KindGatewayClass, "", name); class == nil || gatewayapi.Ours(class, id) == "" {
					others.gatewayClasses[name] = true
				}
			}
		}
		for o := range side.List(ingress.Kind) {
			if class := ingress.ClassOf(o); class != "" && !ingress.Ours(o, id, view) {
				others.addIngress(o, class)
			}
		}
		others.hasGateways = others.hasGateways || side.Len(api.KindGateway) > 0
		for _, kind := range side.Kinds() {
			if kind.Group == api.KindSecurityPolicy.Group {
				others.envoyGatewayObjects = slices.AppendSeq(others.envoyGatewayObjects, side.List(kind))
			}
		}
	}
	return others
}

func (g otherGateways) addIngress(o *snapshot.Object, class string) {
	g.ingressClasses[class] = true
	for _, secret := range assume.AnnotatedSecrets(o) {
		if secret.Namespace != o.Namespace && validation.IsDNS1123Label(secret.Namespace) == nil {
			g.secretNamespaces[secret.Namespace] = true
		}
	}
	for key := range o.Annotations {
		if strings.HasPrefix(key, "nginx.ingress.kubernetes.io/") {
			g.nginxClasses[class] = true
		}
	}
}
