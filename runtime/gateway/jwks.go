package gateway

import (
	"context"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeJWKS = snapshot.Notice.Code("CH-RUN-020", "Envoy cannot fetch a JWKS",
	"The remote key set of a JWT guard is unreachable or invalid. Envoy keeps trying, and uses the keys that it fetched earlier. "+
		"Without any, as after a restart or an edit of the tenant's JWT guards, requests to the guarded routes get 401.",
	"Check the URL, the server's certificate, and that Envoy can connect to the server.")

// jwksInterval is the time between two reads of Envoy's counters.
const jwksInterval = 3 * time.Second

// jwksState holds the fetch counters of one JWT guard.
type jwksState struct {
	failed, succeeded int
	failing           bool
}

// watchJWKS reports the JWT guards whose keys the supervised Envoy fails to fetch. Chancery never connects to a tenant's URL itself.
func (g *Gateway) watchJWKS(ctx context.Context) error {
	var (
		program  *ir.Program
		guards   map[*ir.Feature]string
		states   map[string]jwksState
		reported []snapshot.Diagnostic
	)
	for {
		if !wakeup.Sleep(ctx, jwksInterval) {
			return nil
		}
		result := g.pipeline.Result()
		if result == nil || g.options.Envoy == "" {
			continue
		}
		if result.Program != program {
			program, guards = result.Program, remoteJWTGuards(result.Program)
		}
		if len(guards) > 0 {
			states = g.readJWKSStates(ctx, states)
		}
		var found []snapshot.Diagnostic
		for f, prefix := range guards {
			for _, ref := range f.Origins {
				if o := result.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil && states[prefix].failing {
					found = append(found, o.About(snapshot.Warning, codeJWKS, f.At, "Envoy cannot fetch the JWKS, so requests with a "+tokensOf(f).String()+" get 401 unless it has earlier keys", codeJWKS.Cure))
				}
			}
		}
		if found = snapshot.SortDiagnostics(found); !slices.Equal(found, reported) {
			reported = found
			g.pipeline.Add("jwks", found)
		}
	}
}

// remoteJWTGuards returns the JWT guards that fetch keys, each with the prefix of its statistics.
func remoteJWTGuards(p *ir.Program) map[*ir.Feature]string {
	guards := map[*ir.Feature]string{}
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, r := range host.Routes {
				for _, f := range r.Features {
					if guards[f] == "" && (f.JWT != nil || f.OIDC != nil) {
						if c := tokensOf(f); slices.ContainsFunc(c.Providers, func(p ir.JWTProvider) bool { return p.RemoteJWKS != nil }) {
							guards[f] = envoy.JWTStatPrefix(c)
						}
					}
				}
			}
		}
	}
	return guards
}

// tokensOf returns the JWT providers of a JWT or OIDC guard.
func tokensOf(f *ir.Feature) *ir.JWT {
	if f.OIDC != nil {
		return f.OIDC.Tokens()
	}
	return f.JWT
}

var jwksCounter = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`jwt_(\w{8,})\S*jwks_fetch_(failed|success): (\d+)`)
})

// readJWKSStates returns the states by statistics prefix, or the previous ones if Envoy does not respond.
func (g *Gateway) readJWKSStates(ctx context.Context, previous map[string]jwksState) map[string]jwksState {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	response, err := get(ctx, "http://"+loopback(g.settings.AdminPort)+"/stats?usedonly&type=Counters&filter=jwks_fetch_")
	if err != nil {
		return previous
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return previous
	}
	states := map[string]jwksState{}
	for _, m := range jwksCounter().FindAllStringSubmatch(string(text), -1) {
		// One filter verifies all JWT guards that a route has from one tenant.
		for id := range strings.SplitSeq(m[1], "_jwt_") {
			s, old := states["jwt_"+id], previous["jwt_"+id]
			if n, _ := strconv.Atoi(m[3]); m[2] == "failed" {
				s.failed += n
			} else {
				s.succeeded += n
			}
			s.failing = s.succeeded == old.succeeded && (old.failing || s.failed > old.failed)
			states["jwt_"+id] = s
		}
	}
	return states
}
