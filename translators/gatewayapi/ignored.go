package gatewayapi

import (
	"fmt"
	"regexp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
)

// ignored warns about a field that is accepted and has no effect.
func (l *translation) ignored(path, why, help string) {
	l.warn(codeUnsupported, path, "ignored: "+why, help)
}

func (l *translation) ignoredGatewayFields(g *gatewayPlan) {
	spec := g.spec
	if infra := spec.Infrastructure; infra != nil && g.service == "" {
		why, where := "Gateways get their own Services only with --gateway-service-template", "on Chancery's Service or Deployment"
		if s := l.f.services; s != nil {
			why, where = "the Gateway shares the Service "+s.Template+" and its address", "on that Service, or use port 80 or 443 to get a separate Service"
		}
		if len(infra.Labels) > 0 {
			l.ignored("spec.infrastructure.labels", why, "set the labels "+where)
		}
		if len(infra.Annotations) > 0 {
			l.ignored("spec.infrastructure.annotations", why, "set the annotations "+where)
		}
	}
	if spec.DefaultScope == gw.GatewayDefaultScopeAll {
		l.ignored("spec.defaultScope", "default Gateways are not supported", "name the Gateway in the parentRefs of each route")
	}
	if a := spec.AllowedListeners; a != nil && a.Namespaces != nil {
		l.checkSelector("spec.allowedListeners.namespaces", a.Namespaces.From, a.Namespaces.Selector)
	}
	if spec.TLS == nil || spec.TLS.Frontend == nil {
		return
	}
	listeners := g.allListeners()
	for i, config := range spec.TLS.Frontend.PerPort {
		if !slices.ContainsFunc(listeners, func(p *listenerPlan) bool {
			return p.spec.Port == config.Port && p.spec.Protocol == gw.HTTPSProtocolType
		}) {
			l.ignored(fmt.Sprintf("spec.tls.frontend.perPort[%d]", i), fmt.Sprintf("no HTTPS listener uses port %d", config.Port), "correct the port")
		}
	}
}

func (l *translation) ignoredListenerFields(g *gatewayPlan, p *listenerPlan) {
	spec := p.spec
	if value(spec.Hostname, "") != "" && (spec.Protocol == gw.TCPProtocolType || spec.Protocol == gw.UDPProtocolType) {
		l.ignored(p.path+".hostname", fmt.Sprintf("protocol %s has no host names", spec.Protocol), "remove hostname")
	}
	if s := l.f.services; s != nil && !s.exposes(g, spec.Port) {
		l.warn(codeListener, p.path+".port", fmt.Sprintf("the Gateway shares the Service %s, and port %d is not in --gateway-shared-ports", s.Template, spec.Port),
			"add the port to the chart's service.ports, or move the listener to another Gateway")
	}
	if a := spec.AllowedRoutes; a != nil && a.Namespaces != nil {
		l.checkSelector(p.path+".allowedRoutes.namespaces", a.Namespaces.From, a.Namespaces.Selector)
	}
	terminates := spec.Protocol == gw.TLSProtocolType && spec.TLS != nil && value(spec.TLS.Mode, gw.TLSModeTerminate) == gw.TLSModeTerminate
	if validation, field := g.clientValidation(spec.Port); terminates && validation != nil {
		l.warn(codeUnsupported, p.path+".protocol", "this listener does not check client certificates: the Gateway's "+field+" applies only to HTTPS",
			"use protocol HTTPS, or pass TLS through to a backend that checks them")
	}
}

// checkSelector warns about a namespace selector that is unused or cannot select anything.
func (l *translation) checkSelector(path string, from *gw.FromNamespaces, selector *labelSelector) {
	_, err := metav1.LabelSelectorAsSelector(selector)
	switch used := value(from, "") == gw.NamespacesFromSelector; {
	case !used && selector != nil:
		l.ignored(path+".selector", "from is not Selector", "set from: Selector")
	case used && selector == nil:
		l.warn(codeListener, path+".selector", "the selector is missing, so no namespace is allowed", "add a selector")
	case err != nil:
		l.warn(codeListener, path+".selector", err.Error()+"; no namespace is allowed", "correct the selector")
	}
}

// ignoredByRedirect warns about the parts of a redirecting rule that apply only to forwarded requests.
func (l *translation) ignoredByRedirect(path string, rule *gw.HTTPRouteRule) {
	check := func(set bool, field string) {
		if set {
			l.ignored(path+field, "the rule redirects, so it forwards no request", "remove it")
		}
	}
	check(len(rule.BackendRefs) > 0, ".backendRefs")
	check(rule.Retry != nil, ".retry")
	check(rule.Timeouts != nil, ".timeouts")
	for i, f := range rule.Filters {
		check(f.Type == gw.HTTPRouteFilterRequestMirror || f.Type == gw.HTTPRouteFilterRequestHeaderModifier, fmt.Sprintf(".filters[%d]", i))
	}
}

var codeLiteralVariable = snapshot.Notice.Code("CH-GATEWAY-039", "A variable in a header filter is not expanded",
	"The values of a Gateway API header filter are literal, so the header contains the name of the Envoy variable.",
	"Set the header with requestHeaders or responseHeaders of a RoutePolicy.")

// envoyVariable matches %HOSTNAME% and %REQ(x-id):8%. It needs three letters, unlike the percent-encoding in "%C3%A9".
var envoyVariable = regexp.MustCompile(`%[A-Z]{3}[A-Z0-9_]*(\([^)]*\))?(:[0-9]+)?%`)

// noteVariable reports a header value that was written for a controller that expands Envoy's variables.
func (l *translation) noteVariable(path, value string) {
	if variable := envoyVariable.FindString(value); variable != "" {
		l.report(snapshot.Info, codeLiteralVariable, path, variable+" is sent literally, because a header filter expands no variables", codeLiteralVariable.Cure)
	}
}
