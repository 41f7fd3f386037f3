package serving

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// maxFindings bounds the length of a message.
const maxFindings = 4

// findings collects the sentences of a Problem. The first one decides the reason.
type findings struct {
	reason    string
	sentences []string
	omitted   bool
	// mixed means that a later sentence has another reason.
	mixed bool
}

// add ignores an empty sentence, and one that an earlier sentence contains.
func (f *findings) add(reason, sentence string) {
	if sentence != "" && f.reason != "" && reason != f.reason {
		f.mixed = true
	}
	switch {
	case sentence == "" || slices.ContainsFunc(f.sentences, func(s string) bool { return strings.Contains(s, sentence) }):
	case len(f.sentences) == maxFindings:
		f.omitted = true
	default:
		f.reason, f.sentences = cmp.Or(f.reason, reason), append(f.sentences, sentence)
	}
}

func (f *findings) String() string {
	text := strings.Join(f.sentences, "; ")
	if f.omitted {
		text += "; and more"
	}
	return text
}

// explainsFailure reports whether a diagnostic can be the reason why requests are not served.
func explainsFailure(d *snapshot.Diagnostic) bool {
	switch {
	case d.Severity == snapshot.Info || d.EntryOnly || d.KeepServing:
		return false
	case dropsPart(d) || problem.IsClosure(d.Code):
		return true
	}
	return d.Code.Class.DependsOnOthers() || d.Code.Class == snapshot.Closed
}

// relevance ranks an object's diagnostics: first the errors that are causes, then those that remove or close routes.
func relevance(d *snapshot.Diagnostic) int {
	return rank(dropsPart(d)) + rank(d.Severity == snapshot.Error && d.Code.Class != snapshot.Closed)
}

// dropsPart reports whether the diagnostic means that a part of its object is missing from the program, which therefore cannot show it.
func dropsPart(d *snapshot.Diagnostic) bool {
	noHost := problem.IsWithoutHost(d.Code)
	return d.Severity == snapshot.Error || noHost || IsUnusedCanary(d)
}

// IsUnusedCanary reports whether the diagnostic is about a canary Ingress that has no main one.
func IsUnusedCanary(d *snapshot.Diagnostic) bool {
	return problem.IsUnsharedAnnotation(d.Code) && d.Path == "spec.rules"
}

// RejectedByEnvoy reports whether the code is that of a validation result or a NACK.
func RejectedByEnvoy(c *snapshot.Code) bool {
	return problem.InFamily(c, "PROOF", "VALIDATOR")
}

func reasonOf(d *snapshot.Diagnostic) string {
	switch {
	case d.Severity != snapshot.Error:
		return NotAttached
	case RejectedByEnvoy(d.Code):
		return RefusedByEnvoy
	case d.Code.Class == snapshot.Conflict:
		return Shadowed
	}
	return Invalid
}

