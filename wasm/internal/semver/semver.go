// Package semver validates and orders the versions of Wasm modules by Semantic Versioning 2.0.
package semver

import (
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// versionPattern rejects "1.2" and build metadata, which golang.org/x/mod/semver accepts.
var versionPattern = regexp.MustCompile(`^(0|[1-9]\d{0,8})(\.(0|[1-9]\d{0,8})){2}(-[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*)?$`)

// IsValid reports whether a module may have the version.
func IsValid(version string) bool { return versionPattern.MatchString(version) }

// Older reports whether a and b are valid versions and a precedes b.
func Older(a, b string) bool {
	return IsValid(a) && IsValid(b) && semver.Compare(goVersion(a), goVersion(b)) < 0
}

// goVersion returns the version as Go writes it. Go would sort 2.0.0-2027.01.05 before all others, because of its leading zeros.
func goVersion(version string) string {
	release, preRelease, found := strings.Cut(version, "-")
	if !found {
		return "v" + release
	}
	identifiers := strings.Split(preRelease, ".")
	for i, identifier := range identifiers {
		if number, err := strconv.ParseUint(identifier, 10, 64); err == nil {
			identifiers[i] = strconv.FormatUint(number, 10)
		}
	}
	return "v" + release + "-" + strings.Join(identifiers, ".")
}
