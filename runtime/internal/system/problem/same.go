package problem

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Each definition in this file ignores what its caller's comparison can change, so they cannot be combined. All include the message:
// a count or a time in a message makes an old problem a new one.

// FieldKey is equal before and after the edit of another object. The webhook warns about the new ones.
type FieldKey struct {
	code          *snapshot.Code
	object        snapshot.Ref
	path, message string
}

// FieldKeyOf returns the key of a diagnostic.
func FieldKeyOf(d *snapshot.Diagnostic) FieldKey {
	return FieldKey{d.Code, d.Object, d.Path, d.Message}
}

// ViolationKey identifies a denial, or an overlap of Tenants, without the index of its rule. The webhook rejects the new ones.
type ViolationKey struct {
	object snapshot.Ref
	// place has the parent, host and match of a violation under onDeny: report.
	policy, message, place string
}

// ViolationKeyOf returns the key of a diagnostic.
func ViolationKeyOf(d *snapshot.Diagnostic) ViolationKey {
	return ViolationKey{d.Object, d.Policy, d.Message, d.Detail}
}

// VersionKey identifies an error across versions of an object. The webhook tolerates the old ones in an edit of metadata.
type VersionKey struct {
	field         FieldKey
	policy, place string
}

// VersionKeyOf returns the key of a diagnostic.
func VersionKeyOf(d *snapshot.Diagnostic) VersionKey {
	return VersionKey{FieldKeyOf(d), d.Policy, d.Detail}
}

// SameResult compares the results of admission policies for two versions of one object, whose list items can move.
func SameResult(a, b *snapshot.Diagnostic) bool {
	return a.Policy == b.Policy && a.Message == b.Message
}

// Subject is a diagnostic's object, or its file if it names no object.
type Subject struct {
	Object snapshot.Ref
	File   string
}

// RevisionKey is equal for the same diagnostic in two revisions of a repository.
type RevisionKey struct {
	subject                         Subject
	severity                        snapshot.Severity
	code                            *snapshot.Code
	field, policy, message, content string
	// keepServing differs after the removal of onDeny: report, which stops routes with the same diagnostic.
	keepServing bool
}

// RevisionKeyOf returns the key of a diagnostic. message lacks the revision's paths, and content is the input that must also be equal.
func RevisionKeyOf(d *snapshot.Diagnostic, subject Subject, message, content string) RevisionKey {
	return RevisionKey{subject, d.Severity, d.Code, d.Path, d.Policy, message, content, d.KeepServing}
}

// NotIn removes the diagnostics that a list has. It ignores their help and severity, which a gap changes, and compares codes by ID.
func NotIn(list, diagnostics []snapshot.Diagnostic) []snapshot.Diagnostic {
	type key struct {
		object              snapshot.Ref
		path, code, message string
	}
	keyOf := func(d snapshot.Diagnostic) key { return key{d.Object, d.Path, d.Code.ID, d.Message} }
	listed := map[key]bool{}
	for _, d := range list {
		listed[keyOf(d)] = true
	}
	return slices.DeleteFunc(diagnostics, func(d snapshot.Diagnostic) bool { return listed[keyOf(d)] })
}

// LogKeys returns the keys for the gateway's log, which repeats a diagnostic after any change but a move to another line or file.
func LogKeys(diagnostics []snapshot.Diagnostic) []snapshot.Diagnostic {
	keys := slices.Clone(diagnostics)
	for i := range keys {
		keys[i].Position.Line = 0
		if keys[i].Object != (snapshot.Ref{}) {
			keys[i].Position.File = ""
		}
	}
	return keys
}

// HasMessage compares the errors of one object's versions, between which the evaluator chooses.
func HasMessage(errors []snapshot.Diagnostic, message string) bool {
	return slices.ContainsFunc(errors, func(d snapshot.Diagnostic) bool { return d.Message == message })
}

// Unmatched returns the diagnostics whose keys have no counterpart in others. Each of the others matches once.
func Unmatched[Key comparable](diagnostics []snapshot.Diagnostic, keys, others []Key) (out []snapshot.Diagnostic) {
	available := make(map[Key]int, len(others))
	for _, key := range others {
		available[key]++
	}
	for i, key := range keys {
		available[key]--
		if available[key] < 0 {
			out = append(out, diagnostics[i])
		}
	}
	return out
}
