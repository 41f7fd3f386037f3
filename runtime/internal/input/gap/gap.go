// Package gap describes the input that a command could not check.
package gap

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// Gap is a part of the input that a command could not check.
type Gap struct {
	// Diagnostic has the reason as its Message, and the step that closes the gap as its Help. Its Digest identifies the
	// unchecked input, and does not depend on the directory of the checkout. Its Detail can be the part of the Message
	// that the gaps with the same cause share.
	snapshot.Diagnostic
	// Routes is the estimated number of unchecked routes, or 0 if that is unknown.
	Routes int
	// AffectsRoutes is set if the unchecked input shows a route or guard, although Routes may be 0.
	AffectsRoutes bool
	// Hosts are patterns of the host names that those routes could serve. nil means any host.
	Hosts []string
	// Namespaces are those that the unchecked objects are in or refer to. nil means any namespace.
	Namespaces []string
	// OtherTenants is set if the unchecked routes belong to tenants that the input lacks.
	OtherTenants bool
	// IsUnsupported is set if no input is missing, but Chancery cannot serve the object as another gateway does.
	IsUnsupported bool
	// LacksClass is set if the input lacks the object's GatewayClass or IngressClass.
	LacksClass bool
	// FailsCheck is set if check does not pass the gap, even with a PATH.
	FailsCheck bool
	// Accepted is set if --allow-unchecked matches the gap, and IsClassAccepted if it matches that class.
	Accepted, IsClassAccepted bool
}

// MayServe reports whether an unchecked route could receive the requests for a host.
func (g Gap) MayServe(host string) bool {
	host = hostname.WithoutPort(strings.ToLower(host))
	return g.Hosts == nil || slices.ContainsFunc(g.Hosts, func(pattern string) bool { return plain.Matches(pattern, host) })
}

// AcceptHelp returns the flag that accepts the gaps of an object.
func AcceptHelp(ref snapshot.Ref) string {
	if ref.Namespace == "" {
		return fmt.Sprintf("--allow-unchecked '%s/*/%s'", ref.Kind, ref.Name)
	}
	return "--allow-unchecked " + ref.String()
}

// LeftOut returns the diagnostic for content of a kustomization that is not checked. Its digest lets a diff detect a change.
func LeftOut(file string, severity snapshot.Severity, message string, content []byte) snapshot.Diagnostic {
	return snapshot.Diagnostic{Severity: severity, Code: files.Unrendered, Position: snapshot.Position{File: file}, Message: message,
		Help: "run: chancery check -k " + filepath.Dir(file), Digest: fmt.Sprintf("%x", sha256.Sum256(content))}
}

// IsLeftOut reports whether a diagnostic stands for input that was not compiled. Its Digest, if any, identifies that input.
func IsLeftOut(d snapshot.Diagnostic) bool {
	return d.Code == files.Unrendered || d.Code == UnseenModule || d.Code == Release || d.Code == Unapplied
}
