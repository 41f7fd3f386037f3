package wasm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/internal/semver"
	"github.com/chancery-gateway/chancery/wasm/internal/settings"
)

// Digest is the SHA-256 hash of a module's original bytes, before metering.
type Digest [sha256.Size]byte

// DigestOf returns the digest of a module.
func DigestOf(module []byte) Digest { return sha256.Sum256(module) }

// String returns the digest as "sha256:" and hexadecimal digits.
func (d Digest) String() string {
	return string(hex.AppendEncode(append(make([]byte, 0, 80), "sha256:"...), d[:]))
}

// Short returns the first 12 hexadecimal digits, for display.
func (d Digest) Short() string { return hex.EncodeToString(d[:6]) }

// MarshalText writes the digest as String does.
func (d Digest) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// ParseDigest reads a digest, with or without "sha256:".
func ParseDigest(s string) (Digest, error) {
	var d Digest
	text := strings.TrimPrefix(s, "sha256:")
	if b, err := hex.DecodeString(text); err == nil && len(b) == len(d) {
		copy(d[:], b)
		return d, nil
	}
	return d, fault.New(fault.Spec, "sha256: %q must be 64 hexadecimal digits", safetext.Escape(s, 100))
}

// Info is the result of inspecting a module without running it.
type Info struct {
	Digest Digest
	// ManifestDigest is the sha256 of the manifest section.
	ManifestDigest Digest
	Size           int
	Manifest       *abi.Manifest
	Interface      *fuel.Interface
	// Unmetered is the reason why the module cannot be metered, or nil.
	Unmetered *fault.Error
	// Report describes the code that metering adds.
	Report fuel.Report
	// metered is the instrumented binary.
	metered []byte
	// rego is the text of a Rego translator.
	rego string
}

// Inspect reads a module's manifest, imports and exports, and checks whether it can be metered, without compiling it. It returns an
// error if the module cannot run under any guard.
func Inspect(module []byte) (*Info, error) {
	if isRegoBinary(module) {
		return inspectRego(module)
	}
	return inspect(module, DigestOf(module), nil)
}

// inspect is Inspect for a Wasm module with a known digest. If metered holds its instrumented binary, Info.Report stays empty.
func inspect(module []byte, digest Digest, metered []byte) (*Info, error) {
	if len(module) > maxModuleBytes {
		return nil, fault.New(fault.Size, "the module has %d bytes; %d are allowed", len(module), maxModuleBytes)
	}
	info := &Info{Digest: digest, Size: len(module), metered: metered}
	sections, err := fuel.CustomSections(module)
	if err != nil {
		return nil, meteringError(err)
	}
	if info.Manifest, info.ManifestDigest, err = manifestOf(sections); err != nil {
		return nil, err
	}
	if metered == nil {
		info.metered, info.Report, err = fuel.Instrument(module)
	}
	if err != nil {
		if r, ok := errors.AsType[*fuel.Refusal](err); !ok || r.Kind != fuel.Unmetered {
			return nil, meteringError(err)
		}
		info.Unmetered = meteringError(err)
	}
	if info.Interface, err = fuel.Describe(module); err != nil {
		return nil, meteringError(err)
	}
	if err := checkInterface(info.Interface); err != nil {
		return nil, err
	}
	if isGoCommand(info.Interface, sections) {
		return nil, fault.New(fault.Export, "the module exports _start instead of %s; build it with go build -buildmode=c-shared", exportInitialize)
	}
	if err := checkLookupImport(info); err != nil {
		return nil, err
	}
	return info, nil
}

// meteringError adds a diagnostic code to an error from package fuel.
func meteringError(err error) *fault.Error {
	r, ok := errors.AsType[*fuel.Refusal](err)
	if !ok {
		return fault.New(fault.Malformed, "%w", err)
	}
	switch r.Kind {
	case fuel.Unsupported, fuel.Unmetered:
		return fault.New(fault.Unsupported, "%w", err)
	case fuel.Reserved:
		return fault.New(fault.Reserved, "%w", err)
	default:
		return fault.New(fault.Malformed, "%w", err)
	}
}

func manifestOf(sections []fuel.Section) (*abi.Manifest, Digest, error) {
	sections = slices.DeleteFunc(slices.Clone(sections), func(s fuel.Section) bool { return s.Name != abi.ManifestSection })
	switch {
	case len(sections) == 0:
		return nil, Digest{}, fault.New(fault.NoManifest, "the module has no custom section %s", abi.ManifestSection)
	case len(sections) > 1:
		return nil, Digest{}, fault.New(fault.NoManifest, "the module has %d custom sections %s; exactly one is required", len(sections), abi.ManifestSection)
	}
	text := sections[0].Content
	m, err := ParseManifest(text)
	return m, DigestOf(text), err
}

