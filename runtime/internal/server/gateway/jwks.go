package gateway

import (
	"context"
	"errors"

	"golang.org/x/net/http/httpproxy"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/jwks"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (g *Gateway) newKeyCache() *jwks.Cache {
	return jwks.New(jwks.Options{
		Dir: g.options.StateDir, Log: g.log, Served: g.server.Served, Validate: g.validation.validateKeys,
		Changed: func() { g.pipeline.Reevaluate() },
		Report:  func(found []snapshot.Diagnostic) { g.pipeline.Add("jwks", found) },
		Proxy:   jwks.Proxy{URL: g.settings.JWKSProxy, Environment: *httpproxy.FromEnvironment(), ClusterDomain: g.settings.ClusterDomain},
	})
}

// newCompiler returns the pipeline's compiler, which is the only compiler that receives fetched keys.
func (g *Gateway) newCompiler() pipeline.Compiler {
	compiler := g.options.NewCompiler()
	if c, ok := compiler.(*translators.Compiler); ok {
		c.UseKeys(g.keys.Keys)
	}
	return compiler
}

// validateKeys runs outside of a compile, so that a rejection fails the fetch and never the guard.
func (p *validation) validateKeys(ctx context.Context, keys *ir.Unit) error {
	p.mu.Lock()
	v := p.validator
	p.mu.Unlock()
	if v == nil {
		return nil // With --require-validator, nothing is published or fetched before it has started.
	}
	results, err := v.Judge(ctx, []*ir.Unit{keys})
	switch {
	case len(results.Refused) > 0:
		return errors.New("the validating Envoy rejects the keys")
	case err != nil && p.gateway.settings.RequireValidator:
		return errors.New("the validator is unavailable")
	}
	return nil
}
