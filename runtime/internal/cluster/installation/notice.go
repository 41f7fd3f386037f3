package installation

import (
	"fmt"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

var (
	// CodeIgnored marks the diagnostics of Ignored.
	CodeIgnored = snapshot.Notice.Code("CH-RUN-060", "The object belongs to another installation",
		"A chancery.dev object names another installation in the annotation "+Annotation+", or has no annotation and is outside this installation's platform namespaces.",
		"No action is needed if another installation applies it. Otherwise, correct the annotation or the namespace.")
	codeAppliedHere = snapshot.Notice.Code("CH-RUN-061", "An object of another installation applies here too",
		"A chancery.dev object names another installation. It may restrict access, so it stays active here until --ignore-other-installations is set. "+
			"The guards of a RoutePolicy stay active even then, because the ID may be misspelled. Its traffic settings and skipGuards do not.",
		"Set --ignore-other-installations, or remove the annotation if every installation should apply the object. To limit a guard to one installation, target only its Gateways or routes.")
)

// Ignored returns the diagnostic for a chancery.dev object that this installation does not apply, or nil if it owns the object.
// Without the annotation, the object may be this installation's and in the wrong namespace, so the diagnostic is a warning.
func (c Scope) Ignored(o *snapshot.Object) *snapshot.Diagnostic {
	switch {
	case c.Owns(o):
		return nil
	case Annotated(o):
		return new(o.About(snapshot.Info, CodeIgnored, "", fmt.Sprintf("installation %q ignores the object, which belongs to installation %q", c.id(), owner(o)), ""))
	}
	return new(o.About(snapshot.Warning, CodeIgnored, "metadata.namespace", fmt.Sprintf("installation %q does not accept this object from namespace %q", c.id(), o.Namespace),
		fmt.Sprintf("move it to a platform namespace, or add the annotation %s: %s if it is meant for that installation", Annotation, Default)))
}

// Warning returns the warning about a chancery.dev object whose author may expect another effect on this installation, or nil.
func (c Scope) Warning(o *snapshot.Object) *snapshot.Diagnostic {
	if o.Group != policy.Group || c.Owns(o) {
		return nil
	}
	switch authority := c.HasAuthority(o); {
	case !Annotated(o) && !authority:
		return c.Ignored(o)
	case o.GroupKind() == policy.KindException: // It is ignored unless its Policy has the same ID, and so has this warning.
	case Annotated(o) && authority && !c.IgnoreOthers:
		return new(o.About(snapshot.Warning, codeAppliedHere, "metadata.annotations",
			fmt.Sprintf("the object belongs to installation %q, but installation %q applies it too", owner(o), c.id()), "set --ignore-other-installations there"))
	case c.isForOther(o) && !c.optedOut(o):
		message := fmt.Sprintf("the policy belongs to installation %q, but installation %q applies its guards too", owner(o), c.id())
		return new(o.About(snapshot.Warning, codeAppliedHere, "metadata.annotations", message,
			"correct the ID, or remove the annotation; the targets decide which routes are guarded"))
	}
	return nil
}
