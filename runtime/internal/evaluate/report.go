package evaluate

import (
	"fmt"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// report returns the diagnostics that the compiler cannot give, because it does not see the rejected version.
func (x *rejection) report(in *round) (out []snapshot.Diagnostic) {
	if x.action != asWritten && x.class != snapshot.Unreadable { // The source reports an unreadable object.
		out = slices.Clone(x.errors)
	}
	byEnvoy := startsWithEnvoyError(out)
	keptByPolicy := x.class == snapshot.Denied && x.hasUsablePrevious() && in.retained(x) != nil
	omitted := x.action == drop && x.breaksShared
	since := func(state string) string { return state + " since " + x.since.UTC().Format(time.RFC3339) }
	const previousServed, dropped = "the previous version is served", "the object is dropped"
	switch {
	case x.action == usePrevious && byEnvoy:
		out[0].Help = since(previousServed)
	case x.action == usePrevious, keptByPolicy:
		out = append(out, x.diagnostic(snapshot.Info, CodePreviousServed, "the new version is "+x.class.String(), since(previousServed)))
	case omitted && byEnvoy:
		out[0].Code, out[0].Help = CodeOmitted, since(dropped)
	case omitted:
		out = append(out, x.diagnostic(snapshot.Info, CodeOmitted, "the object makes shared configuration invalid", since(dropped)))
	case x.wasTooOpen() && len(x.withdrawn) > 0:
		message := "the previous version is not served because it is more open than the new one: " + x.tooOpen
		out = append(out, x.diagnostic(snapshot.Warning, CodePreviousTooOpen, message, ""))
	}
	if !x.closed.isEmpty() {
		out = append(out, x.diagnostic(snapshot.Warning, CodeClosed, x.closed.message(), "fix the object, or delete it if its protection is not wanted"))
	}
	return out
}

// diagnostic returns a diagnostic at the position of the rejected version.
func (x *rejection) diagnostic(severity snapshot.Severity, code *snapshot.Code, message, help string) snapshot.Diagnostic {
	cause := x.version.cause
	if cause == nil {
		return x.written.About(severity, code, "", message, help)
	}
	return snapshot.Diagnostic{
		Severity: severity, Code: code, Object: x.ref, Message: message, Help: help,
		APIVersion: cause.APIVersion, Position: cause.Position,
	}
}

// closedRequests summarizes the widenings that are closed for one rejection.
type closedRequests struct {
	example string
	// routes are the objects that the requests would reach.
	routes map[snapshot.Ref]bool
}

func (c *closedRequests) isEmpty() bool { return c.example == "" }

func (c *closedRequests) add(w *access.Widening) {
	var reached snapshot.Ref
	if len(w.Origins) > 0 {
		reached = w.Origins[max(0, slices.IndexFunc(w.Origins, snapshot.Ref.IsRoute))]
	}
	// Users' routes make a better example than the probes.
	isFirstRoute := reached.IsRoute() && len(c.routes) == 0
	if c.isEmpty() || isFirstRoute {
		c.example = describeWidening(w, reached)
		c.routes = map[snapshot.Ref]bool{}
	}
	if reached.IsRoute() {
		c.routes[reached] = true
	}
}

func (c *closedRequests) message() string {
	text := "requests that this object would guard get 503 or no connection; without it, " + c.example
	if others := len(c.routes) - 1; others > 0 {
		return fmt.Sprintf("%s (and %d more)", text, others)
	}
	return text
}

func describeWidening(w *access.Widening, reached snapshot.Ref) string {
	text := "requests"
	if w.Request.Method != "" {
		text = matchtext.HideQuery(w.Request.String())
	}
	text += " would reach " + reached.String()
	if len(w.Weakenings) > 0 {
		text += " while " + w.Weakenings[0].Detail
	}
	return text
}

// completeResult corrects the final result for its readers: dropped objects still exist, and a source's note that it retains a
// version does not hold for them.
func (f *Fallback) completeResult(r *translators.Result) {
	if len(f.rejections) == 0 {
		return
	}
	r.Diagnostics = slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool {
		switch x := f.rejections[d.Object]; {
		case x == nil:
			return false
		case problem.IsMissingPolicy(d.Code):
			return x.claimIsClosed
		default:
			return d.Code.Class == snapshot.Retained && x.action == drop
		}
	})
	Locate(r.Diagnostics, r.Snapshot)
	r.Diagnostics = snapshot.SortDiagnostics(r.Diagnostics)
	var dropped []*snapshot.Object
	for _, x := range f.rejections {
		if x.action == drop && x.class != snapshot.Unreadable {
			dropped = append(dropped, x.written)
		}
	}
	r.Snapshot = derive(r.Snapshot, dropped, nil, r.Snapshot.Findings())
}
