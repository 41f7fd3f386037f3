package session

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// This file gives a command with --cluster the input of the gateway's pods, or a gap in its place. A local object with the name
// of a Translator or Policy replaces either.

// usePodInput prints the note about the installation, and completes the cluster.
func (sess *Session) usePodInput(c *input.Cluster, pods *podinput.Input, using string) {
	if !sess.Settings.IsSet("default-listeners") {
		sess.Settings.DefaultListeners = false // the installation publishes the setting only if it is set
	}
	if pods.HasManifests {
		using += "; the manifests in its pods are not checked unless you pass them with --with"
	}
	fmt.Fprintf(sess.Err, "note: using %s\n", using)
	if pods.IsLoading {
		c.Unseen = append(c.Unseen, snapshot.Diagnostic{Severity: snapshot.Warning, Code: gap.UnseenPolicies,
			Message: "no pod has loaded its policies and translators yet, so they were not checked", Help: "wait until a pod is ready"})
	}
	for _, t := range pods.Translators {
		sess.addPodTranslator(c, t)
	}
	sess.addPodPolicies(c, pods)
}

func (sess *Session) addPodTranslator(c *input.Cluster, t podinput.Translator) {
	t.Namespace = cmp.Or(t.Namespace, sess.Settings.Namespace)
	ref := t.Ref(modules.KindTranslator)
	hasFile := func(suffix string) bool {
		return sess.Settings.Modules != "" && find.Exists(filepath.Join(sess.Settings.Modules, ref.Name+suffix))
	}
	hasBinary := hasFile(".wasm") || hasFile(".wasm.gz")
	bundled := bundledTranslator(ref, t.Bundled)
	switch {
	case hasBinary && hasFile(".json"): // The user's own settings take precedence.
	case bundled != nil: // A binary in --modules replaces only its source.
		c.Translators = append(c.Translators, bundled)
	case !hasBinary:
		c.Unseen = append(c.Unseen, snapshot.Diagnostic{Severity: snapshot.Warning, Code: gap.UnseenModule, Object: ref,
			Message: "translator " + ref.Name + " is not checked, because only the gateway's pods have it",
			Help:    "pass " + ref.Name + ".wasm with its settings in --modules, or its Translator with --with"})
	}
}

// bundledTranslator returns the Translator for a published spec, or nil. A Lease must not make this machine read another source.
func bundledTranslator(ref snapshot.Ref, spec *wasm.Document) *snapshot.Object {
	if spec == nil {
		return nil
	}
	file := source.File{Path: spec.Source.File}
	if !file.IsBundled() {
		return nil
	}
	own := *spec
	own.Source = wasm.SourceDocument{File: file.Path}
	metadata := map[string]string{"namespace": ref.Namespace, "name": ref.Name}
	text, err := json.Marshal(map[string]any{"apiVersion": ref.Group + "/v1alpha1", "kind": ref.Kind, "metadata": metadata, "spec": own})
	if err != nil {
		return nil
	}
	o, _ := api.Decode(text, snapshot.Source{}, nil) // An invalid one is reported as a gap.
	return o
}

func (sess *Session) addPodPolicies(c *input.Cluster, pods *podinput.Input) {
	isRead := map[podinput.Name]bool{}
	for _, name := range sess.Input.readPolicies {
		isRead[name] = true
	}
	missing := slices.DeleteFunc(slices.Clone(pods.Policies), func(name podinput.Name) bool { return isRead[name] })
	var names []string
	for _, name := range missing {
		names = append(names, name.Name)
	}
	note := snapshot.Diagnostic{Severity: snapshot.Warning, Code: gap.UnseenPolicies, Help: gap.UnseenPolicies.Cure}
	hasSources := pods.HasPolicySources || c.ReportsPolicySources()
	if hasSources && len(sess.Input.PolicySources) == 0 {
		const most = 20
		note.Message = "the gateway runs with --policies, and those policies were not checked"
		if len(names) > 0 {
			note.Message += ": " + abbreviate.List(names, ", ", most)
		}
		c.Unseen = append(c.Unseen, note)
		c.LacksAllPackages = true
		return
	}
	c.UnseenPackages = names
	for _, name := range missing {
		note.Object = name.Ref(policy.KindPolicy)
		note.Message = "policy " + name.Name + " is not checked, because only the gateway's pods have it"
		note.Help = "pass its source with the other policies, or pass " + gap.AcceptHelp(note.Object)
		c.Unseen = append(c.Unseen, note)
	}
}

// bundledCopies returns modules.Options.LocalCopies.
func (sess *Session) bundledCopies() map[string]string {
	s := sess.Settings
	// The bundled modules have no signature of the user's keys.
	if !sess.Input.FromCluster || s.ModuleKeys != "" {
		return nil
	}
	return podinput.LocalCopies(sess.Input.DistrustsModules)
}
