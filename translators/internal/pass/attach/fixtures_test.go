package attach

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// passWith returns a pass whose snapshot also has the objects.
func passWith(objects ...*snapshot.Object) *pass {
	p := newPass()
	p.snapshot = testObjects(objects...)
	return p
}

// layerWith returns a policy on one level. Each feature must come from guardOf.
func layerWith(at level, name string, features ...*ir.Feature) layer {
	p := policy(name)
	for _, f := range features {
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: strings.TrimPrefix(f.At, "spec."), Feature: f})
	}
	return layer{RoutePolicy: p, level: at}
}

func settingsLayer(at level, name string, s ir.TrafficSettings) layer {
	l := layerWith(at, name)
	l.Settings = s
	return l
}

// changed returns a layer with a changed copy of its policy.
func changed(l layer, change func(*ir.RoutePolicy)) layer {
	l.RoutePolicy = new(*l.RoutePolicy)
	change(l.RoutePolicy)
	return l
}

func skippingLayer(l layer, names ...string) layer {
	return changed(l, func(p *ir.RoutePolicy) { p.Skip = names })
}

func optionalLayer(l layer) layer {
	return changed(l, func(p *ir.RoutePolicy) {
		p.Guards = slices.Clone(p.Guards)
		for i := range p.Guards {
			p.Guards[i].Optional = true
		}
	})
}

var (
	refTo         = passtest.RefTo
	hostRef       = passtest.HostRef
	gatewayRef    = passtest.GatewayRef
	setRef        = passtest.SetRef
	httpRef       = passtest.HTTPRef
	mappingRef    = passtest.MappingRef
	canaryRef     = passtest.CanaryRef
	testObjects   = passtest.Objects
	forwarding    = passtest.Forwarding
	policyRef     = passtest.PolicyRef
	guardOf       = passtest.GuardOf
	officeRanges  = passtest.OfficeRanges
	adminRule     = passtest.AdminRule
	officeRule    = passtest.OfficeRule
	allowGuard    = passtest.AllowGuard
	denyGuard     = passtest.DenyGuard
	passwordGuard = passtest.PasswordGuard
	tokenGuard    = passtest.TokenGuard
	optionalToken = passtest.OptionalToken
	limitGuard    = passtest.LimitGuard
	adminsGuard   = passtest.AdminsGuard
	originGuard   = passtest.OriginGuard
	exactly       = passtest.Exactly
	inverted      = passtest.Inverted
	responding    = passtest.Responding
	programOf     = passtest.ProgramOf
	firstHost     = passtest.FirstHost
	wantMessages  = passtest.WantMessages
	onlyRoute     = passtest.OnlyRoute
	policy        = passtest.Policy
	with          = passtest.With
)