// describe returns the sentence for a failure of the reader's routes.
func (t *Tracker) describe(reader snapshot.Ref, f failure) string {
	subject := "requests"
	if f.closedPath != "" && t.mayName(reader, f.by.Namespace) {
		f.path = f.closedPath
	} else if f.reason == Closed && f.partial {
		subject = "some requests"
	}
	if f.path != "" {
		subject += " for " + f.path
	}
	switch {
	case f.reason == NotAttached && f.domain != "":
		host := "a more specific virtual host"
		if f.by != (snapshot.Ref{}) {
			host = t.name(reader, f.by)
		}
		return fmt.Sprintf("%s never arrive, because %s receives %s and does not forward to this route", subject, host, f.domain)
	case f.reason == NotAttached:
		return subject + " never arrive, because none of the route's virtual hosts receives the host and port that it matches"
	case f.reason == Shadowed && f.partial:
		return fmt.Sprintf("%s go to %s, which takes precedence unless the Host header has a port", subject, t.name(reader, f.by))
	case f.reason == Shadowed:
		return fmt.Sprintf("%s go to %s, which takes precedence", subject, t.name(reader, f.by))
	}
	if f.domain != "" {
		subject += " for host " + f.domain
	}
	text := fmt.Sprintf("%s get status %d", subject, f.status)
	if f.status == 0 {
		text = "connections are rejected"
	}
	f.by = t.sourceOf(f.by)
	if f.by != (snapshot.Ref{}) && f.by != reader {
		text += " because of " + t.name(reader, f.by)
	}
	var quotes []string
	causes := t.explanations(cmp.Or(f.by, t.sourceOf(reader)))
	if causes == nil { // a missing object is reported on the route that refers to it
		causes = slices.DeleteFunc(t.explanations(reader), func(d *snapshot.Diagnostic) bool { return d.Related != f.by })
	}
	for _, d := range append(t.denialsByHost(reader, f), causes...) {
		if q := t.quote(reader, d); len(quotes) < 3 && !slices.Contains(quotes, q) {
			quotes = append(quotes, q)
		}
	}
	switch {
	case quotes != nil:
		return text + ": " + strings.Join(quotes, "; ")
	case f.by == (snapshot.Ref{}):
		return text + ", because " + cmp.Or(f.note, "the route has no backend, or a guard or translator that applies to it has failed")
	}
	return text
}

// sourceOf returns the object from which a Wasm module generated ref, or else ref. Only the source exists in the cluster and has
// diagnostics.
func (t *Tracker) sourceOf(ref snapshot.Ref) snapshot.Ref {
	generated := t.result.Intermediate.Generated
	if len(generated) == 0 || ref == (snapshot.Ref{}) {
		return ref
	}
	t.reads = append(t.reads, ref)
	if t.result.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil {
		return ref
	}
	for _, o := range generated {
		if o.Ref == ref && !o.Withheld {
			return o.Root().Ref
		}
	}
	return ref
}

// mayName reports whether the status of the reader may name objects of the namespace.
func (t *Tracker) mayName(reader snapshot.Ref, namespace string) bool {
	grants := t.result.Intermediate.Grants
	if t.Unredacted || grants == nil || namespace == "" || namespace == reader.Namespace {
		return true
	}
	own, other := grants.Owner(reader.Namespace), grants.Owner(namespace)
	sameOwner := own == other && (own.Tenant == nil || own.Tenant.Name != "")
	return own.Platform || other.Platform || sameOwner
}

const otherTenant = "an object of another tenant"

func (t *Tracker) name(reader, ref snapshot.Ref) string {
	switch {
	case ref == (snapshot.Ref{}):
		return "a route of the gateway"
	case !t.mayName(reader, ref.Namespace):
		return otherTenant
	}
	return t.sourceOf(ref).String()
}

var objectName = regexp.MustCompile(`\b[A-Z][A-Za-z0-9]*/([a-z0-9-]+)/[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?`)

// quote returns a diagnostic as the reader may see it. Of a diagnostic in another namespace, that is only the title of its code.
func (t *Tracker) quote(reader snapshot.Ref, d *snapshot.Diagnostic) string {
	if !t.Unredacted && d.Object.Namespace != reader.Namespace {
		return d.Code.Title + " [" + d.Code.ID + "]"
	}
	if t.Unredacted || t.result.Intermediate.Grants == nil {
		return Sentence(d)
	}
	// Rego policies, Wasm modules and Envoy return only text, so the names of other tenants' objects can only be found there.
	return objectName.ReplaceAllStringFunc(Sentence(d), func(name string) string {
		if t.mayName(reader, strings.Split(name, "/")[1]) {
			return name
		}
		return otherTenant
	})
}

// Sentence formats a diagnostic for the status of its object.
func Sentence(d *snapshot.Diagnostic) string {
	text := d.Message
	if d.Path != "" && !strings.HasPrefix(text, d.Path) {
		text = d.Path + ": " + text
	}
	if d.Help != "" {
		text += " (" + d.Help + ")"
	}
	if d.Policy != "" {
		text += " (policy " + d.Policy + ")"
	}
	return text + " [" + d.Code.ID + "]"
}
