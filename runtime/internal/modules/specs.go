package modules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// KindTranslator is the kind of the objects that configure a module.
var KindTranslator = snapshot.GroupKind{Group: groupChancery, Kind: "Translator"}

// fullGrant allows everything that a manifest requests. It applies to modules in the operator's directory whose document has no
// grant.
var fullGrant = wasm.Grant{Phases: []abi.Phase{abi.Lower, abi.Attach, abi.IR, abi.XDS}, Reads: []string{"*"}, Writes: []abi.Scope{{Kind: "*"}}, Namespaces: []string{"*"}}

const (
	// originDirectory is Spec.Origin for the modules of Options.Folder. A Translator's is originObject followed by its file, if any.
	originDirectory, originObject = "directory", "object:"
	// emptyMarker is the file that confirms that a directory without modules is intended.
	emptyMarker = "no-modules"
)

// specs is the desired state of modules, and the input that it was derived from.
type specs struct {
	directory, objects []wasm.Spec
	// unread are the warnings about files of the directory.
	unread []snapshot.Diagnostic
	// byName holds the Translator objects by module name.
	byName map[string]*snapshot.Object
	// replaced are the Translators that have a localCopy.
	replaced []snapshot.Ref
	// ignored are the errors of Translators outside the platform namespaces, and invalid those of all other specs.
	ignored, invalid map[string]error
	// seen, secrets and unreadable are the parts of the snapshot that the field objects was derived from.
	seen        []*snapshot.Object
	unreadable  []snapshot.Diagnostic
	secrets     map[snapshot.Ref]*snapshot.Object
	initialized bool
	// idle names the Rego translators that changed nothing in the last compile.
	idle []string
	// shared is the state of other replicas until the first Take.
	shared map[string]wasm.SharedState
}

// Configures reports whether the snapshot has a Translator, even an unreadable one.
func Configures(s *snapshot.Snapshot) bool {
	return s.Len(KindTranslator) > 0 || slices.ContainsFunc(s.Findings(), func(d snapshot.Diagnostic) bool { return d.Object.GroupKind() == KindTranslator || misspelled(d) })
}