var (
	namePattern    = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	kindPattern    = regexp.MustCompile(`^(ir/[A-Za-z]+|xds/[a-z0-9_.]+\.[A-Za-z0-9]+|[A-Z][A-Za-z0-9]*(\.[a-z0-9.-]+)?)$`)
	pointerPattern = regexp.MustCompile(`^(/([^~/]|~0|~1)*)+$`)
)

// ParseManifest reads and checks a manifest.
func ParseManifest(text []byte) (*abi.Manifest, error) {
	bad := func(path, format string, args ...any) error {
		return fault.New(fault.Manifest, "%s: %s", path, fmt.Sprintf(format, args...))
	}
	if len(text) > maxManifestBytes {
		return nil, bad("manifest", "%d bytes; %d are allowed", len(text), maxManifestBytes)
	}
	m := &abi.Manifest{}
	if err := json.Unmarshal(bytes.TrimSpace(text), m, json.RejectUnknownMembers(true)); err != nil {
		return nil, bad("manifest", "%s", safetext.Escape(jsonerror.Explain(err).Error(), 500))
	}
	version, err := negotiate(m.ABI)
	if err != nil {
		return nil, err
	}
	for _, f := range m.Features {
		if !slices.Contains(abi.Features, f) {
			return nil, fault.New(fault.Feature, "features: %q is not known; this host has %s", safetext.Escape(f, 100), strings.Join(abi.Features, ", "))
		}
	}
	if !namePattern.MatchString(m.Name) {
		return nil, bad("name", "%q is not a valid name: use up to 63 lower-case letters, digits and dashes", safetext.Escape(m.Name, 100))
	}
	if !semver.IsValid(m.Version) {
		return nil, bad("version", "%q must be a version such as 1.2.3 or 1.2.3-rc.1", safetext.Escape(m.Version, 100))
	}
	if len(m.Phases) == 0 {
		return nil, bad("phases", "must include at least one of lower, attach, ir and xds")
	}
	for i, p := range m.Phases {
		if err := checkPhase(p); err != nil {
			return nil, bad(fmt.Sprintf("phases[%d]", i), "%s", err)
		}
	}
	if len(m.Reads) > maxKinds || len(m.Writes) > maxKinds {
		return nil, bad("reads, writes", "more than %d kinds", maxKinds)
	}
	for i, k := range m.Reads {
		if !kindPattern.MatchString(k) {
			return nil, bad(fmt.Sprintf("reads[%d]", i), "%q is not a valid kind: use Kind.group, ir/Kind or xds/message.Name", safetext.Escape(k, 100))
		}
	}
	for i, s := range m.Writes {
		if path, err := checkScope(s); err != nil {
			return nil, bad(fmt.Sprintf("writes[%d].%s", i, path), "%s", err)
		}
	}
	if err := checkInputs(m); err != nil {
		return nil, err
	}
	if err := checkKindOptions(m, version); err != nil {
		return nil, err
	}
	if _, err := settings.Compile(m.Settings); err != nil {
		return nil, bad("settings", "%s", safetext.Escape(err.Error(), 500))
	}
	l := m.Limits
	if l.Fuel < 0 || l.Milliseconds < 0 || l.InputBytes < 0 || l.OutputBytes < 0 {
		return nil, bad("limits", "a limit is negative")
	}
	return m, nil
}

func checkScope(s abi.Scope) (path string, err error) {
	if !kindPattern.MatchString(s.Kind) {
		return "kind", fmt.Errorf("%q is not a valid kind: use Kind.group, ir/Kind or xds/message.Name", safetext.Escape(s.Kind, 100))
	}
	for _, op := range s.Operations {
		if op != abi.Add && op != abi.Replace && op != abi.Patch && op != abi.Remove {
			return "operations", fmt.Errorf("%q must be one of add, replace, patch and remove", safetext.Escape(string(op), 100))
		}
	}
	if len(s.Fields) > maxFields {
		return "fields", fmt.Errorf("more than %d", maxFields)
	}
	for _, f := range s.Fields {
		if !pointerPattern.MatchString(f) {
			return "fields", fmt.Errorf("%q must be a JSON pointer such as /routes/*/requestHeaders", safetext.Escape(f, 100))
		}
	}
	return "", nil
}
