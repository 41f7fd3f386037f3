package server

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// secretMentions makes the cluster source read the Secrets that files, policies, settings and previous versions name. It is nil
// without a cluster, and its methods then have no effect.
type secretMentions struct {
	cluster *kube.Source
	// filesRead is closed after the first report of the manifest directories. It is nil if there are none.
	filesRead chan struct{}
}

// mentionSecrets reports the settings and the previous versions to the cluster source.
func (srv *process) mentionSecrets(cluster *kube.Source, replica *replicas.Replica) *secretMentions {
	m := &secretMentions{cluster: cluster}
	name, _ := json.Marshal(srv.Settings.DefaultCertificate) // A string always encodes.
	setting := &snapshot.Object{Ref: snapshot.Ref{Kind: "Setting", Name: "default-certificate"}, Raw: name}
	cluster.Mentions()(snapshot.Empty().Derive([]*snapshot.Object{setting}, nil, nil))
	srv.fallbacks.Observe(cluster.Mentions(), cluster.Mentions())
	cluster.BeforeFirstSnapshot(func(ctx context.Context) {
		replica.AwaitState(ctx)
		if m.filesRead == nil {
			return
		}
		select {
		case <-m.filesRead:
		case <-ctx.Done():
		}
	})
	return m
}

// ofFiles returns a source whose snapshots wait for the Secrets that they name.
func (m *secretMentions) ofFiles(files gateway.Source) gateway.Source {
	if m == nil {
		return files
	}
	m.filesRead = make(chan struct{})
	return mentioningSource{files, m}
}

type mentioningSource struct {
	gateway.Source
	mentions *secretMentions
}

// Run runs the source until ctx ends.
func (f mentioningSource) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	report, delivered := f.mentions.cluster.Mentions(), snapshot.Empty()
	markRead := sync.OnceFunc(func() { close(f.mentions.filesRead) })
	return f.Source.Run(ctx, func(s *snapshot.Snapshot) {
		report(s, delivered) // The cluster's next snapshot is still joined with the old files.
		markRead()
		f.mentions.cluster.AwaitSecrets(ctx)
		deliver(s)
		report(s, s)
		delivered = s
	})
}

// revisionReporter reports one revision of --policies at a time, and waits for the Secrets that it names.
type revisionReporter func(*policies.Supply)

// Prepare implements supply.Preparer.
func (report revisionReporter) Prepare(s *policies.Supply) { report(s) }

func (m *secretMentions) ofRevision(ctx context.Context) revisionReporter {
	if m == nil {
		return func(*policies.Supply) {}
	}
	var mu sync.Mutex
	report, digest := m.cluster.Mentions(), ""
	return func(s *policies.Supply) {
		mu.Lock()
		defer mu.Unlock()
		if s.Digest != digest {
			digest = s.Digest
			report(objectsOf(s))
			m.cluster.AwaitSecrets(ctx)
		}
	}
}

// objectsOf returns the objects of a revision, and a Policy for each of its Rego modules and for its data.
func objectsOf(s *policies.Supply) *snapshot.Snapshot {
	objects := slices.Clone(s.Objects)
	add := func(field, text string) {
		raw, _ := json.Marshal(map[string]any{"spec": map[string]string{field: text}}) // Strings always encode.
		// The name is not valid for an object, so it hides none.
		ref := snapshot.Ref{Group: policy.KindPolicy.Group, Kind: policy.KindPolicy.Kind, Name: "/" + strconv.Itoa(len(objects))}
		objects = append(objects, &snapshot.Object{Ref: ref, Raw: raw})
	}
	for _, m := range s.Modules {
		add("rego", string(m.Text))
	}
	if s.Data != nil {
		add("parameters", s.Data.String())
	}
	return snapshot.Empty().Derive(objects, nil, nil)
}

// mutateRule matches every Rego module that has a mutate rule. A match in a comment only causes more reads.
var mutateRule = regexp.MustCompile(`\bmutate\b`)

// computesSecretNames reports whether an object can lead to the use of a Secret whose name no text has. That is true for a mutating
// Policy, and for a Translator other than the bundled ones. Tenants can have neither.
func computesSecretNames(o *snapshot.Object, platformNamespaces []string) bool {
	kind := o.GroupKind()
	if kind != policy.KindPolicy && kind != modules.KindTranslator {
		return false
	}
	// The objects of --policies belong to the platform in any namespace.
	isPlatform := o.Namespace == "" || o.Source.Position.File != "" || slices.Contains(platformNamespaces, o.Namespace)
	if !isPlatform {
		return false
	}
	var doc struct {
		Spec struct {
			Rego, Library string
			Source        struct{ File, Rego string }
			Attach        any
		}
	}
	if json.Unmarshal(o.Raw, &doc) != nil {
		return true // Its previous version may still be active.
	}
	if kind == modules.KindTranslator {
		if doc.Spec.Source.Rego != "" { // The phase xds runs after the Secrets have been selected.
			return doc.Spec.Attach != nil
		}
		// The bundled modules take the names of Secrets from the objects that they read.
		return !source.File{Path: doc.Spec.Source.File}.IsBundled()
	}
	fromLibrary, _ := library.Find(doc.Spec.Library)
	mutates := func(m engine.Module) bool { return mutateRule.Match(m.Text) }
	return mutateRule.MatchString(doc.Spec.Rego) || slices.ContainsFunc(fromLibrary, mutates)
}
