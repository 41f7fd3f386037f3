package server

import (
	"context"
	"sync/atomic"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/snapshot"
)

// podInput returns the description that the replica publishes in its Lease.
func (srv *process) podInput() *podinput.Input {
	s := srv.Settings
	hasInput := s.Policies != "" || s.Modules != "" || len(setup.ConfigDirs(srv.Env)) > 0
	if !hasInput {
		return &podinput.Input{}
	}
	awaitsPolicies := srv.watcher != nil && !srv.watcher.Ready()
	if awaitsPolicies || srv.modules.Snapshot() == nil {
		return &podinput.Input{IsLoading: true}
	}
	in := &podinput.Input{Translators: srv.podTranslators()}
	if srv.watcher != nil {
		in.HasPolicySources = true
		in.Policies = podinput.PolicyNames(srv.watcher.Current())
	}
	if manifests := srv.manifests.Load(); manifests != nil {
		for o := range manifests.List(policy.KindPolicy) {
			in.Policies = append(in.Policies, podinput.Name{Namespace: o.Namespace, Name: o.Name})
		}
		for _, kind := range manifests.Kinds() {
			isNamed := kind == policy.KindPolicy || kind == modules.KindTranslator
			in.HasManifests = in.HasManifests || !isNamed
		}
	}
	return in
}

func (srv *process) podTranslators() (translators []podinput.Translator) {
	for _, spec := range srv.modules.FromFiles() {
		translators = append(translators, podinput.TranslatorOf(spec))
	}
	return translators
}

// recordingSource keeps the last snapshot of a source.
type recordingSource struct {
	gateway.Source
	last *atomic.Pointer[snapshot.Snapshot]
}

// Run runs the source until ctx ends.
func (r recordingSource) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	return r.Source.Run(ctx, func(s *snapshot.Snapshot) {
		r.last.Store(s)
		deliver(s)
	})
}