// Take makes the snapshot's Translators and the directory's modules the desired state, and reports whether it changed.
// Modules load in the background.
func (m *Modules) Take(s *snapshot.Snapshot) bool {
	m.lastSnapshot.Store(s)
	objects := slices.Collect(s.List(KindTranslator))
	var unreadable []snapshot.Diagnostic
	for _, d := range s.Findings() {
		if cannotList(d) || misspelled(d) || d.Severity == snapshot.Error && d.Code.Class == snapshot.Unreadable && (d.Object.Kind == "" || d.Object.GroupKind() == KindTranslator) {
			unreadable = append(unreadable, d)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.specs.initialized && slices.Equal(objects, m.specs.seen) && slices.Equal(unreadable, m.specs.unreadable) && !m.secretsChanged(s) {
		return false
	}
	m.seed(objects)
	if m.options.Folder != "" && !m.specs.initialized {
		m.readDirectory()
	}
	m.specs.seen, m.specs.unreadable, m.specs.initialized = objects, unreadable, true
	m.specs.objects, m.specs.byName, m.specs.ignored = nil, map[string]*snapshot.Object{}, map[string]error{}
	m.specs.secrets, m.specs.replaced = map[snapshot.Ref]*snapshot.Object{}, nil
	for _, o := range objects {
		name := o.Namespace + "/" + o.Name
		m.specs.byName[name] = o
		spec, err := m.spec(name, o)
		if !slices.Contains(m.options.Namespaces, o.Namespace) {
			m.specs.ignored[name] = err
			continue
		}
		m.relocate(&spec)
		if file := m.localCopy(o); file != nil && !spec.IsRego() {
			spec.Source, spec.Digest = file, nil
			m.specs.replaced = append(m.specs.replaced, o.Ref)
		} else if err == nil {
			err = m.authorize(&spec, o, s)
		}
		spec.Origin, spec.Invalid = originObject+o.Source.Position.File, err
		m.specs.objects = append(m.specs.objects, spec)
	}
	for _, d := range unreadable {
		m.addUnreadable(d, s)
	}
	m.apply()
	return true
}

// misspelled reports whether a diagnostic is about a Translator with a typo in its kind or group. Its document has the correction.
func misspelled(d snapshot.Diagnostic) bool {
	return problem.IsUnknownKind(d.Code) && strings.Contains(d.Document, `"kind":"`+KindTranslator.Kind+`"`)
}

// cannotList reports whether a diagnostic means that the API server does not list Translators.
func cannotList(d snapshot.Diagnostic) bool {
	return d.Object.GroupKind() == KindTranslator && d.Object.Name == "" && d.Code.Class == snapshot.Unresolved
}

// addUnreadable configures the Translators that are absent from the snapshot because they cannot be read: the one that the
// diagnostic names, or else those that were accepted from its file or cluster. It requires Modules.mu.
func (m *Modules) addUnreadable(d snapshot.Diagnostic, s *snapshot.Snapshot) {
	origin := originObject + d.Position.File
	var names []string
	switch {
	case d.Object.Name != "" && slices.Contains(m.options.Namespaces, d.Object.Namespace):
		names = []string{d.Object.Namespace + "/" + d.Object.Name}
	case cannotList(d), d.Object.Name == "" && d.Position.File != "":
		if names = m.acceptedFrom(origin); m.needsPlaceholder(d, s, names) {
			names = append(names, PlaceholderName(d.Position))
		}
	}
	for _, name := range names {
		if !slices.ContainsFunc(m.specs.objects, func(s wasm.Spec) bool { return s.Name == name }) {
			m.specs.objects = append(m.specs.objects, wasm.Spec{Name: name, Origin: origin, Invalid: fault.New(fault.Spec, "the Translator cannot be read: %s", d.Message)})
		}
	}
}

// PlaceholderName returns the name of a Translator whose own is not readable.
func PlaceholderName(at snapshot.Position) string {
	return fmt.Sprintf("%s:%d", filepath.Base(at.File), at.Line)
}

var skipPolicy = regexp.MustCompile(`(?m)^[^#\n]*\bfailurePolicy["']?\s*:\s*["']?skip\b`)

// needsPlaceholder reports whether a document without a readable name may be a required Translator that no earlier version replaces.
// accepted are the modules that were accepted from its file. It requires Modules.mu.
func (m *Modules) needsPlaceholder(d snapshot.Diagnostic, s *snapshot.Snapshot, accepted []string) bool {
	if cannotList(d) || d.Object.GroupKind() != KindTranslator || skipPolicy.MatchString(d.Document) {
		return false
	}
	if namespace := d.OwnerNamespace(); namespace != "" && !slices.Contains(m.options.Namespaces, namespace) {
		return false
	}
	retained := slices.ContainsFunc(s.Findings(), func(kept snapshot.Diagnostic) bool {
		return kept.Code.Class == snapshot.Retained && kept.Object.GroupKind() == KindTranslator && kept.Position.File == d.Position.File
	})
	return !retained && !slices.ContainsFunc(accepted, func(name string) bool { return m.specs.byName[name] == nil })
}

// acceptedFrom returns the names of the accepted modules with this Spec.Origin.
func (m *Modules) acceptedFrom(origin string) []string {
	accepted := m.host.Accepted()
	maps.DeleteFunc(accepted, func(_, from string) bool { return from != origin })
	return slices.Sorted(maps.Keys(accepted))
}

// spec reads a Translator object.
func (m *Modules) spec(name string, o *snapshot.Object) (wasm.Spec, error) {
	if o.Namespace == "" {
		return wasm.Spec{Name: name}, fault.New(fault.Spec, "metadata.namespace is required; use %s", strings.Join(m.options.Namespaces, " or "))
	}
	if !slices.Contains(m.options.Namespaces, o.Namespace) {
		return wasm.Spec{Name: name}, fault.New(fault.Spec, "metadata.namespace: %s is not a platform namespace; use %s",
			o.Namespace, strings.Join(m.options.Namespaces, " or "))
	}
	if o.APIVersion != groupChancery+"/v1alpha1" {
		return wasm.Spec{Name: name}, fault.New(fault.Spec, "apiVersion: %q must be %s/v1alpha1", o.APIVersion, groupChancery)
	}
	var doc struct {
		Spec json.RawMessage `json:"spec"`
	}
	if err := json.Unmarshal(o.Raw, &doc); err != nil || len(doc.Spec) == 0 {
		return wasm.Spec{Name: name}, fault.New(fault.Spec, "spec: it is required")
	}
	dir := filepath.Dir(o.Source.Position.File)
	if o.Source.Position.File == "" {
		dir = "."
	}
	s, err := wasm.ParseSpec(name, doc.Spec, dir)
	if err == nil && s.Source == nil {
		err = fault.New(fault.Spec, "source: one of file, oci, http, image and rego is required")
	}
	return s, err
}

// readDirectory reads the directory. If it is unreadable or has lost all its modules, they stay configured. It requires Modules.mu.
func (m *Modules) readDirectory() {
	dir := m.options.Folder
	found, err := wasm.Folder{Dir: dir, Grant: fullGrant}.Configured()
	if _, unconfirmed := os.Stat(filepath.Join(dir, emptyMarker)); len(found) == 0 && unconfirmed != nil {
		names := m.acceptedFrom(originDirectory)
		if err == nil {
			err = fault.New(fault.NotFound, "%s no longer contains any module; to unload the last one, create a file named %q there", dir, emptyMarker)
		} else if len(names) == 0 {
			names = []string{dir} // a placeholder for modules whose names are unknown
		}
		for _, name := range names {
			found = append(found, wasm.Spec{Name: name, Invalid: err})
		}
	}
	for i := range found {
		found[i].Origin = originDirectory
	}
	m.specs.directory, m.specs.unread = found, slices.Concat(unreadSettings(dir, found), emptySettings(dir, found))
}

// apply passes the desired state to the host. It requires Modules.mu.
func (m *Modules) apply() {
	wanted := slices.Concat(m.options.Specs, m.specs.directory, m.specs.objects)
	for _, translator := range m.specs.replaced {
		wanted = slices.DeleteFunc(wanted, func(s wasm.Spec) bool { return s.Name == translator.Name })
	}
	for i := range wanted {
		wanted[i].Force = wanted[i].Force || m.options.Once
	}
	m.specs.invalid = m.host.Apply(wanted)
	m.host.Look()
}

// missing returns the names of the required modules that have no usable version.
func (m *Modules) missing() []string {
	set := m.host.Acquire()
	defer set.Release()
	return slices.Sorted(maps.Keys(unusable(set, m.Snapshot())))
}

// Settle waits until every module is live, rejected or waiting for a retry.
func (m *Modules) Settle(ctx context.Context) error { return m.host.Settle(ctx) }

// Run watches the module directory, and calls changed whenever the result of Findings changes, until ctx ends.
func (m *Modules) Run(ctx context.Context, changed func([]snapshot.Diagnostic)) error {
	if m.options.Folder != "" {
		var polling sync.WaitGroup
		defer polling.Wait()
		polling.Go(func() {
			wasm.Folder{Dir: m.options.Folder}.Poll(ctx, func() {
				m.mu.Lock()
				defer m.mu.Unlock()
				if m.specs.initialized { // otherwise the first Take reads the directory
					m.readDirectory()
					m.apply()
				}
			})
		})
	}
	var last []snapshot.Diagnostic
	for delay.Sleep(ctx, 250*time.Millisecond) {
		if current := m.Findings(); !slices.Equal(current, last) {
			last = current
			changed(current)
			if m.baseline.Load() == nil {
				m.wake() // logs the current reason for being unready
			}
		}
	}
	return nil
}

// fileOf returns the file to report a module's error on: the Translator's file, NAME.json for a configuration error if that file
// exists, and otherwise the binary. It requires Modules.mu.
func (m *Modules) fileOf(name string, f *fault.Error) string {
	for _, s := range m.specs.objects {
		if s.Name == name {
			return strings.TrimPrefix(s.Origin, originObject)
		}
	}
	if name == m.options.Folder {
		return m.options.Folder
	}
	path := filepath.Join(m.options.Folder, name)
	if f != nil && slices.Contains([]*snapshot.Code{fault.Spec, fault.Settings, fault.Grant, fault.Digest, fault.NoDigest}, f.Code) {
		if _, err := os.Stat(path + ".json"); err == nil {
			return path + ".json"
		}
	}
	if _, err := os.Stat(path + ".wasm.gz"); err == nil {
		return path + ".wasm.gz"
	}
	return path + ".wasm"
}

// Findings returns the diagnostics for invalid specs, rejected candidates and the modules' warnings about their settings.
func (m *Modules) Findings() []snapshot.Diagnostic {
	if m.fixed != nil { // a review compares only what the compiles report
		return nil
	}
	status := m.host.Status()
	m.mu.Lock()
	defer m.mu.Unlock()
	out := slices.Concat(m.specs.unread, m.idleWarnings(), m.annotationWarnings())
	add := func(name string, code *snapshot.Code, message string, err error) {
		d := snapshot.Diagnostic{Severity: snapshot.Error, Code: code, Message: message}
		var f *fault.Error
		if errors.As(err, &f) && f.Code != nil {
			d.Help = f.Code.Cure
		}
		if o := m.specs.byName[name]; o != nil {
			d = o.About(d.Severity, code, "spec", message, d.Help)
		} else {
			d.Position.File = m.fileOf(name, f)
		}
		out = append(out, d)
	}
	for _, errs := range []map[string]error{m.specs.ignored, m.specs.invalid} {
		for _, name := range slices.Sorted(maps.Keys(errs)) {
			add(name, CodeSpec, "translator "+name+": "+fault.Text(errs[name]), errs[name])
		}
	}
	for _, s := range status {
		for _, w := range s.Warnings {
			add(s.Name, codeReported, "translator "+s.Name+": "+w.Message, nil)
			out[len(out)-1].Severity, out[len(out)-1].Help = snapshot.Warning, w.Help
		}
		if stopped := m.describeStopped(&s); stopped != "" {
			add(s.Name, codeStopped, "translator "+s.Name+": "+stopped, nil)
			out[len(out)-1].Severity = snapshot.Warning
			out[len(out)-1].Path = "" // It then comes first in the Translator's Event, whose length is limited.
		}
		for _, line := range m.liveComparison(&s).Widenings {
			add(s.Name, codeWidened, fmt.Sprintf("translator %s: version %s (%s): access %s", s.Name, s.Live.Version, s.Live.Digest.Short(), line), nil)
			out[len(out)-1].Severity = snapshot.Warning
			out[len(out)-1].Help = rollbackAdvice(s.Name)
		}
		c := s.Candidate
		if c.Err == nil {
			continue
		}
		candidate := "a version"
		if c.Version != "" {
			candidate = "version " + c.Version
		}
		if c.Digest != nil {
			candidate += " (" + c.Digest.Short() + ")"
		}
		effect := "no version is live"
		if s.Live != nil {
			effect = fmt.Sprintf("version %s (%s) stays active", s.Live.Version, s.Live.Digest.Short())
		}
		// The live version is the one that the spec asks for, so an outage of its source only delays updates.
		if s.Live != nil && !s.Outdated && fault.Is(c.Err, fault.Fetch) {
			add(s.Name, codeCandidate, fmt.Sprintf("translator %s: cannot check for a new version: %s; %s", s.Name, fault.Text(c.Err), effect), c.Err)
			out[len(out)-1].Severity = snapshot.Warning
			continue
		}
		outcome := "rejected"
		if f, ok := errors.AsType[*fault.Error](c.Err); ok && f.Confirmation != "" {
			outcome = "held"
		}
		add(s.Name, codeCandidate, fmt.Sprintf("translator %s: %s is %s: %s; %s", s.Name, candidate, outcome, fault.Text(c.Err), effect), c.Err)
	}
	return snapshot.SortDiagnostics(out)
}
