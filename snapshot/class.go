package snapshot

// Class is the kind of problem that a diagnostic code reports. For a diagnostic of severity Error, it selects the fallback
// and whether the admission webhook rejects the object.
type Class uint8

// The classes. The zero value belongs to codes from NewCode and is handled like Notice.
const (
	// Notice needs no fallback for a routing object: warnings, and errors about a source, a policy or the process.
	Notice Class = iota + 1
	// Unreadable means that the source could not decode the object, so the snapshot does not contain it.
	Unreadable
	// Invalid means that the object's own content is wrong. Its previous version may keep serving.
	Invalid
	// Denied means that a policy denied the object or could not evaluate it. See Diagnostic.KeepPrevious and KeepServing.
	Denied
	// Forbidden means that the object claims something outside its namespace's authority. The claim is dropped, and no
	// route is closed on its behalf.
	Forbidden
	// Unresolved means that an object that this one refers to is missing or unusable.
	Unresolved
	// Conflict means that another object takes precedence.
	Conflict
	// Closed means that the object asks for a guard that Chancery cannot apply, so the stage closed the guarded routes.
	Closed
	// Retained marks a source's note that the snapshot holds an earlier version of an unreadable object.
	Retained
)

var classNames = [...]string{"unclassified", "notice", "unreadable", "invalid", "denied", "forbidden", "unresolved", "conflict", "closed", "retained"}

// String returns the name of the class in lower case.
func (c Class) String() string { return classNames[c] }

// Code registers a diagnostic code of this class. Call it from a package variable; it panics if the ID is already in use.
func (c Class) Code(id, title, cause, fix string) *Code {
	code := NewCode(id, title, cause, fix)
	code.Class = c
	return code
}

// DependsOnOthers reports whether a change to another object can fix an error of this class.
func (c Class) DependsOnOthers() bool { return c == Unresolved || c == Conflict }

// Fallback is what is served in place of a rejected object, or of the output of a failed Wasm module.
type Fallback uint8

// The fallbacks.
const (
	FailClosed  Fallback = iota // reject the requests that the failed part may have guarded
	UsePrevious                 // serve the last known good version
	DropPart                    // serve everything else without the failed part
)

// Fallback is the evaluator's choice for every kind of rejection. hasPrevious means that an earlier version exists and is still allowed.
// Class Notice reports a part that guards nothing, such as a traffic setting or a Wasm module with failure policy skip.
func (c Class) Fallback(hasPrevious bool) Fallback {
	switch {
	case hasPrevious:
		return UsePrevious
	case c == Notice, c == Denied, c == Forbidden:
		return DropPart
	}
	return FailClosed
}

// Missing is what another object must supply before a route is served. The zero value means nothing.
type Missing uint8

// The things that a route can wait for.
const (
	// MissingGuard is authentication or an address rule that a policy requires.
	MissingGuard Missing = iota + 1
	// MissingSetting is another inherited setting that a policy requires, such as a timeout.
	MissingSetting
	// MissingModule is a live Wasm module.
	MissingModule
)
