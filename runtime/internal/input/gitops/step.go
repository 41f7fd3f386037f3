package gitops

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// step renders one deployer or entry. It writes only its own fields, so that several steps can run in parallel.
type step struct {
	*walk
	owner *object
	// dir is the local directory that the owner deploys, if it has one.
	dir string
	// lookups has the other objects that the result depends on. A missing one is nil.
	lookups map[snapshot.Ref]*object
	// needs lists the objects that must exist before Flux applies the owner.
	needs   []snapshot.Ref
	origins map[origin]bool
	// copiedBases has the URLs of the remote resources that were read from local copies.
	copiedBases []string
	// artifact has the files that the owner's Flux source contains. It is nil for other owners.
	artifact *artifact
	// namespace is the result of an Application's managedNamespaceMetadata, or nil. It is not among the objects.
	namespace *object
	// read has the real paths of the files that the objects come from.
	read map[string]bool
	// pin is the tag or commit of the source that is being rendered, or "" if that follows a branch.
	pin string
	// ownCharts has the rendered releases whose charts are in the repository.
	ownCharts []ownChart
	// releases has all that were loaded. templatePaths and hasEncryptedValues belong to the one that is being rendered.
	releases           []classify.Release
	templatePaths      map[string]string
	hasEncryptedValues bool
	// hasFailed is set if an error or an unrendered chart hides objects.
	hasFailed bool
	// isFound is set for an entry that a review has found. A pipeline deploys it, and can add files first.
	isFound bool
	// kustomizeTime is the time that all kustomizations of the step have taken.
	kustomizeTime time.Duration
	// unlocated has the indexes of the gaps that deploy unknown files of this repository.
	unlocated []int

	objects         []*object
	gaps, unapplied []input.Gap
	diagnostics     []snapshot.Diagnostic
}

func (w *walk) newStep(owner *object) *step {
	return &step{walk: w, owner: owner, lookups: map[snapshot.Ref]*object{}, origins: map[origin]bool{}, read: map[string]bool{}}
}

// run reports the failure of a step, which does not affect the others.
func (s *step) run(render func() error) {
	defer func() {
		if r := recover(); r != nil { // the parsers of YAML and of variables panic on some input
			s.report(fmt.Errorf("%v", r))
		}
	}()
	s.report(render())
}

func (s *step) lookup(ref snapshot.Ref) *object {
	s.lookups[ref] = s.pass.find(ref)
	return s.lookups[ref]
}

// add records rendered documents. It returns their objects.
func (s *step) add(docs []manifest.Document) []*object {
	first := len(s.objects)
	for _, doc := range docs {
		o := s.newObject(doc)
		if !o.literal {
			o = s.withVars(o)
		}
		s.keep(o)
	}
	return s.objects[first:]
}

func (s *step) keep(o *object) {
	s.objects = append(s.objects, o)
	if s.size.Add(int64(len(o.JSON))) > maxBytes {
		s.stop(fmt.Errorf("the rendered objects exceed the limit of %d MiB at %s", maxBytes>>20, s.owner.ref))
	}
}

// addGenerated records documents that have no file of their own. Their diagnostics point at the owner.
func (s *step) addGenerated(docs []manifest.Document) []*object {
	for i := range docs {
		docs[i] = placed(docs[i], s.owner.Position)
	}
	return s.add(docs)
}

// placed returns a document whose position, and that of its diagnostics, is not in its own text.
func placed(doc manifest.Document, at snapshot.Position) manifest.Document {
	doc.Position, doc.Text = at, nil
	// The cluster would lack such an object of a chart's output too.
	doc.Warnings = slices.DeleteFunc(slices.Clone(doc.Warnings), func(d snapshot.Diagnostic) bool { return d.Code != manifest.NotApplied })
	for i := range doc.Warnings {
		doc.Warnings[i].Position = at
	}
	if doc.Err != nil {
		doc.Err.Position = at
	}
	return doc
}

// gapError is the reason for a gap. Any other error of a step means that the cluster cannot deploy the owner either.
type gapError struct {
	message, help string
	// field is the owner's field that causes the gap, if it is known.
	field string
	// estimate has the Routes and Hosts of the gap, and its Document if less than all input of the step can affect routing.
	estimate input.Gap
	// isUnlocated is set if the gap can deploy files, and it is not known which.
	isUnlocated bool
}

func (e *gapError) Error() string { return e.message }

func unchecked(help, format string, args ...any) *gapError {
	return &gapError{message: fmt.Sprintf(format, args...), help: help}
}

// unlocated is unchecked for a gap whose input includes all files that no rendered step has read.
func unlocated(help, format string, args ...any) *gapError {
	gap := unchecked(help, format, args...)
	gap.isUnlocated = true
	return gap
}

// withInput limits the input of the gap to plain values.
func (e *gapError) withInput(parts ...any) *gapError {
	e.estimate.Digest = plain.Digest(parts...)
	return e
}

// fieldError is an error that belongs to a field of the owner, or to a position in another file.
type fieldError struct {
	field    string
	position snapshot.Position
	error
}

func (e fieldError) Unwrap() error { return e.error }

