package brake

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// This file words the diagnostics about held changes.

const (
	// maxNamedRoutes keeps a message readable in kubectl's output and in an Event.
	maxNamedRoutes = 5

	reportAdvice = "to keep serving the routes, set onDeny: report on the policy that denies them"
	// firstVersionAdvice explains the 503 of new routes, which a required translator that has no version causes.
	firstVersionAdvice = "until it is confirmed or removed, new routes that it may guard respond with 503, unless it has failurePolicy: skip"
)

// describe returns the effect of a change as a sentence without its subject, which the caller adds.
func (b *Brake) describe(m *measurement) string {
	if m.err != nil {
		return fmt.Sprintf("cannot be checked against --max-withdrawn-percent: %v", m.err)
	}
	const format = "would stop %d of %d served routes (%s), and --max-withdrawn-percent is %d"
	return fmt.Sprintf(format, len(m.stopped), m.served, nameRoutes(m.stopped), b.limit())
}

// nameRoutes lists the first of the sorted objects, each once.
func nameRoutes(stopped []snapshot.Ref) string {
	var names []string
	for _, ref := range slices.Compact(slices.Clone(stopped)) {
		names = append(names, ref.String())
	}
	return abbreviate.List(names, ", ", maxNamedRoutes)
}

// confirmation returns the instruction for confirming a change. other names the objects that can carry the annotation in place of
// Chancery's Namespace.
func (b *Brake) confirmation(id, other string) string {
	s := b.config().Settings
	if s.SingleNamespace { // Chancery does not read Namespaces.
		return fmt.Sprintf("if this is deliberate, add the annotation %s=%s to %s", annotation, id, other)
	}
	const format = "if this is deliberate, run `kubectl annotate --overwrite namespace %s %s=%s`, or add that annotation to %s"
	return fmt.Sprintf(format, s.Namespace, annotation, id, other)
}

func (b *Brake) platformResource() string {
	return "a chancery.dev resource in namespace " + b.config().Settings.Namespace
}
