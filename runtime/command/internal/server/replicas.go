package server

import (
	"context"
	"fmt"
	"os"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/wasm"
)

// policyEntry is the name of the only entry of the policies section.
const policyEntry = "policies.json"

// joinReplicas loads the state that the installation's replicas share.
func (srv *process) joinReplicas(ctx context.Context, config *rest.Config, g *gateway.Options) error {
	s := srv.Settings
	name, err := os.Hostname()
	if err != nil {
		return cli.Failure("read the host name: %w", err)
	}
	self := replicas.Member{Name: name, Namespace: setup.OwnNamespace(s), AmbassadorID: s.AmbassadorID, Version: srv.Version, Settings: s.Published()}
	if g.Replica, err = replicas.New(config, self, fmt.Sprint(g.StateDir, s.DiagnosticsAddress())); err != nil {
		return cli.Failure("create the Kubernetes client: %w", err)
	}
	g.Replica.Input = srv.podInput
	g.Replica.Load(ctx)
	srv.fallbacks = &evaluate.Shared{}
	g.Fallbacks = srv.fallbacks
	return nil
}

func sharedPolicies(stored replicas.Entries) supply.SharedState {
	return supply.SharedState{Data: string(stored[policyEntry].Data), Decided: stored[policyEntry].Decided}
}

// shareRevisions connects the policy sources and the Wasm modules to the other replicas.
func (srv *process) shareRevisions(r *replicas.Replica) {
	if srv.watcher != nil {
		r.Policies.Connect(func(stored replicas.Entries) replicas.Entries {
			own := srv.watcher.Exchange(sharedPolicies(stored), replicas.DecisionWindow)
			return replicas.Entries{policyEntry: {Data: []byte(own.Data), Decided: own.Decided}}
		})
	}
	exchange := func(stored replicas.Entries) replicas.Entries {
		states, own := map[string]wasm.SharedState{}, replicas.Entries{}
		for name, e := range stored {
			states[name] = wasm.SharedState(e)
		}
		for name, state := range srv.modules.Exchange(states, replicas.DecisionWindow) {
			own[name] = replicas.Entry(state)
		}
		if srv.brake.HasLimit() {
			own[heldEntry] = replicas.Entry{Data: []byte(strings.Join(srv.brake.Unloaded(), "\n"))}
		}
		return own
	}
	exchange(r.Modules.Stored())
	r.Modules.Connect(exchange)
}