func inField(field string, err error) error {
	if err == nil {
		return nil
	}
	return fieldError{field: field, error: err}
}

// inFile points an error at a line of a file, if that is in the repository.
func (s *step) inFile(file string, line int, err error) error {
	file = s.original(file)
	if !isWithin(s.root, file) || !exists(file) {
		return err
	}
	return fieldError{position: snapshot.Position{File: s.shownPath(file), Line: line}, error: err}
}

// describeInvalid turns an error of the JSON decoder into one that names the field, and no Go type or value.
func describeInvalid(err error) error {
	var mismatch *json.SemanticError
	if !errors.As(err, &mismatch) {
		return err
	}
	field := strings.ReplaceAll(strings.TrimPrefix(string(mismatch.JSONPointer), "/"), "/", ".")
	return inField(field, fmt.Errorf("the value of %s has the wrong type", field))
}

const renderElsewhere = "render its objects yourself and add them with --with"

// report records the gap that an error causes.
func (s *step) report(err error) {
	if err == nil {
		return
	}
	var located fieldError
	errors.As(err, &located)
	var reason *gapError
	if name := s.variableIn(err.Error()); !errors.As(err, &reason) && name != "" {
		reason = unlocated("pass --var "+name+"=VALUE", "the variable %s has no value: %v", name, err)
	}
	if reason == nil {
		d := s.diagnostic(snapshot.Error, codeInvalid, located.field, err.Error(), "")
		d.Position = cmp.Or(located.position, d.Position)
		s.diagnostics, s.hasFailed = append(s.diagnostics, d), true
		reason = unchecked("fix the error", "its objects are not checked completely, because it has an error: %v", err)
	}
	gap, help := reason.estimate, reason.help+"; or leave it unchecked with "+s.acceptFlag()
	digest := gap.Digest
	if digest == "" {
		digest = s.inputDigest()
	}
	gap.Diagnostic = s.diagnostic(snapshot.Warning, NotFollowed, cmp.Or(reason.field, located.field), reason.message, help)
	gap.Digest, gap.Position = digest, cmp.Or(located.position, gap.Position)
	if reason.isUnlocated && s.mayUseRepository() {
		s.unlocated = append(s.unlocated, len(s.gaps))
	}
	s.gaps = append(s.gaps, gap)
}

// extendInput adds plain values to the input of gaps.
func extendInput(gaps []input.Gap, parts ...any) {
	for i := range gaps {
		gaps[i].Digest = plain.Digest(gaps[i].Digest, parts)
	}
}

func (s *step) acceptFlag() string {
	if s.owner.ref.Name == "" {
		return "--allow-unchecked " + s.owner.Position.File
	}
	return "--allow-unchecked " + s.owner.ref.String()
}

func (s *step) diagnostic(severity snapshot.Severity, code *snapshot.Code, field, message, help string) snapshot.Diagnostic {
	message = snapshot.RedactURLs(s.withoutRoot(message))
	return s.owner.about(severity, code, field, message, snapshot.RedactURLs(help))
}

func (o *object) about(severity snapshot.Severity, code *snapshot.Code, field, message, help string) snapshot.Diagnostic {
	d := snapshot.Diagnostic{Severity: severity, Code: code, Object: o.ref, APIVersion: document.HeaderOf(o.Document).APIVersion, Path: field, Message: message, Help: help}
	manifest.Resolve(snapshot.Source{Position: o.Position, Text: o.Text}, &d)
	return d
}

// inputDigest identifies the input that the step has used so far.
func (s *step) inputDigest() string {
	return plain.Digest(canonical(s.owner.JSON), s.usedObjects(), s.routingDigestOf(s.dir))
}

// sourceDigest identifies the owner and its sources, without Helm values and the images of kustomize.
func (s *step) sourceDigest() string {
	owner := plain.Decode(s.owner.JSON)
	plain.Walk(owner, "", func(_, key string, value any) bool {
		object, _ := value.(plain.Object)
		for _, field := range map[string][]string{"spec": {"values", "valuesFrom"}, "helm": {"values", "valuesObject", "parameters"}, "kustomize": {"images"}}[key] {
			delete(object, field)
		}
		return true
	})
	return plain.Digest(owner, s.usedObjects("ConfigMap", "Secret"))
}

func (s *step) usedObjects(exceptKinds ...string) map[string]string {
	used := map[string]string{}
	for ref, o := range s.lookups {
		if o != nil && !slices.Contains(exceptKinds, ref.Kind) {
			used[ref.String()] = string(canonical(o.JSON))
		}
	}
	return used
}

// noteUnapplied records input that the rendering ignores. A diff in which it changes is incomplete.
func (s *step) noteUnapplied(o *object, message string, content []byte) {
	s.unapplied = append(s.unapplied, unappliedGap(o, message, content))
}

func unappliedGap(o *object, message string, content []byte) input.Gap {
	d := o.about(snapshot.Info, NotFollowed, "", message, "review the change, and accept it with --allow-unchecked "+o.ref.String())
	d.Digest = plain.Digest(content)
	return input.Gap{Diagnostic: d}
}
